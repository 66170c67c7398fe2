# shellcheck shell=bash
# `troupe demo` with broken supervision, signals, a busy machine and a user who is not root. `./dev test --all` plays it once.

check_demo() {
  configure release
  build release troupe troupe-demo
  TROUPE_PROGRAMS=${root:?}/build/release/bin python3 -B "$root/tests/engines/demo/demo_test.py"
}
