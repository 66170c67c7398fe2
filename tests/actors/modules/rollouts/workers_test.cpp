// Canaries with simulated worker processes on one to three nodes. TROUPE_SEED plays other rollouts.

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <iostream>

#include "actors/modules/rollouts/worker_watch.hpp"
#include "tests/actors/modules/rollouts/played_rollout.hpp"

namespace troupe::rollouts {
namespace {

constexpr double one_mebibyte = 1 << 20;
constexpr double free_memory = 8192 * one_mebibyte;
constexpr std::uint64_t simulated_rollouts = 200;

double log_uniform(rng& random, double low, double high) {
  return low * std::pow(high / low, random.uniform());
}

/// How the processes of a version behave.
struct process_habits {
  double crashes_per_call = 0;
  double crashes_per_second = 0;
  double cache_bytes = 0;
  double cache_calls = 1;  // to fill it, or 63 % of it if `is_filled_evenly` is not set
  bool is_filled_evenly = false;
  double leaked_bytes_per_second = 0;  // by all processes of a node together
};

struct simulated_process {
  std::uint64_t id = 0;
  double calls = 0;
  double seconds = 0;
};

/// One version on one node.
struct simulated_version {
  process_habits habits;
  std::vector<simulated_process> processes;
  std::uint64_t calls = 0;
  std::uint64_t crashes = 0;

  void crash_by_chance(simulated_process& process, double probability, rng& random) {
    if (random.chance(probability)) process = {.id = processes.size() + ++crashes};
  }
  void call(rng& random) {
    simulated_process& process = processes.at(random.below(processes.size()));
    ++calls;
    ++process.calls;
    crash_by_chance(process, habits.crashes_per_call, random);
  }
  // Each process has up to 2 MiB of garbage.
  worker_watch::sample pass_second(rng& random) {
    constexpr double ready_bytes = 200 * one_mebibyte;
    worker_usage usage{.free_bytes = static_cast<std::uint64_t>(free_memory)};
    for (simulated_process& process : processes) {
      ++process.seconds;
      crash_by_chance(process, habits.crashes_per_second, random);
      const double fill = process.calls / habits.cache_calls;
      const double bytes =
          ready_bytes + 2 * one_mebibyte * random.uniform() +
          habits.cache_bytes *
              (habits.is_filled_evenly ? std::min(1.0, fill) : -std::expm1(-fill)) +
          habits.leaked_bytes_per_second * process.seconds / static_cast<double>(processes.size());
      usage.processes.push_back(
          {process.id, static_cast<std::uint64_t>(bytes), static_cast<std::uint64_t>(ready_bytes)});
    }
    usage.independent_crashes = crashes;
    return {calls, usage};
  }
};

struct simulated_node {
  std::array<simulated_version, 2> versions;  // the active one and the canary
  worker_watch watch = {};
};

using habits_of_versions = std::function<std::array<process_habits, 2>(rng&)>;

// In every other rollout the active version has only just started, so its cache is empty too.
std::vector<simulated_node> nodes_with(const std::array<process_habits, 2>& habits, rng& random) {
  const std::uint64_t workers = 1 + random.below(4);
  const double earlier_calls = random.chance(0.5) ? 0 : log_uniform(random, 1e3, 1e7);
  simulated_node node{{simulated_version{habits[0], {}}, simulated_version{habits[1], {}}}};
  for (std::uint64_t id = 1; id <= workers; ++id) {
    node.versions[0].processes.push_back({id, earlier_calls});
    node.versions[1].processes.push_back({id});
  }
  return std::vector<simulated_node>(1 + random.below(3), node);
}

struct worker_outcomes {
  std::uint64_t stopped = 0;
  std::uint64_t promoted = 0;
  std::uint64_t warned = 0;
  std::vector<std::int64_t> seconds = {};
};

// The default steps and margins, with 100 calls a second. Retries hide all crashes, so no other criterion objects.
void play_workers(const habits_of_versions& choose, std::uint64_t seed, worker_outcomes& out) {
  played_rollout played({}, seed);
  rng& random = played.random;
  std::vector<simulated_node> nodes = nodes_with(choose(random), random);
  bool has_warned = false;
  std::int64_t second = 0;
  for (; played.phase() == rollout_phase::running && second < 7200; ++second) {
    for (int call = 0; call < 100; ++call) {
      const std::uint32_t arm =
          played.call({}, [](std::uint32_t) { return step_recorder::outcome{false, 1ms}; });
      nodes.at(random.below(nodes.size())).versions.at(arm).call(random);
    }
    for (std::size_t index = 0; index < nodes.size(); ++index) {
      auto& [versions, watch] = nodes[index];
      const worker_watch::sample active = versions[0].pass_second(random);
      watch.add(played.now, active, versions[1].pass_second(random));
      played.recorder->tally().add({.rollout = played.current.latest.id,
                                    .workers = {{std::to_string(index), watch.report()}}});
    }
    has_warned = has_warned || !played.verdict().workers.warning.empty();
    played.judge(1s);
  }
  out.stopped += played.current.latest.is_paused ? 1 : 0;
  out.promoted += played.phase() == rollout_phase::promoted ? 1 : 0;
  out.warned += has_warned ? 1 : 0;
  out.seconds.push_back(second);
}

worker_outcomes measure_workers(const habits_of_versions& choose) {
  const std::uint64_t seed = number_in("TROUPE_SEED", 1);
  worker_outcomes out;
  for (std::uint64_t run = 0; run < simulated_rollouts; ++run)
    play_workers(choose, seed << 32U | run, out);
  std::ranges::sort(out.seconds);
  std::cout << "seed " << seed << ": of " << simulated_rollouts << " rollouts " << out.stopped
            << " wait, " << out.promoted << " are promoted, " << out.warned
            << " warn; seconds: median " << out.seconds[simulated_rollouts / 2] << ", at most "
            << out.seconds.back() << '\n';
  return out;
}

process_habits with_crashes(process_habits habits, rng& random) {
  if (random.chance(0.5)) {
    habits.crashes_per_call = log_uniform(random, 1e-4, 1e-2);
  } else {
    habits.crashes_per_second = log_uniform(random, 1e-3, 1e-1);
  }
  return habits;
}

process_habits with_cache(rng& random) {
  return {.cache_bytes = log_uniform(random, 16, 1024) * one_mebibyte,
          .cache_calls = log_uniform(random, 1e2, 1e5),
          .is_filled_evenly = random.chance(0.5)};
}

void expect_equal_versions_to_pass(const std::function<process_habits(rng&)>& choose) {
  const worker_outcomes found = measure_workers([&](rng& random) {
    const process_habits habits = choose(random);
    return std::array{habits, habits};
  });
  EXPECT_LE(found.stopped, simulated_rollouts / 20);
  EXPECT_EQ(found.stopped + found.promoted, simulated_rollouts);
}

TEST(equal_workers, that_crash_now_and_then_are_rarely_stopped) {
  expect_equal_versions_to_pass([](rng& random) { return with_crashes({}, random); });
}

TEST(equal_workers, that_warm_up_a_cache_are_rarely_stopped) {
  expect_equal_versions_to_pass(with_cache);
}

TEST(equal_workers, that_do_both_are_rarely_stopped) {
  expect_equal_versions_to_pass(
      [](rng& random) { return with_crashes(with_cache(random), random); });
}

worker_outcomes measure_canary(const process_habits& active, const process_habits& canary) {
  return measure_workers([&](rng&) { return std::array{active, canary}; });
}

TEST(worse_workers, that_crash_in_one_call_of_two_hundred_are_stopped) {
  EXPECT_EQ(measure_canary({}, {.crashes_per_call = 0.005}).stopped, simulated_rollouts);
}

TEST(worse_workers, that_crash_ten_times_as_often_are_mostly_stopped) {
  EXPECT_GE(measure_canary({.crashes_per_call = 0.001}, {.crashes_per_call = 0.01}).stopped,
            simulated_rollouts * 9 / 10);
}

TEST(worse_workers, that_would_exhaust_the_memory_in_six_hours_are_stopped) {
  EXPECT_EQ(measure_canary({}, {.leaked_bytes_per_second = free_memory / (6 * 3600)}).stopped,
            simulated_rollouts);
}

/// Two versions with one process each on one node, whose canary is assessed every second.
struct watched_canary {
  /// `bytes_at(second)` is what the process of the canary has gained.
  assessment after(int seconds, const std::function<double(double)>& bytes_at) {
    for (int left = seconds; left > 0; --left, ++second) {
      canary.processes = {
          {1, static_cast<std::uint64_t>(one_mebibyte + bytes_at(second)), 1 << 20}};
      const auto calls = static_cast<std::uint64_t>(second);
      watch.add(played.now + second * 1s, {calls, active}, {calls, canary});
    }
    played.recorder->tally().workers["n1"] = watch.report();
    return played.verdict();
  }
  assessment after(int seconds) {
    return after(seconds, [](double) { return 0; });
  }

  played_rollout played{{.steps = {{50, 0s}, {100}}, .criteria = {{0.5, true}, {0.5, true}}}};
  worker_usage active{.processes = {{1, 1 << 20, 1 << 20}}};
  worker_usage canary{.free_bytes = UINT64_MAX};
  worker_watch watch;
  int second = 0;
};

double mebibyte_each_second(double second) { return second * one_mebibyte; }

TEST(a_crashing_canary, is_held_back_by_two_crashes_and_waits_after_eight) {
  watched_canary rollout;
  rollout.played.succeed(100);
  rollout.canary.independent_crashes = 50;  // before the rollout
  rollout.after(1);
  rollout.canary.independent_crashes = 51;
  EXPECT_EQ(rollout.after(1).verdict, rollout_verdict::pass);
  rollout.canary.independent_crashes = 52;
  EXPECT_EQ(rollout.after(30).verdict, rollout_verdict::inconclusive);
  EXPECT_EQ(rollout.after(1).verdict, rollout_verdict::pass);
  rollout.canary.independent_crashes = 57;
  EXPECT_EQ(rollout.after(1).concern, "");
  rollout.canary.independent_crashes = 58;
  EXPECT_EQ(rollout.after(1).concern,
            "the workers of 2.0 have crashed 8 times in 34 calls, against 0 in 34 of 1.0");
}

TEST(a_crashing_canary, whose_calls_fail_goes_on_until_it_is_rolled_back) {
  watched_canary rollout;
  rollout.played.current.latest.options.criteria.errors = {0.2};
  const auto make_calls = [&](int count) {
    for (int number = 0; number < count; ++number) {
      rollout.played.call({},
                          [](std::uint32_t arm) { return step_recorder::outcome{arm != 0, 1ms}; });
    }
  };
  rollout.after(1);
  while (rollout.played.recorder->tally().arms.at(1).errors.units == 0) make_calls(1);
  rollout.canary.independent_crashes = 8;
  const assessment early = rollout.after(1);
  EXPECT_NE(early.workers.proof, "");
  EXPECT_EQ(early.concern, "");
  EXPECT_EQ(early.verdict, rollout_verdict::inconclusive);
  make_calls(200);
  EXPECT_EQ(rollout.after(1).verdict, rollout_verdict::fail);
}

TEST(a_growing_canary, is_only_a_warning_if_its_memory_lasts_longer_than_a_day) {
  for (const std::uint64_t seconds_left : {86'400U, 86'401U}) {
    watched_canary rollout;
    rollout.canary.free_bytes = seconds_left << 20U;
    const assessment found = rollout.after(60, mebibyte_each_second);
    EXPECT_EQ(found.workers.warning,
              "the workers of 2.0 grow by 60.0 MiB a minute on one node, which would exhaust their "
              "memory in 24 h");
    EXPECT_EQ(found.concern, seconds_left == 86'400 ? found.workers.warning : "");
  }
}

TEST(a_growing_canary, is_held_back_until_it_has_grown_towards_its_limit_for_forty_seconds) {
  watched_canary rollout;
  rollout.played.succeed(100);
  rollout.canary.max_process_bytes = 1U << 30U;
  const assessment early = rollout.after(40, mebibyte_each_second);
  EXPECT_EQ(early.verdict, rollout_verdict::inconclusive);
  EXPECT_EQ(early.concern, "");
  EXPECT_TRUE(rollout.after(1, mebibyte_each_second).concern.ends_with("in 16 min"));
}

TEST(a_growing_canary, passes_if_it_loads_weights_late_or_its_new_cache_levels_off) {
  const auto weights = [](double second) { return second < 25 ? 0 : 500 * one_mebibyte; };
  const auto cache = [](double second) { return -500 * one_mebibyte * std::expm1(-second / 20); };
  for (const auto bytes_at : {+weights, +cache}) {
    watched_canary rollout;
    rollout.played.succeed(100);
    rollout.canary.max_process_bytes = 1U << 30U;
    for (int second = 0; second < 300; ++second)
      ASSERT_EQ(rollout.after(1, bytes_at).concern, "") << second;
    EXPECT_EQ(rollout.played.verdict().verdict, rollout_verdict::pass);
  }
}

TEST(a_canary_on_several_nodes, has_the_crashes_of_all_and_the_growth_of_those_that_live) {
  const played_rollout played({});
  const worker_report growing{
      .seen = 100s,
      .canary = {.crashes = 4},
      .growth = memory_growth{.bytes = 1U << 30U, .bytes_per_second = 1, .seconds_left = 1}};
  const auto compare_with = [&](const worker_report& other) {
    return compare_workers(played.current.latest, "1.0", {{"n1", growing}, {"n2", other}});
  };
  EXPECT_NE(compare_with({.seen = 110s}).warning, "");
  EXPECT_EQ(compare_with({.seen = 110s + 1ms}).warning, "");
  EXPECT_EQ(compare_with({.seen = 200s, .canary = {.crashes = 3}}).proof, "");
  EXPECT_NE(compare_with({.seen = 200s, .canary = {.crashes = 4}}).proof, "");
  EXPECT_EQ(compare_with({.seen = 200s, .active = {.crashes = 4}, .canary = {.crashes = 4}}).proof,
            "");
}

TEST(a_crashing_canary, is_not_blamed_if_only_nodes_that_measure_nothing_run_the_active_version) {
  const played_rollout played({});
  const worker_report alone{.active = {.is_elsewhere = true}, .canary = {.crashes = 20}};
  EXPECT_EQ(compare_workers(played.current.latest, "1.0", {{"n1", alone}}).proof, "");
  EXPECT_NE(compare_workers(played.current.latest, "1.0", {{"n1", alone}, {"n2", {}}}).proof, "");
}

}  // namespace
}  // namespace troupe::rollouts
