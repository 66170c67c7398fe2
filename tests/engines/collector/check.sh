# shellcheck shell=bash
# The OTLP receiver of the OpenTelemetry Collector gets the export of real nodes.

check_collector() {
  local folder=${root:?}/tests/engines/collector
  configure release
  build release troupe
  go_in "$folder" build -buildvcs=false -o "$root/build/collector/receiver" . &&
    TROUPE_PROGRAM=$root/build/release/bin/troupe RECEIVER=$root/build/collector/receiver node "$folder/export_test.mjs"
}
