# shellcheck shell=bash
# The steps of `./dev check` that break the product, or that show what the tests would notice.
# ./dev reads this file and provides its variables and helpers.

check_swarm() { # a fixed set of seeds; failures are left, shrunk, in build/swarm
  configure release
  build release troupe-chaos
  "$root/build/release/bin/troupe-chaos" swarm --seeds 300 --jobs "$jobs" --output "$root/build/swarm" &&
    "$root/build/release/bin/troupe-chaos" cluster --seeds 300
}

check_programs() { # no alarm without trouble, and with it only the known failures
  configure release
  build release troupe-chaos
  local programs=("$root/build/release/bin/troupe-chaos" programs --jobs "$jobs")
  "${programs[@]}" --seeds 500 --without-faults && "${programs[@]}" --seeds 2000
}

check_modules() {
  configure release
  build release troupe-chaos
  python3 -B "$root/tests/chaos/all_modules.py" "$root/build/release/bin/troupe-chaos"
}

check_pipelines() { # the example with drawn faults, and the workload with those of the swarm
  configure release
  build release pipelines_test troupe-chaos
  TROUPE_PIPELINE_SEEDS=300 "$root/build/release/bin/pipelines_test" --gtest_filter='pipeline_faults.*' &&
    "$root/build/release/bin/troupe-chaos" swarm --workload pipelines --seeds 300 --jobs "$jobs" --output "$root/build/swarm"
}

key_trial() {
  configure release TROUPE_BUILD_TESTS
  build release troupe key_test_node
  as_root python3 -B "$root/tests/integration/cluster/key_trials.py" "$@"
}

check_key_histories() {
  configure release TROUPE_BUILD_TESTS
  build release simulated_cluster_test
  "$root/build/release/bin/simulated_cluster_test" --gtest_filter='the_history_of_keys.*' &&
    key_trial faults --minutes 1 --unprotected && key_trial faults && key_trial faults --pipelined &&
    key_trial failover --unprotected && key_trial failover && key_trial failover --pipelined
}

check_failover() {
  local seed
  for seed in 1 2 3 4 5; do key_trial lag --seed "$seed" && key_trial lag --seed "$seed" --pipelined || return; done
}

check_key_restarts() {
  key_trial restart && key_trial restart --recovery store && key_trial upgrade && key_trial rollback &&
    key_trial upgrade --defaults && key_trial rollback --defaults
}

check_shop() { key_trial shop; }

check_key_millions() {
  configure release TROUPE_BUILD_TESTS
  build release cluster_node_test outbox_and_topics_test
  TROUPE_IDLE_KEYS=1000000 "$root/build/release/bin/cluster_node_test" --gtest_filter='*a_search_reads*' &&
    TROUPE_WAITING_SENDS=1000000 "$root/build/release/bin/outbox_and_topics_test" --gtest_filter='*many_sends_to_an_absent*'
}

check_key_counts() { need_kafka && key_trial kafka; }

check_bank() {
  configure release TROUPE_BUILD_TESTS
  build release outbox_and_topics_test bank_example
  "$root/build/release/bin/outbox_and_topics_test" --gtest_filter='the_bank.*' &&
    python3 -B "$root/tests/chaos/outbox/bank_processes.py" "$root/build/release/bin/bank_example"
}

check_callers() { # no alarm without faults, and with them only the known failures
  configure release
  build release troupe-chaos
  local swarm=("$root/build/release/bin/troupe-chaos" swarm --workload mixed --jobs "$jobs" --output "$root/build/swarm")
  "${swarm[@]}" --seeds 300 --without-faults && "${swarm[@]}" --seeds 100
}

check_fidelity() {
  configure release
  build release troupe-chaos
  python3 -B "$root/tests/chaos/callers/fidelity.py" "$root/build/release/bin/troupe-chaos"
}

check_goodput() {
  configure release
  build release troupe-chaos
  python3 -B "$root/tests/chaos/callers/goodput.py" "$root/build/release/bin/troupe-chaos"
}

check_resilience() { # `troupe-chaos check` with all its standard faults
  configure release
  build release troupe troupe-chaos checked_program
  python3 -B "$root/tests/chaos/check/standard_faults.py" "$root/build/release/bin"
}

check_planted() { # each bug of the list is planted into a copy of the tree, and has to be found
  python3 "$root/tests/chaos/planted_bugs.py" --tree "$root" --work "$root/build/planted" --jobs "$jobs"
}

check_mutants() { # a fixed sample of small changes by rule, all in one build
  python3 -B "$root/tests/mutants/mutants.py" --tree "$root" --work "$root/build/mutants" --jobs "$jobs" \
    --count "${TROUPE_MUTANTS:-40}" --seed "${TROUPE_MUTANTS_SEED:-1}" --without-headers --swarm-seeds 20 \
    --minimum 0.9 &&
    python3 -B "$root/tests/mutants/mutants.py" --tree "$root" --work "$root/build/mutants" --jobs "$jobs" \
      --count "${TROUPE_MUTANTS:-160}" --seed "${TROUPE_MUTANTS_SEED:-122701}" --without-headers --swarm-seeds 6 \
      --only actors/cluster actors/modules/{rollouts,alerts} runtime/{cluster,store} runtime/modules/{rollouts,alerts} \
      --finders tests,cluster --minimum 0.6
}

has_only_known_failures() { # SCENARIO LOG: whether each reason in the log is an invariant that is listed for it
  local reasons reason
  mapfile -t reasons < <(sed -n 's/^  ! \([^: ]*\).*/\1/p' "$2")
  for reason in "${reasons[@]}"; do
    grep -qE "^simulate +$1 +$reason( |\$)" "$root/chaos/known_failures.txt" || return 1
  done
  [[ ${#reasons[@]} -gt 0 ]]
}

check_live() { # every shipped scenario that can be: about 45 minutes, for it plays in real time
  configure release
  build release troupe-chaos troupe
  local file name status ok=yes
  local -A meaning=([0]=PASS [1]=FAIL [2]="only in a simulation" [3]=INCONCLUSIVE)
  for file in "$root"/chaos/scenarios/*.yaml; do
    if grep -qx 'workload: modules' "$file"; then continue; fi # check_modules gives it a database.
    name=$(basename "$file" .yaml) status=0
    "$root/build/release/bin/troupe-chaos" run "$file" >"$root/build/live.log" 2>&1 || status=$?
    if [[ $status == 1 ]] && has_only_known_failures "$name" "$root/build/live.log"; then
      say "$name: known failure"
      continue
    fi
    say "$name: ${meaning[$status]:-exit code $status}"
    case $status in 0 | 2) ;; *) cat "$root/build/live.log" >&2 && ok=no ;; esac
  done
  [[ $ok == yes ]]
}
