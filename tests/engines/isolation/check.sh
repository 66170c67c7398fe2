# shellcheck shell=bash
# Of 100,000 calls to an isolated service, one in a thousand segfaults, loops or takes memory. Each call has one
# response, no innocent one fails, and no process or descriptor is left.

check_isolation() {
  configure release
  build release isolated_shop
  timeout 600 "${root:?}/build/release/bin/isolated_shop" endure 100000 || fail "the isolated service lost a call"
}
