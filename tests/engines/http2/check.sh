# shellcheck shell=bash
# The cases of h2spec against a real node and against nghttpd.

check_http2() {
  local folder=${root:?}/tests/engines/http2 h2spec=$root/build/peers/h2spec/h2spec
  need_packages python3 nghttp2-server openssl
  configure release
  build release troupe
  go_in "$folder" build -buildvcs=false -o "$h2spec" github.com/summerwind/h2spec/cmd/h2spec &&
    PATH=$PATH:/usr/sbin python3 -B "$folder/conformance.py" "$root/build/release/bin/troupe" "$h2spec"
}
