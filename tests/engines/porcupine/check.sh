# shellcheck shell=bash
# The checker of linearizability and Porcupine give the same verdicts on 1,000 drawn histories.

check_porcupine() {
  local folder=${root:?}/tests/engines/porcupine
  configure release TROUPE_BUILD_TESTS
  build release drawn_histories
  "$root/build/release/bin/drawn_histories" | go_in "$folder" run main.go
}
