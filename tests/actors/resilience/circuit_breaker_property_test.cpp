#include <troupe/resilience/circuit_breaker.hpp>

#include <gtest/gtest.h>

#include <deque>
#include <iostream>
#include <map>
#include <vector>

#include "tests/actors/resilience/seeded_rng.hpp"

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;
using state = circuit_breaker::state;
using outcome = circuit_breaker::outcome;
using permit = circuit_breaker::permit;

constexpr time_point start = time_point{} + 1h;
constexpr std::uint64_t first_seed = 1;
constexpr std::uint64_t runs = 1'000;

struct recorded_call {
  bool failed = false;
  bool slow = false;
};

/// A reference model of the breaker, written as simply as possible: it keeps every call.
class reference_breaker {
 public:
  explicit reference_breaker(const circuit_breaker::options& settings) : rules(settings) {}

  /// Returns the number of the permit, or 0 if there is none.
  int acquire(time_point now, time_point deadline) {
    advance_to(now);
    if (current_state == state::open && now >= state_end && deadline > now)
      enter_state(state::half_open, now);
    if (current_state == state::open || current_state == state::forced_open) return 0;
    const bool probing = current_state == state::half_open;
    if (probing && (deadline <= now || open_probes.size() + results.size() >= rules.probes))
      return 0;
    permit_generations[++last_permit] = generation;
    if (probing) open_probes[last_permit] = std::min(now + rules.probe_time, deadline + 100ms);
    return last_permit;
  }

  void record(int number, outcome result, duration elapsed, time_point now) {
    const auto generation_before = generation;
    if (result == outcome::ignored) open_probes.erase(number);
    advance_to(now);
    if (generation != generation_before || permit_generations[number] != generation) return;
    if (current_state == state::half_open && open_probes.erase(number) == 0) return;
    if (result == outcome::ignored || current_state == state::forced_closed) return;
    results.push_back({result == outcome::failed, elapsed > rules.slow_call});
    evaluate(now);
  }

  void advance_to(time_point now) {
    if (current_state != state::half_open) return;
    if (now >= state_end) return enter_state(state::open, now);
    const auto answered = results.size();
    for (auto probe = open_probes.begin(); probe != open_probes.end();) {
      const bool expired = probe->second <= now;
      if (expired) results.push_back({true, true});
      probe = expired ? open_probes.erase(probe) : std::next(probe);
    }
    if (results.size() != answered) evaluate(now);
  }

  void enter_state(state next_state, time_point now) {
    current_state = next_state;
    ++generation;
    results.clear();
    open_probes.clear();
    state_end = now + (next_state == state::open ? rules.open_time : rules.half_open_time);
  }

  circuit_breaker::options rules;
  state current_state = state::closed;
  std::deque<recorded_call> results;
  std::map<int, time_point> open_probes;

 private:
  void evaluate(time_point now) {
    const bool probing = current_state == state::half_open;
    if (results.back().failed || results.back().slow) last_bad_call = now;
    if (!probing && results.size() > rules.window.calls) results.pop_front();
    if (results.size() < (probing ? rules.probes : rules.minimum_calls)) return;
    if (!probing && now - last_bad_call >= 10s) return;
    double failed = 0;
    double slow = 0;
    for (const auto& call : results) {
      failed += call.failed ? 1 : 0;
      slow += call.slow ? 1 : 0;
    }
    const auto total = static_cast<double>(results.size());
    if (failed / total >= rules.failure_threshold || slow / total >= rules.slow_threshold) {
      enter_state(state::open, now);
    } else if (probing) {
      enter_state(state::closed, now);
    }
  }

  int generation = 1;
  int last_permit = 0;
  std::map<int, int> permit_generations;
  time_point state_end;
  time_point last_bad_call;
};

circuit_breaker::options random_rules(test::seeded_rng& rng) {
  circuit_breaker::options out;
  out.window.calls = static_cast<std::uint32_t>(5 + rng.below(20));
  out.minimum_calls = static_cast<std::uint32_t>(1 + rng.below(5));
  out.failure_threshold = 0.1 * static_cast<double>(1 + rng.below(10));
  out.slow_threshold = 0.1 * static_cast<double>(1 + rng.below(12));
  out.slow_call = 100ms;
  out.open_time = 1s;
  out.probes = static_cast<std::uint32_t>(1 + rng.below(8));
  out.probe_time = 500ms;
  out.half_open_time = 2s;
  return out;
}

outcome random_outcome(test::seeded_rng& rng) {
  if (rng.one_in(6)) return outcome::ignored;
  return rng.one_in(3) ? outcome::failed : outcome::succeeded;
}

TEST(circuit_breaker_property, decides_like_the_reference_model) {
  std::cout << "seeds " << first_seed << " to " << first_seed + runs - 1 << "\n";
  for (auto seed = first_seed; seed < first_seed + runs; ++seed) {
    SCOPED_TRACE(seed);
    test::seeded_rng rng(seed);
    const auto rules = random_rules(rng);
    circuit_breaker breaker(rules);
    reference_breaker model(rules);
    std::vector<std::pair<permit, int>> held_permits;
    auto now = start;
    for (int step = 0; step < 500; ++step) {
      now += rng.one_in(20) ? rng.up_to(2s) : rng.up_to(30ms);
      if (held_permits.empty() || rng.one_in(2)) {
        const auto deadline = now + rng.up_to(600ms) - 50ms;
        const auto decision = breaker.try_acquire(now, deadline);
        const auto number = model.acquire(now, deadline);
        ASSERT_EQ(decision.granted.has_value(), number != 0) << "step " << step;
        if (decision.granted) held_permits.emplace_back(*decision.granted, number);
      } else if (!rng.one_in(50)) {
        const auto index = static_cast<std::ptrdiff_t>(rng.below(held_permits.size()));
        const auto [granted, number] = held_permits[static_cast<std::size_t>(index)];
        const auto result = random_outcome(rng);
        const auto elapsed = rng.up_to(150ms);
        (void)breaker.record(granted, result, elapsed, now);
        model.record(number, result, elapsed, now);
        if (!rng.one_in(10)) held_permits.erase(held_permits.begin() + index);
      } else if (rng.one_in(2)) {
        (void)breaker.tick(now);
        model.advance_to(now);
      } else if (rng.one_in(2)) {
        (void)breaker.force_open(now);
        model.enter_state(state::forced_open, now);
      } else {
        (void)breaker.force_closed(now);
        model.enter_state(state::forced_closed, now);
      }
      const bool forced =
          model.current_state == state::forced_open || model.current_state == state::forced_closed;
      if (forced && rng.one_in(10)) {
        (void)breaker.reset(now);
        model.enter_state(state::closed, now);
      }
      ASSERT_EQ(breaker.current_state(), model.current_state) << "step " << step;
    }
  }
}

/// Simulates one half-open period with callers that arrive, answer, die or never answer at random.
/// Returns a description of the first error, or an empty string.
std::string play_half_open(std::uint64_t seed) {
  test::seeded_rng rng(seed);
  auto rules = random_rules(rng);
  rules.half_open_time = 1h;
  circuit_breaker breaker(rules);
  auto now = start;
  while (breaker.current_state() == state::closed) {
    const auto decision = breaker.try_acquire(now);
    (void)breaker.record(*decision.granted, outcome::failed, 1s, now);
  }
  now += rules.open_time;
  std::map<std::uint64_t, std::pair<permit, time_point>>
      open_probes;  // with the time when each is lost
  std::uint64_t answered = 0;
  const auto expire_probes = [&] {
    answered +=
        std::erase_if(open_probes, [&](const auto& one) { return one.second.second <= now; });
  };
  for (int step = 0; step < 100'000; ++step) {
    now += rng.up_to(60ms);
    expire_probes();
    const bool finished = answered == rules.probes;
    if (rng.one_in(2)) {
      const auto decision = breaker.try_acquire(now);
      if (finished)
        return breaker.current_state() == state::half_open ? "no verdict after the last" : "";
      if (breaker.current_state() != state::half_open) return "a verdict too early";
      const bool has_free_probe = open_probes.size() + answered < rules.probes;
      if (decision.granted.has_value() != has_free_probe)
        return has_free_probe ? "refused too early" : "one too many";
      if (has_free_probe)
        open_probes[decision.granted->probe.value] = {*decision.granted, now + rules.probe_time};
    } else if (!open_probes.empty() && !finished) {
      auto probe = open_probes.begin();
      std::advance(probe, static_cast<std::ptrdiff_t>(rng.below(open_probes.size())));
      const auto result = random_outcome(rng);
      const auto changed = breaker.record(probe->second.first, result, rng.up_to(150ms), now);
      answered += result == outcome::ignored ? 0U : 1U;
      open_probes.erase(probe);
      if (changed.has_value() != (answered == rules.probes)) return "a verdict at the wrong time";
      if (changed) return "";
    }
  }
  return "never a verdict";
}

TEST(circuit_breaker_property, half_open_admits_exactly_its_probes_in_every_random_schedule) {
  std::cout << "seeds " << first_seed << " to " << first_seed + runs - 1 << "\n";
  std::uint64_t exact = 0;
  for (auto seed = first_seed; seed < first_seed + runs; ++seed) {
    const auto problem = play_half_open(seed);
    EXPECT_EQ(problem, "") << "seed " << seed;
    exact += problem.empty() ? 1U : 0U;
  }
  EXPECT_EQ(exact, runs);
}

}  // namespace
}  // namespace troupe::resilience
