# shellcheck shell=bash
# OpenFeature's provider for Go reads the gates of a real node.

check_openfeature() {
  local folder=${root:?}/tests/engines/openfeature go=go
  # This fails without Go, and with one that is older than go.mod asks for.
  if ! GOTOOLCHAIN=local go -C "$folder" list -m >/dev/null 2>&1; then
    need_conda go go
    go=$root/build/go/bin/go
  fi
  configure release
  build release troupe
  CGO_ENABLED=0 GOTOOLCHAIN=local "$go" -C "$folder" build -buildvcs=false -o "$root/build/openfeature/provider" . &&
    "$root/build/openfeature/provider" "$root/build/release/bin/troupe"
}
