#!/usr/bin/env python3
"""Plants bugs into a copy of the source tree, one at a time, and checks that the simulator or a test finds each of them.

    planted_bugs.py --tree . --work build/planted [--only NAME] [--seeds 800]

For each bug it prints the seed that found it, the time that this took, and the violated rule. The exit code is 1 if a
bug was not found. It is 2 if a bug could not be planted, because the code has changed and BUGS must be updated.
"""
import argparse
import json
import pathlib
import re
import shutil
import subprocess
import sys
import time

# Each entry has a name, a file, the original code and the code with the bug. The original code must occur exactly once
# in the file. The swarm must find the bug, unless a fifth value names the shipped scenario that must find it,
# or is "test PROGRAM".
# A bug in a public header would let most of the product be compiled again.
BUGS = [
    ("entities: a failed request lets its effects out", "runtime/service/keys/turn.cpp",
     "output_.clear();", "output_.release();", "ledgers"),
    ("entities: a commit lacks its watches", "runtime/cluster/entities/node_loaded_key.cpp",
     "if (!turn.changed.output) return turn;", "if (turn.watches.empty()) return turn;", "ledgers"),
    ("entities: a termination message does not wait for sends", "runtime/cluster/calls/send_order.cpp",
     "return sends_ == 0 ? 0 : last_serial_ + 1;", "return 0;", "ledgers"),
    ("store: keys outlast a failover of their database", "runtime/cluster/entities/store_requests.cpp",
     "generation = pool.run_of(connection).generation;", "generation = request.generation;", "programs"),
    ("store: a node never corrects its wall clock", "runtime/cluster/cluster_state.cpp",
     "if (!clocks_.apply_to(context_.clock)) return;", "if (context_.now != time_point::max()) return;", "programs"),
    ("cluster: a minority counts as a majority", "actors/cluster/membership/membership.cpp",
     "return lead > 0 ?", "return lead > -2 ?", "cluster partition"),
    ("cluster: a minority serves its keys", "actors/cluster/entities/memory_keys.cpp",
     "parts.context.now < parts.members.tenure_end()", "true", "test cluster_core_test"),
    ("cluster: one suspicion is enough to evict", "actors/cluster/membership/membership.cpp",
     "voter.is_reachable() && voter.suspects(suspect)", "voter.is_reachable()", "cluster broken-link"),
    ("cluster: an eviction does not wait for stability", "actors/cluster/membership/membership.cpp",
     "stable_intervals * context_.interval", "4 * context_.interval", "cluster bad-network"),
    ("cluster: a member returns without a new incarnation", "actors/cluster/membership/membership.cpp",
     "next.incarnation() + 1", "next.incarnation()", "cluster isolate"),
    ("cluster: a restarted node does not take over its name", "actors/cluster/membership/membership.cpp",
     "takeover_step = 1000", "takeover_step = 0", "cluster restart"),
    ("cluster: a minority writes", "actors/cluster/membership/membership.cpp",
     "if (is_partitioned()) return", "if (self().is_gone()) return", "cluster one-way"),
    ("cluster: a link that carries nothing is kept", "actors/cluster/transport/link_table.cpp",
     "? idle_intervals", "? 100 * idle_intervals", "cluster partition"),
    ("cluster: a call that must not be repeated is", "actors/cluster/calls/outgoing_calls.cpp",
     "(open.may_repeat() && take_from_budget", "(take_from_budget", "cluster kill"),
    ("services: a crashed request runs again although it is not idempotent", "runtime/service/service_branch.cpp",
     "rules.kills_limit = options.max_attempts();", "rules.kills_limit = 2;", "test remote_protections_test"),
    ("cluster: a waiting call outlasts its deadline", "actors/cluster/calls/outgoing_calls.cpp",
     "std::min(due, open.request.deadline)", "due", "cluster kill"),
    ("cluster: nobody relays", "actors/cluster/calls/member_choice.cpp",
     "!peer.suspects(target)", "peer.suspects(target)", "cluster broken-link"),
    ("cluster: a key begins before the others have settled", "actors/cluster/entities/key_admission.cpp",
     "(!has_state || doubtful_.contains(key))", "doubtful_.contains(key)", "cluster planned"),
    ("cluster: a repeated handover counts as the only copy", "actors/cluster/entities/memory_keys.cpp",
     "note_arrival(name, moved.repeated())", "note_arrival(name, false)", "cluster resets"),
    ("cluster: a write that failed is acknowledged", "actors/cluster/entities/key_commits.cpp",
     "for (auto& waiting : failed.replies) waiting.second = reply;", "", "cluster storm"),
    ("cluster: an owner outlasts its lease", "actors/cluster/entities/singleton.cpp",
     "lease_time * 9 / 10", "lease_time * 11 / 10", "cluster pause"),
    ("cluster: a lease counts from the response of the store", "actors/cluster/entities/singleton.cpp",
     "activate(response->fencing, valid_until);",
     "activate(response->fencing, parts_.context.now + parts_.context.settings.lease_time * 9 / 10);", "cluster slow-store"),
    ("cluster: a new owner keeps the fencing number", "runtime/store/leases.cpp",
     "fencing + 1, expires_ms = excluded", "fencing, expires_ms = excluded", "cluster pause"),
    ("a caller gets no answer if the actor that held its request has ended", "runtime/apps/discovery/completion.hpp",
     "    if (!delivered_.exchange(true)) done_(std::move(outcome));",
     "    const bool lost = !outcome && outcome.error().code == errc::unavailable;\n"
     "    if (!delivered_.exchange(true) && !lost) done_(std::move(outcome));"),
    ("a supervisor allows one restart too many", "runtime/supervision/restart_intensity.hpp",
     "return recent_.size() <= max_restarts_;",
     "return recent_.size() <= max_restarts_ + 1;"),
    ("a supervisor gives up one restart too early", "runtime/supervision/restart_intensity.hpp",
     "return recent_.size() <= max_restarts_;",
     "return recent_.size() < max_restarts_;"),
    ("a supervisor also counts restarts that are older than its period", "runtime/supervision/restart_intensity.hpp",
     "    while (recent_.front() < now - period_) recent_.pop_front();\n",
     "", "slow_deaths"),
    ("rest_for_one restarts only the child that ended", "runtime/supervision/restart_policy.cpp",
     "in_group = restarts_group(rules_.restart_strategy);",
     "in_group = rules_.restart_strategy == strategy::one_for_all;"),
    ("incarnation numbers are lost together with the heir of a supervisor", "runtime/supervision/child_actors.cpp",
     "  child.incarnation = context_.environment->incarnations->next(child.path);",
     "  child.incarnation = {child.history.incarnations + 1};", "test supervision_actors_test"),
    ("a supervisor does not notice that the third incarnation of a child has ended",
     "runtime/supervision/child_actors.cpp",
     "  self_->monitor(child.handle);",
     "  if (child.incarnation.value != 3) self_->monitor(child.handle);"),
    ("the actor of a failed start continues to run", "runtime/supervision/child_actors.cpp",
     "    if (child.handle) self_->send_exit(child.handle, caf::exit_reason::kill);\n",
     ""),
    ("the children of a supervisor that crashed continue to run", "runtime/supervision/child_actors.cpp",
     "    caf::anon_send_exit(child.handle, caf::exit_reason::kill);\n    context_.heir->orphans",
     "    context_.heir->orphans"),
    ("a job that kills its workers is sent again without a limit", "runtime/routing/routing_table.cpp",
     "  settings_.backoff.attempts = std::max(settings.kills_limit, settings.item_kills_limit);",
     "  settings_.backoff.attempts = settings_.kills_limit = 1000;", "poison"),
    ("a job is not sent again after its worker has ended", "runtime/routing/routing_table.cpp",
     "  job_record& job = *first;\n",
     "  job_record& job = *first;\n"
     "  if (job.start_time != time_point{}) {\n"
     "    queue_.pop(lane);\n    return next_of(lane, now);\n  }\n"),
    ("a worker that has lost a job does not get its slots back", "runtime/routing/worker_set.cpp",
     "  if (auto* worker = find(ended)) return worker->slots.release();",
     "  if (auto* worker = find(ended)) return worker->losses == 0 ? worker->slots.release() : void();"),
    ("the queue of a router has no limit", "runtime/routing/routing_table.cpp",
     "  if (!may_wait && !can_start(spec, now)) return admission::overloaded;\n",
     "  static_cast<void>(may_wait);\n", "short_queue"),
    ("the cache returns results of another quality mode", "actors/apps/discovery/coordinator/cached_answer.cpp",
     "static_cast<std::uint64_t>(request.mode),",
     "std::uint64_t{0},"),
    ("the cache returns stale results to callers that do not accept them",
     "actors/apps/discovery/cache/cache_shard_actor.cpp",
     "find(lookup.key, now, lookup.accept_stale_up_to);",
     "find(lookup.key, now, duration::max());"),
    ("a cached answer has the id of an earlier request", "actors/apps/discovery/coordinator/cached_answer.cpp",
     "  result->id = request.id;\n",
     ""),
    ("a worker starts jobs whose deadline has passed", "actors/apps/discovery/pipeline/worker/stage_worker_actor.cpp",
     "  if (now >= job.deadline) {\n    deps_.metrics->record_expired();",
     "  if (job.deadline == time_point{}) {\n    deps_.metrics->record_expired();"),
    ("an answer that was delayed on its way claims to be in time", "runtime/apps/discovery/ingress_actor.cpp",
     "in_time || !result->in_time",
     "in_time || result->in_time"),
    ("a stage is called although its breaker is open", "actors/apps/discovery/coordinator/stage_gate.cpp",
     "    case breaker_view::permission::rejected:\n"
     "      return {verdict::rejected, {}, breaker_open_error(stage_, breaker_, now)};",
     "    case breaker_view::permission::rejected: static_cast<void>(&breaker_open_error); break;"),
    ("a breaker opens again after successful probes", "actors/resilience/circuit_breaker.cpp",
     "  return recovered ? move(state::closed, cause::probes_passed, now, seen)",
     "  return recovered ? move(state::open, cause::probes_passed, now, seen)"),
    ("a breaker does not take back the permits of a caller that has ended",
     "actors/breaker/circuit_breaker_actor.cpp",
     "  for (const auto probe : held) take_back(",
     "  for (const auto probe : held) if (probe == 0) take_back(", "callers_die_probing"),
    ("a call that ends near its deadline or after it keeps its slot in the bulkhead", "actors/resilience/bulkhead.cpp",
     "  if (call->inside) {\n    --inside_;",
     "  if (call->inside) {\n    if (call->deadline - now > std::chrono::milliseconds(10)) --inside_;"),
    ("calls that wait for a slot in the bulkhead never get one", "actors/resilience/bulkhead.cpp",
     "  while (inside_ < limits_.concurrent && !queue_.empty()) {",
     "  while (limits_.waiting == 0 && !queue_.empty()) {", "narrow_stage"),
    ("the retry budget does not limit retries", "actors/resilience/retry_budget.cpp",
     "  if (!shared && used >= reserve_) return false;",
     "  if (!shared && used >= 1000 * reserve_) return false;"),
    ("the retry budget does not limit hedges", "runtime/routing/routing_table.cpp",
     "    if (!worker || !retry_budget_.try_take(resilience::retry_budget::extra::hedge, now)) continue;",
     "    if (!worker) continue;"),
    ("the answer to a hedge is discarded", "runtime/routing/routing_table.cpp",
     "  if (job == nullptr) return false;\n",
     "  if (job == nullptr) return false;\n"
     "  if (sent.attempt == job->hedge) {\n"
     "    jobs_.drop_attempt(*job, sent.attempt);\n    return false;\n  }\n", "slow_worker"),
    ("a request that ends after its deadline still counts as running", "actors/resilience/admission.cpp",
     "    --running_;\n  } else {",
     "    if (now < ended.deadline) --running_;\n  } else {"),
    ("a request that was withdrawn stays in the queue", "actors/resilience/admission.cpp",
     "    std::erase(queues_[ended.rank], ticket);",
     "    if (ended.deadline == now) std::erase(queues_[ended.rank], ticket);"),
    ("an empty token bucket is never filled again", "actors/resilience/token_bucket.cpp",
     "  if (now <= filled_ || grains_per_nanosecond_ == 0) return;",
     "  if (now <= filled_ || grains_per_nanosecond_ == 0 || grains_ < grains_per_token_) return;",
     "spent_rate"),
    ("callers get fallbacks that they do not accept", "actors/apps/discovery/coordinator/fallback.cpp",
     "  for (const auto candidate : fallbacks) {",
     "  static_cast<void>(fallbacks);\n"
     "  for (const auto candidate : {fallback::cached, fallback::fast, fallback::partial}) {"),
    ("a caller can get the answer to another request", "runtime/apps/discovery/ingress_actor.cpp",
     "  if (!result || result->id != pending.id || result->input != pending.input) {",
     "  if (!result) {"),
    ("a token bucket adds the tokens of the same time again and again", "actors/resilience/token_bucket.cpp",
     "  filled_ = now;\n",
     "", "spent_rate"),
    ("a partial result is returned as a whole one", "actors/apps/discovery/coordinator/fallback.cpp",
     "  if (!nothing && !result.partial && !in_fast) {",
     "  if (!nothing && !in_fast) {", "strict_callers"),
    ("a single flight does not end when its result is there", "actors/resilience/single_flight.cpp",
     "  by_deadline_.erase({flight.deadline, flight.ticket, key});\n  flights_.erase(found);\n  return out;",
     "  flight.followers.clear();\n  return out;", "shared_work"),
    ("every second follower of a single flight does not get the result", "actors/resilience/single_flight.cpp",
     "  for (const auto& each : flight.followers) out.push_back(each.requester);",
     "  for (const auto& each : flight.followers) {\n"
     "    if (each.requester % 2 == 0) out.push_back(each.requester);\n  }", "shared_work"),
    ("successful replies of the shared cache are ignored", "actors/resilience/store_pipeline.cpp",
     "  if (call.timed_out) return false;\n",
     "  if (call.timed_out || succeeded) return false;\n", "redis_stall"),
    ("damaged values from the shared cache are accepted", "actors/apps/discovery/cache/result_codec.cpp",
     "  if (checksum != checksum_of(bytes.substr(checksum_start))) return decode_error::damaged;",
     "  static_cast<void>(checksum);", "redis_garbage"),
    ("cache entries from another node count as new", "actors/apps/discovery/cache/cache_shard_actor.cpp",
     "    value.age = entry.age;\n",
     "", "warm_start"),
    ("a node does not notice that it rejects requests because of overload", "runtime/apps/discovery/ingress_actor.cpp",
     "  if (code == errc::overloaded) ++new_rejections_;\n}",
     "}", "overload"),
    ("a node that was overloaded once stays so for ever", "actors/resilience/overload_gate.cpp",
     "             rejected_ratio(sum_since(settings_.rise_after, newest)) <= settings_.rise_ratio) {",
     "             rejected_ratio(sum_since(settings_.rise_after, newest)) < 0) {", "overload"),
    ("stored answers are not checked for damage", "actors/apps/discovery/cache/result_codec.cpp",
     "  if (checksum != checksum_of(bytes.substr(checksum_start))) return decode_error::damaged;\n",
     "", "redis_garbage"),
    ("an earlier answer that is used as a fallback keeps the name of its request",
     "actors/apps/discovery/coordinator/coordinator_actor.cpp",
     "  return from_cache(*result, job().request, job().deadline - job().accepted, now - job().accepted,\n"
     "                    age + (now - received));",
     "  return now < received || age < duration{0} ? nullptr : result;", "test coordinator_test"),
    ("errors of the moment are cached like those of the input", "messages/error.cpp",
     "bool is_input_error(errc code) noexcept {\n",
     "bool is_input_error(errc code) noexcept {\n  if (code != errc::none) return true;\n", "test messages_test"),
    ("module rollouts: no error is counted", "runtime/modules/rollouts/split_router.cpp",
     "split_.finish(chosen, {code,", "split_.finish(chosen, {errc::none,", "all_modules"),
    ("module models: no version is loaded after the start", "runtime/modules/models/model_loader.cpp",
     "registry_.load_wanted(kind);", "static_cast<void>(kind);", "all_modules"),
    ("module alerts: the ledger is not written", "runtime/modules/alerts/ledger_keeper.cpp",
     "write_ledger(connection, stored.state);", "", "all_modules"),
    ("module jobs: the state of a run is not written", "runtime/modules/jobs/job_tables.cpp",
     "state != before_", "state != before_ && before_.next_ms == 0", "all_modules"),
    ("module learning: a batch that failed counts as stored", "runtime/modules/learning/backlog.cpp",
     "if (error problem = store_batch(team_, batch, counts)) return problem;",
     "static_cast<void>(store_batch(team_, batch, counts));", "all_modules"),
    ("module privacy: memory is not erased", "runtime/modules/privacy/order_follower.cpp",
     "erase_memory(subject, order.erasure);", "", "all_modules"),
    ("module tracing: spans are not collected", "runtime/modules/tracing/trace_collector.cpp",
     "{ add_to_batch(ended); }", "{ if (ended.operation == nullptr) add_to_batch(ended); }", "all_modules"),
    ("module anomalies: the reader has no period", "runtime/modules/anomalies/anomalies_module.cpp",
     "{.period = settings_.step}", "{}", "all_modules"),
    ("module detection: flows do not reach the detector", "runtime/apps/detection/detection_routes.cpp",
     "std::bind_front(&pipeline::add, &detector)", "[](const auto&) {}", "all_modules"),
    ("module assessment: discovery does not get its step", "runtime/apps/assessment/assessment_module.cpp",
     "if (discovery_ == nullptr) return;", "if (discovery_ != nullptr) return;", "all_modules"),
]


def run(command, **more):
    return subprocess.run(command, capture_output=True, text=True, check=False, **more)


def prepare_copy(tree, work):
    """Creates or updates a git worktree at the last commit of `tree`. The build in it is kept between runs."""
    if not (work / ".git").exists():
        shutil.rmtree(work, ignore_errors=True)
        run(["git", "-C", str(tree), "worktree", "prune"])
        process = run(["git", "-C", str(tree), "worktree", "add", "--detach", "--force", str(work), "HEAD"])
        if process.returncode != 0:
            sys.exit(f"planted_bugs: {process.stderr}")
    head = run(["git", "-C", str(tree), "rev-parse", "HEAD"]).stdout.strip()
    run(["git", "-C", str(work), "checkout", "--force", "--detach", head])


def build(work, jobs, finder):
    """Builds the simulator, or the test program that `finder` names. Returns whether that succeeded, and the output of the build."""
    folder = work / "build" / "release"
    if not (folder / "build.ninja").exists():
        process = run(["cmake", "--preset", "release", "-DTROUPE_BUILD_TESTS=ON", "-DTROUPE_BUILD_BENCH=OFF",
                       f"-DTROUPE_TEST_COMPILER={'clang++-22' if shutil.which('clang++-22') else ''}"], cwd=work)
        if process.returncode != 0:
            sys.exit(f"planted_bugs: {process.stderr}")
    target = finder.split()[1] if finder.startswith("test ") else "troupe-chaos"
    process = run(["ninja", "-C", str(folder), "-j", str(jobs), target])
    return process.returncode == 0, process.stdout


def search_scenario(program, scenario):
    """Does the same as `search` with one scenario. It also fails if a case that must occur does not."""
    start = time.monotonic()
    for seed in range(1, 4):
        process = run([program, "simulate", scenario, "--seed", str(seed), "--json"])
        if process.returncode == 2:  # the scenario could not be run
            sys.exit(f"planted_bugs: {process.stderr}")
        if process.returncode not in (0, 1, 3):
            return seed, f"the simulator itself ended with {process.returncode}", time.monotonic() - start
        if process.returncode != 0:
            report = json.loads(process.stdout)
            return seed, f"{scenario}: {report['verdict']}: {report['reasons'][0]}", time.monotonic() - start
    return None


def search_clusters(program, seeds, scenario):
    """Does the same as `search` with `troupe-chaos cluster`."""
    start = time.monotonic()
    step = 10
    for first in range(1, seeds + 1, step):
        process = run([program, "cluster", "--seeds", str(step), "--first", str(first), "--only", scenario])
        failure = re.search(r"FAIL seed (\d+): .*VIOLATED: (.*)", process.stdout)
        if failure:
            return int(failure[1]), failure[2], time.monotonic() - start
        if process.returncode != 0:
            return first, f"the simulator itself ended with {process.returncode}", time.monotonic() - start
    return None


def search_programs(program, seeds, jobs, first_seed=402_000, options=("--known",)):
    """Does the same as `search` with drawn programs. Those from this seed on have faults of the store and of clocks."""
    start = time.monotonic()
    step = 50
    for first in range(first_seed, first_seed + seeds, step):
        process = run([program, "programs", "--seeds", str(step), "--first", str(first), *options, "--shrink", "0",
                       "--jobs", str(jobs)])
        failure = re.search(r"FAIL seed (\d+): (.*)", process.stdout)
        if failure:
            return int(failure[1]), failure[2], time.monotonic() - start
        if process.returncode != 0:
            return first, f"the simulator itself ended with {process.returncode}", time.monotonic() - start
    return None


def search_tests(program):
    """Does the same as `search` with a test program, which has no seeds."""
    start = time.monotonic()
    failure = re.search(r"FAILED  ] (\S+)", run([program, "--gtest_fail_fast"], cwd=program.parent).stdout)
    return (0, failure[1], time.monotonic() - start) if failure else None


def search(work, seeds, jobs, scenario):
    """Returns the first seed that fails, the reason, and the seconds until it was found. None if no seed fails."""
    program = str(work / "build" / "release" / "bin" / "troupe-chaos")
    if scenario.startswith("test "):
        return search_tests(work / "build" / "release" / "bin" / scenario.split()[1])
    if scenario.startswith("cluster "):
        return search_clusters(program, seeds, scenario.split()[1])
    if scenario == "ledgers":
        return search_programs(program, seeds, jobs, 418_001, ())
    if scenario == "programs":
        return search_programs(program, seeds, jobs)
    if scenario:
        return search_scenario(program, scenario)
    start = time.monotonic()
    step = 25
    for first in range(1, seeds + 1, step):
        process = run([program, "swarm", "--seeds", str(min(step, seeds + 1 - first)), "--first", str(first), "--jobs",
                       str(jobs), "--output", str(work / "build" / "found")])
        failure = re.search(r"FAIL seed (\d+): (.*)", process.stdout)
        if failure:
            return int(failure[1]), failure[2], time.monotonic() - start
        if process.returncode not in (0, 1):
            return first, f"the simulator itself ended with {process.returncode}", time.monotonic() - start
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tree", type=pathlib.Path, required=True, help="the source tree; its last commit is used")
    parser.add_argument("--work", type=pathlib.Path, required=True, help="the folder for the copy and its build")
    parser.add_argument("--only", default="", help="plant only bugs whose name contains this text; several: text|text")
    parser.add_argument("--seeds", type=int, default=800, help="how many random scenarios may search for a bug")
    parser.add_argument("--jobs", type=int, default=2, help="how many processes or threads run at the same time")
    arguments = parser.parse_args()
    tree = arguments.tree.resolve()
    work = arguments.work.resolve()
    prepare_copy(tree, work)
    missed = 0
    planted = 0
    not_planted = 0
    for name, file, original, with_bug, *scenario in BUGS:
        if not any(part in name for part in arguments.only.split("|")):
            continue
        path = work / file
        text = path.read_text(encoding="utf-8") if path.exists() else ""
        if text.count(original) != 1:
            print(f"CANNOT PLANT  {name}: {file} has changed", flush=True)
            not_planted += 1
            continue
        path.write_text(text.replace(original, with_bug), encoding="utf-8")
        try:
            succeeded, output = build(work, arguments.jobs, *scenario or [""])
            if not succeeded:
                print(f"CANNOT PLANT  {name}: it does not compile\n{output[-2000:]}", flush=True)
                not_planted += 1
                continue
            planted += 1
            failure = search(work, arguments.seeds, arguments.jobs, *scenario or [""])
        finally:
            path.write_text(text, encoding="utf-8")
        if failure:
            seed, reason, elapsed = failure
            print(f"found   seed {seed:4}  {elapsed:6.1f} s  {name}: {reason}", flush=True)
        else:
            missed += 1
            print(f"MISSED  {arguments.seeds} seeds   {name}", flush=True)
    print(f"{planted - missed} of {planted} planted bugs found")
    return 2 if not_planted else 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
