#pragma once

#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <cstdlib>
#include <optional>

#include "actors/modules/rollouts/judge.hpp"
#include "actors/modules/rollouts/step_recorder.hpp"

namespace troupe::rollouts {

using namespace std::chrono_literals;

inline std::uint64_t number_in(const char* variable, std::uint64_t otherwise) {
  const char* text = std::getenv(variable);
  return text != nullptr ? std::stoull(text) : otherwise;
}

/// A rollout of "2.0" on one node, with its judge.
struct played_rollout {
  explicit played_rollout(const rollout_options& options, std::uint64_t seed = 1,
                          const std::vector<std::string>& versions = {"2.0"})
      : random(seed) {
    const auto started = start(current, versions, options, {now, random()});
    EXPECT_TRUE(started) << started.error().text;
    judge();
  }

  /// `outcome_of(arm)` says how the call ends. Returns the arm.
  template <class Outcome>
  std::uint32_t call(std::string_view key, const Outcome& outcome_of) {
    const auto [arm, serial] = recorder->assign({key, {++calls}}, time_point(now));
    if (serial != 0) recorder->finish(serial, outcome_of(arm));
    new_calls += arm != 0 ? 1 : 0;
    return arm;
  }
  void succeed(int count) {
    for (int number = 0; number < count; ++number)
      call({}, [](std::uint32_t) { return step_recorder::outcome{false, 1ms}; });
  }

  change judge(store_time after = 0ms) {
    now += after;
    if (recorder) recorder->pass_time(time_point(now));
    const rollout& latest = current.latest;
    change happened = advance(current, {.is_anywhere = true},
                              recorder ? recorder->tally() : latest.empty_tally(), now, 1min);
    if (happened.action == "step")
      recorder = step_recorder(latest, random(), recorder ? recorder->slow() : duration{0});
    return happened;
  }
  [[nodiscard]] assessment verdict() { return assess(current.latest, "1.0", recorder->tally()); }
  [[nodiscard]] rollout_phase phase() const { return current.latest.phase; }

  rng random;
  plan current{"1.0"};
  store_time now = 1000s;
  std::optional<step_recorder> recorder;
  std::uint64_t calls = 0;
  std::uint64_t new_calls = 0;
};

inline step_recorder::outcome new_version_fails(std::uint32_t arm) { return {arm != 0, 1ms}; }

}  // namespace troupe::rollouts
