// How often verdicts are wrong, and how long they take. TROUPE_ROLLOUTS=2000 gives the figures of
// docs/guides/rollouts.md, and TROUPE_SEED plays other rollouts.

#include <algorithm>
#include <cmath>
#include <iostream>

#include "tests/actors/modules/rollouts/played_rollout.hpp"

namespace troupe::rollouts {
namespace {

struct traffic {
  double new_errors = 0.001;
  double new_slowness = 1;
  bool has_outages = false;  // 3 % of all periods of 30 s have 30 % errors in both versions.
  bool has_keys = false;     // Each key makes 1 to 4 calls, all with the same outcome.
  bool has_rewards = false;  // half of the calls
  double new_rewards = 0.5;
};

struct ending {
  rollout_phase phase;
  std::uint64_t units;
  std::uint64_t new_calls;
};

void play_unit(played_rollout& played, const traffic& load, bool is_outage, std::uint64_t unit) {
  rng& random = played.random;
  const double luck = random.uniform();
  const double time_ms = 10 * std::exp(std::sqrt(-2 * std::log(1 - random.uniform())) *
                                       std::cos(6.283185307 * random.uniform()));  // log-normal
  const auto outcome_of = [&](std::uint32_t arm) {
    const double errors = arm != 0 ? load.new_errors : 0.001;
    return step_recorder::outcome{
        luck < errors + (is_outage ? 0.3 : 0),
        duration(std::llround(1e6 * time_ms * (arm != 0 ? load.new_slowness : 1)))};
  };
  const std::string_view key(reinterpret_cast<const char*>(&unit), load.has_keys ? sizeof unit : 0);
  for (int left = load.has_keys ? random.between(1, 4) : 1; left > 0; --left) {
    const std::uint32_t arm = played.call(key, outcome_of);
    if (load.has_rewards && random.chance(arm != 0 ? load.new_rewards : 0.5))
      played.recorder->add_reward({played.calls}, 1);
  }
}

// The default steps and margins, with 100 calls a second and a look at the verdict every second.
ending play(const traffic& load, std::uint64_t seed) {
  rollout_options options;
  if (load.has_rewards) options.rewards = rollout_rewards{.wait = 1s};
  played_rollout played(options, seed);
  std::uint64_t units = 0;
  bool is_outage = false;
  for (std::uint64_t second = 0; played.current.latest.is_open() && units < 500'000; ++second) {
    if (second % 30 == 0) is_outage = load.has_outages && played.random.chance(0.03);
    while (played.calls < 100 * (second + 1)) play_unit(played, load, is_outage, ++units);
    played.judge(1s);
  }
  return {played.phase(), units, played.new_calls};
}

struct figures {
  std::size_t runs = 0;
  std::size_t rolled_back = 0;
  std::uint64_t units_to_pass = 0;  // for 95 % of the runs
  std::uint64_t median_new_calls = 0;
  std::uint64_t max_new_calls = 0;
};

figures measure(const traffic& load, std::uint64_t divisor = 1) {
  const std::uint64_t seed = number_in("TROUPE_SEED", 1);
  figures out{std::max<std::uint64_t>(20, number_in("TROUPE_ROLLOUTS", 0) / divisor)};
  std::vector<std::uint64_t> units;
  std::vector<std::uint64_t> new_calls;
  for (std::uint64_t run = 0; run < out.runs; ++run) {
    const ending end = play(load, seed << 32U | run);
    out.rolled_back += end.phase == rollout_phase::rolled_back ? 1 : 0;
    units.push_back(end.phase == rollout_phase::promoted ? end.units : UINT64_MAX);
    new_calls.push_back(end.new_calls);
  }
  std::ranges::sort(units);
  std::ranges::sort(new_calls);
  out = {out.runs, out.rolled_back, units[(out.runs * 95 + 99) / 100 - 1], new_calls[out.runs / 2],
         new_calls.back()};
  std::cout << "seed " << seed << ": " << out.rolled_back << " of " << out.runs
            << " rolled back; calls of the new version: median " << out.median_new_calls
            << ", at most " << out.max_new_calls;
  if (out.units_to_pass != UINT64_MAX)
    std::cout << "; 95 % promoted within " << out.units_to_pass << " calls or keys";
  std::cout << '\n';
  return out;
}

TEST(an_equal_version, is_rarely_rolled_back_in_spite_of_outages_and_sticky_keys) {
  const figures found = measure({.has_outages = true, .has_keys = true});
  EXPECT_LE(found.rolled_back, std::max<std::size_t>(1, found.runs / 50));
  EXPECT_LE(found.units_to_pass, 250'000U);
}

TEST(an_equal_version, passes_all_steps) { EXPECT_LE(measure({}, 5).units_to_pass, 60'000U); }

TEST(a_worse_version, that_fails_every_call_is_out_within_thirty) {
  const figures found = measure({.new_errors = 1}, 5);
  EXPECT_EQ(found.rolled_back, found.runs);
  EXPECT_LE(found.max_new_calls, 30U);
}

TEST(a_worse_version, with_one_error_in_a_hundred_is_rolled_back) {
  const figures found = measure({.new_errors = 0.01}, 5);
  EXPECT_EQ(found.rolled_back, found.runs);
}

TEST(a_worse_version, that_takes_half_as_long_again_is_rolled_back) {
  const figures found = measure({.new_slowness = 1.5}, 5);
  EXPECT_EQ(found.rolled_back, found.runs);
}

TEST(a_worse_version, with_a_fifth_less_rewards_is_rolled_back) {
  const figures found = measure({.has_rewards = true, .new_rewards = 0.4}, 5);
  EXPECT_EQ(found.rolled_back, found.runs);
}

}  // namespace
}  // namespace troupe::rollouts
