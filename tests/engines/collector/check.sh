# shellcheck shell=bash
# The OTLP receiver of the OpenTelemetry Collector gets the export of real nodes.

check_collector() {
  local folder=${root:?}/tests/engines/collector go=go
  # This fails without Go, and with one that is older than go.mod asks for.
  if ! GOTOOLCHAIN=local go -C "$folder" list -m >/dev/null 2>&1; then
    need_conda go go
    go=$root/build/go/bin/go
  fi
  configure release
  build release troupe
  CGO_ENABLED=0 GOTOOLCHAIN=local "$go" -C "$folder" build -buildvcs=false -o "$root/build/collector/receiver" . &&
    TROUPE_PROGRAM=$root/build/release/bin/troupe RECEIVER=$root/build/collector/receiver node "$folder/export_test.mjs"
}
