# shellcheck shell=bash
# OpenFeature's provider for Go reads the gates of a real node.

check_openfeature() {
  local folder=${root:?}/tests/engines/openfeature
  configure release
  build release troupe
  go_in "$folder" build -buildvcs=false -o "$root/build/openfeature/provider" . &&
    "$root/build/openfeature/provider" "$root/build/release/bin/troupe"
}
