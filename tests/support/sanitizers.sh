# shellcheck shell=bash
# The steps of `./dev check` with sanitizers. ./dev reads this file and provides its variables and helpers.
# tests/CMakeLists.txt says which tests have the labels `first`, `core` and `threads`.

check_asan_build() {
  configure asan TROUPE_BUILD_TESTS
  build asan troupe_tests_core
}

run_with_asan() { # [OPTION...] of ctest
  ASAN_OPTIONS=detect_stack_use_after_return=1:${asan_limits:-} LSAN_OPTIONS="suppressions=$root/tests/support/lsan.supp" \
    UBSAN_OPTIONS=print_stacktrace=1 run_ctest asan --no-tests=error -L core "$@"
}

check_asan() {
  # Their full counts take too long with sanitizers. The steps bank, key_histories and long play them without.
  local sampled='^(the_bank\.|the_history_of_keys\.)' status=0
  check_asan_build
  build asan troupe # Live runs start it.
  run_with_asan -E "$sampled" || status=1
  (unset TROUPE_FULL_COUNTS && run_with_asan -R "$sampled") && return "$status"
}

run_with_quick_asan() { # [OPTION...] of ctest
  # Freed memory and frames are reused sooner, which saves a quarter of the time.
  local asan_limits=max_uar_stack_size_log=16:quarantine_size_mb=32:malloc_context_size=12
  run_with_asan -E "^($(awk '$1 ~ /\./ { gsub(/\./, "[.]", $1); print $1 }' "$root/tests/unsanitized.txt" | paste -sd '|'))" "$@"
}

check_asan_first() {
  configure asan TROUPE_BUILD_TESTS
  build asan troupe_tests_first troupe_tests_threads
  run_with_quick_asan -L 'first|threads'
}

check_asan_rest() { check_asan_build && run_with_quick_asan -LE 'first|threads'; }

check_asan_runtime() { check_asan_build && run_with_quick_asan; }

# Debian's CAF is not instrumented: tsan.supp says what is left out, and why. Whole simulations are left out too: they
# never run two threads at once, and take many minutes each with this sanitizer. structure_rules runs no code of the product.
run_with_tsan() { # LABEL...
  configure tsan TROUPE_BUILD_TESTS
  build tsan "${@/#/troupe_tests_}"
  TSAN_OPTIONS="suppressions=$root/tests/support/tsan.supp second_deadlock_stack=1" TROUPE__NODE__MAX_THROUGHPUT=1 \
    run_ctest tsan --no-tests=error -L "$(tr ' ' '|' <<<"$*")" \
    -E '^(structure_rules|simulation_kit|a_simulation|found_by_simulation|cluster_rounds|the_coverage)\.'
}

check_tsan() { run_with_tsan unit threads; }

check_tsan_runtime() { run_with_tsan threads; }
