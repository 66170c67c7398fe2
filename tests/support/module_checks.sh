# shellcheck shell=bash
# The steps of `./dev check` for single modules: the full counts of what their tests sample, and large engines.
# ./dev reads this file and provides its variables and helpers.

need_conda() { # FOLDER PACKAGE...: installs programs that Debian lacks from conda-forge into build/FOLDER
  [[ -d $root/build/$1/bin ]] && return
  command -v micromamba >/dev/null || fail "this step needs micromamba on the PATH, to install from conda-forge: ${*:2}"
  micromamba create -q -y -p "$root/build/$1" -c conda-forge "${@:2}" || fail "micromamba could not install: ${*:2}"
}

need_venv() { # FOLDER SOURCES: makes an environment in FOLDER with the Python of SOURCES/.python-version
  local version python
  version=$(<"$2/.python-version") && python=python$version
  [[ -x $1/bin/pip && $("$1/bin/python" --version) == "Python $version."* ]] && return
  if ! "$python" -c 'import ensurepip' &>/dev/null; then
    need_conda "$python" "python=$version" pip
    python=$root/build/$python/bin/python
  fi
  "$python" -m venv --clear "$1" || fail "Python $version could not make an environment in $1"
}

go_in() { # FOLDER ARGS...: runs Go there. Go itself says so if it is older than go.mod asks for.
  command -v go >/dev/null || fail "this step needs Go 1.27 or later on the PATH"
  CGO_ENABLED=0 GOTOOLCHAIN=local go -C "$@"
}

check_released() {
  configure release
  build release troupe
  python3 -B "$root/tests/released/mixed_cluster.py" --new "$root/build/release/bin" --work "$root/build/released"
}

check_calls() { # about half an hour of processor time, since this build is not optimized
  configure asan TROUPE_BUILD_TESTS
  build asan service_test
  TROUPE_CALLS=1000000 "$root/build/asan/bin/service_test" --gtest_filter='calls_through_coroutines.*'
}

check_rollouts() { # the full counts of what the tests sample
  configure release TROUPE_BUILD_TESTS
  build release rollouts_core_test rollouts_test
  TROUPE_ROLLOUTS=2000 "$root/build/release/bin/rollouts_core_test" --gtest_filter='*_version.*:*_workers.*' &&
    TROUPE_ACTIVATIONS=1000 "$root/build/release/bin/rollouts_test" --gtest_filter='a_real_node.*'
}

check_exports() {
  configure release TROUPE_BUILD_TESTS
  build release exports_data_test
  TROUPE_ALL_PROTOCOLS=1 ctest --test-dir "$root/build/release" --verbose --no-tests=error -R '^all_protocols\.'
}

check_store() {
  configure release TROUPE_BUILD_TESTS
  build release store_test
  TROUPE_ALL_WRITES=1 "$root/build/release/bin/store_test" --gtest_filter='*of_many_writes*'
}

check_causes() {
  configure release TROUPE_BUILD_TESTS
  build release tracing_test
  TROUPE_RUNS=100 "$root/build/release/bin/tracing_test" --gtest_filter='drawn_systems.*'
}

check_anomalies() {
  configure release TROUPE_BUILD_TESTS
  build release anomalies_test
  TROUPE_CALM_HOURS=168 "$root/build/release/bin/anomalies_test" --gtest_filter='a_calm_shop.*'
}

check_findings() {
  configure release TROUPE_BUILD_TESTS
  build release learning_store_test troupe
  TROUPE_KILLS=1000 "$root/build/release/bin/learning_store_test" --gtest_filter='*a_kill*' &&
    KILLS=10 ctest --test-dir "$root/build/release" --output-on-failure --no-tests=error -R '^learning.loop_test'
}

check_kafka() {
  configure release
  build release troupe
  TROUPE=$root/build/release/bin/troupe TROUPE_KILLS=100 PYTHONPATH=$root/tests/runtime/kafka \
    /usr/bin/python3 -B "$root/tests/runtime/detection/topic_test.py" kills
}

check_followed_logs() {
  configure release
  build release troupe
  TROUPE=$root/build/release/bin/troupe TROUPE_KILLS=100 PYTHONPATH=$root/tests/runtime/kafka:$root/tests/runtime/learning/retraining \
    /usr/bin/python3 -B "$root/tests/runtime/detection/checkpoints_test.py" kills
}

check_trees() { check_boosters; }

check_llm() {
  local -x TROUPE=$root/build/release/bin/troupe LLAMA_SERVER=$root/build/llama/bin/llama-server
  configure release
  build release troupe
  need_conda llama 'llama.cpp=*=cpu*'
  cd "$root/tests/runtime/assessment" && python3 -B -m unittest llama_check
}

check_alerts() {
  configure release TROUPE_BUILD_TESTS
  build release alerts_test
  TROUPE_LABEL_VALUES=1000000 "$root/build/release/bin/alerts_test"
}

check_detection() {
  configure release TROUPE_BUILD_TESTS
  build release troupe
  TROUPE_ALL_RECORDINGS=1 ctest --test-dir "$root/build/release" --output-on-failure --no-tests=error -R '^detect\.'
}

# The steps that install and start an outside system.
for engine in "$root"/tests/engines/*/check.sh; do
  # shellcheck source=/dev/null
  source "$engine"
done
