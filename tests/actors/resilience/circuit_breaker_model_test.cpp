// A breaker with any combination of options is compared with a model of the rules in its header: not
// only its state, but each permit, change, time and rate that it reports.

#include <troupe/resilience/circuit_breaker.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <deque>
#include <map>
#include <utility>

#include "tests/actors/resilience/jumping_clock.hpp"

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;
using test::seeded_rng;
using state = circuit_breaker::state;
using cause = circuit_breaker::cause;
using outcome = circuit_breaker::outcome;

struct baseline_model {
  failure_baseline::options rules;
  std::vector<bool> batch = {};
  std::uint32_t batches = 0;
  double mean = 0;
  double variance = 0;

  void learn(bool is_bad) {
    batch.push_back(is_bad);
    if (batch.size() < rules.batch_calls) return;
    const double difference =
        static_cast<double>(std::count(batch.begin(), batch.end(), true)) / rules.batch_calls -
        mean;
    const double weight = batches++ == 0 ? 1 : rules.weight;
    mean += weight * difference;
    variance = (1 - weight) * (variance + weight * difference * difference);
    batch.clear();
  }
  [[nodiscard]] double threshold_or(double configured) const {
    if (batches == 0 || batches < rules.batches) return configured;
    return std::clamp(mean + rules.sigmas * std::sqrt(variance), rules.floor, rules.ceiling);
  }
};

class breaker_model {
 public:
  struct permit {
    std::uint64_t generation = 0;
    int probe = 0;
  };

  explicit breaker_model(const circuit_breaker::options& rules)
      : rules_(rules), failures_{rules.baseline}, slowness_{rules.baseline} {}

  void advance_to(time_point now) {
    now_ = now;
    changed.reset();
    if (current != state::closed || rules_.window.by != call_window::kind::time) return;
    const auto width = rules_.window.span / rules_.window.slices;
    std::erase_if(calls_, [&](const call& counted) {
      return counted.time - counted.time.time_since_epoch() % width + rules_.window.span <= now;
    });
  }

  std::optional<permit> acquire(time_point deadline) {
    if (current == state::open && now_ >= until && deadline > now_)
      enter(state::half_open, cause::open_time_over);
    tick();
    if (current == state::closed || current == state::forced_closed) return permit{generation, 0};
    if (current != state::half_open || deadline <= now_ ||
        probes.size() + calls_.size() == rules_.probes)
      return std::nullopt;
    probes[++last_probe_] = std::min(now_ + rules_.probe_time - 100ms, deadline) + 100ms;
    return permit{generation, last_probe_};
  }

  [[nodiscard]] duration retry_after(time_point deadline) const {
    if (current == state::forced_open) return rules_.open_time;
    if (current == state::open) return std::max(until - now_, 0ns);
    return deadline <= now_ ? 0ns : std::min(until - now_, rules_.open_time);
  }

  void record(permit granted, const call_sample& sample) {
    if (sample.outcome == outcome::ignored) probes.erase(granted.probe);
    tick();
    if (granted.generation != generation || sample.outcome == outcome::ignored ||
        current == state::forced_closed)
      return;
    if (current == state::half_open && probes.erase(granted.probe) == 0) return;
    const call counted{
        now_, sample.outcome != outcome::succeeded,
        sample.elapsed > rules_.slow_call && sample.elapsed > rules_.slow_factor * sample.expected};
    calls_.push_back(counted);
    if (current == state::half_open) return evaluate_probes();
    silent_calls_ = sample.outcome == outcome::silent ? silent_calls_ + 1 : 0;
    evaluate_window();
    if (changed || !rules_.adaptive) return;
    failures_.learn(counted.failed);
    slowness_.learn(counted.slow);
  }

  void tick() {
    if (current != state::half_open) return;
    if (now_ >= until) return enter(state::open, cause::half_open_timed_out);
    const auto lost =
        std::erase_if(probes, [&](const auto& probe) { return probe.second <= now_; });
    calls_.insert(calls_.end(), lost, {now_, true, true});
    probes_lost += lost;
    evaluate_probes();
  }

  void enter(state next, cause reason) {
    if (reason == cause::manual) calls_.clear();
    if (next != current) changed = {current, next, reason, rate(&call::failed), rate(&call::slow)};
    current = next;
    ++generation;
    until = now_ + (next == state::open ? rules_.open_time : rules_.half_open_time);
    calls_.clear();
    probes.clear();
    failures_.batch.clear();
    slowness_.batch.clear();
    silent_calls_ = 0;
  }

  [[nodiscard]] breaker_status status() const {
    const bool has_window = current == state::closed;
    return {.view = {},
            .calls = has_window ? calls_.size() : 0,
            .failure_rate = has_window ? rate(&call::failed) : 0,
            .slow_rate = has_window ? rate(&call::slow) : 0,
            .failure_threshold = failures_.threshold_or(rules_.failure_threshold),
            .slow_threshold = slowness_.threshold_or(rules_.slow_threshold)};
  }

  state current = state::closed;
  std::uint64_t generation = 1;
  time_point until;
  std::map<int, time_point> probes;  // with the time when each is lost
  std::uint64_t probes_lost = 0;
  std::optional<circuit_breaker::change> changed;  // by the last call

 private:
  struct call {
    time_point time;
    bool failed = false;
    bool slow = false;
  };

  [[nodiscard]] double rate(bool call::*flag) const {
    if (calls_.empty()) return 0;
    return static_cast<double>(std::ranges::count_if(calls_, flag)) /
           static_cast<double>(calls_.size());
  }
  [[nodiscard]] std::optional<cause> excess() const {
    if (rate(&call::failed) >= status().failure_threshold) return cause::failure_rate;
    if (rate(&call::slow) >= status().slow_threshold) return cause::slow_rate;
    return std::nullopt;
  }

  void evaluate_window() {
    const bool by_count = rules_.window.by == call_window::kind::count;
    if (by_count && calls_.size() > rules_.window.calls) calls_.pop_front();
    if (silent_calls_ > 0 && silent_calls_ == rules_.silent_calls)
      return enter(state::open, cause::unresponsive);
    const bool has_enough =
        calls_.size() >= rules_.minimum_calls || (by_count && calls_.size() == rules_.window.calls);
    const bool is_current = std::ranges::any_of(calls_, [this](const call& counted) {
      return (counted.failed || counted.slow) && now_ - counted.time < 10s;
    });
    if (has_enough && is_current && excess()) enter(state::open, *excess());
  }

  void evaluate_probes() {
    if (calls_.size() < rules_.probes) return;
    excess() ? enter(state::open, cause::probes_failed)
             : enter(state::closed, cause::probes_passed);
  }

  circuit_breaker::options rules_;
  baseline_model failures_;
  baseline_model slowness_;
  time_point now_;
  std::deque<call> calls_;  // the window, or the probes that have ended
  std::uint32_t silent_calls_ = 0;
  int last_probe_ = 0;
};

circuit_breaker::options random_options(seeded_rng& rng) {
  return {.window = {.by = rng.pick({call_window::kind::count, call_window::kind::time}),
                     .calls = rng.pick({1U, 4U, 10U, 30U, 300U}),
                     .span = rng.pick<duration>({300ms, 1500ms, 60s}),
                     .slices = rng.pick({1U, 3U, 10U})},
          .minimum_calls = rng.pick({1U, 5U, 10U, 20U}),
          .failure_threshold = rng.pick({0.1, 0.3, 0.5, 0.7, 1.0}),
          .slow_threshold = rng.pick({0.2, 0.6, 0.8, 1.0, 1.1}),
          .slow_call = rng.pick<duration>({0ms, 20ms, 50ms}),
          .slow_factor = rng.pick({0.5, 2.5, 8.0}),
          .silent_calls = rng.pick({0U, 1U, 2U, 4U}),
          .open_time = rng.pick<duration>({10ms, 100ms, 600ms}),
          .probes = rng.pick({1U, 2U, 5U, 10U}),
          .probe_time = rng.pick<duration>({50ms, 300ms, 10s}),
          .half_open_time = rng.pick<duration>({200ms, 1s, 30s}),
          .adaptive = rng.one_in(2),
          .baseline = {.sigmas = rng.pick({1.0, 3.0}),
                       .floor = rng.pick({0.1, 0.4}),
                       .ceiling = rng.pick({0.5, 0.9}),
                       .weight = rng.pick({0.1, 0.5}),
                       .batch_calls = rng.pick({1U, 4U, 10U}),
                       .batches = rng.pick({0U, 2U, 5U})}};
}

/// Makes the same random calls to a breaker and to its model.
class breaker_history {
 public:
  explicit breaker_history(std::uint64_t seed)
      : rng_(seed), rules_(random_options(rng_)), breaker_(rules_), model_(rules_) {}

  void step() {
    if (rng_.one_in(100)) failure_chance_ = rng_.pick({0.0, 0.05, 0.3, 0.9});
    if (rng_.one_in(100)) slow_chance_ = rng_.pick({0.0, 0.2, 1.0});
    clock_.advance(10ms * static_cast<int>(rng_.below(rng_.one_in(50) ? 200 : 3)), rng_);
    model_.advance_to(clock_.now);
    const bool is_forced =
        model_.current == state::forced_open || model_.current == state::forced_closed;
    const auto changed = rng_.one_in(is_forced ? 15 : 150)     ? apply_order()
                         : rng_.one_in(15)                     ? tick()
                         : rng_.below(permits_.size() + 2) < 2 ? acquire()
                                                               : record();
    EXPECT_EQ(changed, model_.changed);
    compare();
  }

 private:
  using change = std::optional<circuit_breaker::change>;

  change acquire() {
    const auto deadline =
        rng_.one_in(4) ? time_point::max()
                       : clock_.now + rng_.pick<duration>({-10ms, 0ms, 1ns, 50ms, 400ms, 400ms});
    const auto decision = breaker_.try_acquire(clock_.reading, clock_.reading_at(deadline));
    const auto expected = model_.acquire(deadline);
    EXPECT_EQ(decision.granted.has_value(), expected.has_value());
    EXPECT_EQ(decision.retry_after, expected ? 0ns : model_.retry_after(deadline));
    if (decision.granted && expected) {
      EXPECT_EQ(decision.granted->generation, expected->generation);
      EXPECT_EQ(static_cast<bool>(decision.granted->probe), expected->probe != 0);
      if (!rng_.one_in(20)) permits_.emplace_back(*decision.granted, *expected);
    }
    return decision.changed;
  }

  change record() {
    const auto position = permits_.begin() + static_cast<int>(rng_.below(permits_.size()));
    const auto [granted, modelled] = *position;
    if (!rng_.one_in(20)) permits_.erase(position);
    const call_sample sample{
        rng_.one_in(8)                     ? outcome::ignored
        : rng_.uniform() < failure_chance_ ? rng_.pick({outcome::failed, outcome::silent})
                                           : outcome::succeeded,
        rng_.uniform() < slow_chance_ ? rng_.pick<duration>({20ms, 50ms, 50ms + 1ns, 160ms, 5s})
                                      : 0ms,
        rng_.pick<duration>({0ms, 1ms, 20ms, 200ms})};
    model_.record(modelled, sample);
    return breaker_.record(granted, sample.outcome, sample.elapsed, clock_.reading,
                           sample.expected);
  }

  change tick() {
    model_.tick();
    return breaker_.tick(clock_.reading);
  }

  change apply_order() {
    const auto [order, next] = rng_.pick<std::pair<breaker_order, state>>(
        {{breaker_order::force_open, state::forced_open},
         {breaker_order::force_closed, state::forced_closed},
         {breaker_order::reset, state::closed}});
    model_.enter(next, cause::manual);
    return breaker_.apply(order, clock_.reading);
  }

  void compare() {
    // A copy is asked, so that the questions do not bring the window of the breaker up to date.
    auto copy = breaker_;
    auto& observed = rng_.one_in(10) ? breaker_ : copy;
    const auto status = observed.status(clock_.reading);
    const auto figures = [](const breaker_status& report) {
      return std::tuple{report.calls,          report.failure_rate,
                        report.slow_rate,      report.failure_threshold,
                        report.slow_threshold, report.connected};
    };
    EXPECT_EQ(figures(status), figures(model_.status()));
    auto due = model_.until;
    EXPECT_EQ(status.view, (breaker_view{model_.current, model_.generation,
                                         model_.current == state::open ? clock_.reading_at(due)
                                                                       : time_point{}}));
    for (const auto& [probe, lost] : model_.probes) due = std::min(due, lost);
    EXPECT_EQ(observed.next_due(), model_.current == state::half_open
                                       ? std::optional(clock_.reading_at(due))
                                       : std::nullopt);
    EXPECT_EQ(observed.probes_lost(), model_.probes_lost);
    for (const auto& [granted, modelled] : permits_)
      EXPECT_EQ(observed.expects(granted.probe.value), model_.probes.contains(modelled.probe));
  }

  seeded_rng rng_;
  circuit_breaker::options rules_;
  circuit_breaker breaker_;
  breaker_model model_;
  test::jumping_clock clock_;
  double failure_chance_ = 0.1;
  double slow_chance_ = 0.1;
  std::vector<std::pair<circuit_breaker::permit, breaker_model::permit>> permits_;
};

TEST(circuit_breaker_model, predicts_each_permit_change_and_status_with_any_options) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    breaker_history history(seed);
    for (int step = 0; step < 1'000; ++step) {
      history.step();
      ASSERT_FALSE(HasFailure()) << "seed " << seed << ", step " << step;
    }
  }
}

}  // namespace
}  // namespace troupe::resilience
