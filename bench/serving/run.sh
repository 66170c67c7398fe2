# shellcheck shell=bash
# `./dev bench serving`. ./dev reads this file and provides its variables and helpers.

bench_serving() {
  local tools=${root:?}/build/serving_peers
  need_packages wrk iproute2
  need_venv "$tools" "$root/bench/serving" # Ray has no build for Python 3.15.
  "$tools/bin/pip" install -q -r "$root/bench/serving/requirements.txt" || fail "pip could not install the peers"
  configure release
  build release troupe
  # In these namespaces there is no network but loopback, and no process outlives the benchmark.
  exec unshare --map-root-user --net --pid --fork --kill-child --mount-proc bash -c 'ip link set lo up && timeout 900 "$@"' - \
    "$tools/bin/python" -B "$root/bench/serving/main.py" --troupe "$root/build/release/bin/troupe" "$@"
}
