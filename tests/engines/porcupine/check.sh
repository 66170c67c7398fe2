# shellcheck shell=bash
# The checker of linearizability and Porcupine give the same verdicts on 1,000 drawn histories.

check_porcupine() {
  local folder=${root:?}/tests/engines/porcupine go=go
  if ! GOTOOLCHAIN=local go -C "$folder" list -m >/dev/null 2>&1; then
    need_conda go go
    go=$root/build/go/bin/go
  fi
  configure release TROUPE_BUILD_TESTS
  build release drawn_histories
  "$root/build/release/bin/drawn_histories" | CGO_ENABLED=0 GOTOOLCHAIN=local "$go" -C "$folder" run main.go
}
