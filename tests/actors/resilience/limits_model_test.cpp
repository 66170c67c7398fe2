// The smaller limits, each with random options and a clock that jumps, are compared with models that
// keep every event.

#include <troupe/resilience/bulkhead.hpp>
#include <troupe/resilience/overload_gate.hpp>
#include <troupe/resilience/rate_limiter.hpp>
#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/resilience/retry_budget.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "tests/actors/resilience/jumping_clock.hpp"

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;

class limits_model : public testing::Test {
 protected:
  template <class History>
  void play(History history) {
    for (std::uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
      SCOPED_TRACE(seed);
      rng = test::seeded_rng(seed);
      clock = {};
      history();
    }
  }
  /// Advances by a few whole units, so that limits are often met exactly, and now and then by many.
  void advance(duration unit) {
    const auto units = static_cast<int>(rng.below(rng.one_in(60) ? 400 : 4));
    clock.advance(unit * units, rng);
  }

  static constexpr int steps = 500;
  test::seeded_rng rng{0};
  test::jumping_clock clock;
};

/// A token is worth one period, so each nanosecond adds `tokens` to the credit.
struct bucket_model {
  token_rate rate;
  time_point time;
  std::int64_t credit = price(rate.burst);

  [[nodiscard]] std::int64_t price(std::uint64_t cost) const {
    return static_cast<std::int64_t>(cost) * rate.period.count();
  }
  duration wait(std::uint64_t cost, time_point now) {
    const auto tokens = static_cast<std::int64_t>(rate.tokens);
    credit = std::min(credit + (now - time).count() * tokens, price(rate.burst));
    time = now;
    if (cost > rate.burst) return duration::max();
    return duration{std::max<std::int64_t>(price(cost) - credit + tokens - 1, 0) / tokens};
  }
};

TEST_F(limits_model, predicts_each_verdict_and_wait_of_a_rate_limiter) {
  play([&] {
    using verdict = rate_limiter::verdict;
    const auto random_rate = [&] {
      return token_rate{rng.pick({1U, 3U, 20U, 100U, 70'001U}),
                        rng.pick<duration>({70ms, 1s, 1min}), rng.pick({1U, 2U, 7U, 30U})};
    };
    const rate_limiter::options rules{random_rate(), random_rate(), rng.pick({1U, 2U, 4U, 100U})};
    rate_limiter limiter(rules);
    bucket_model total{rules.total, clock.now};
    std::vector<std::pair<client_id, bucket_model>> clients;  // the latest one last
    for (int step = 0; step < steps; ++step) {
      advance(5ms);
      // Some ids differ only in their upper half.
      std::pair client{client_id{rng.below(3) + (rng.below(2) << 32U)},
                       bucket_model{rules.per_client, clock.now}};
      const auto known = std::ranges::find(clients, client.first, &decltype(client)::first);
      if (known != clients.end()) {
        client = *known;
        clients.erase(known);
      }
      const auto cost = rng.pick({0U, 1U, 1U, 1U, 2U, 7U, 8U});
      const auto own_wait = client.second.wait(cost, clock.now);
      const auto wait = std::max(own_wait, total.wait(cost, clock.now));
      const auto outcome = wait == 0ns               ? verdict::allowed
                           : wait == duration::max() ? verdict::never
                           : own_wait > 0ns          ? verdict::client_limit
                                                     : verdict::total_limit;
      ASSERT_EQ(limiter.take(client.first, cost, clock.reading),
                (rate_limiter::decision{outcome, wait}));
      if (wait == 0ns) {
        client.second.credit -= client.second.price(cost);
        total.credit -= total.price(cost);
      }
      clients.push_back(client);
      if (clients.size() > rules.max_clients) clients.erase(clients.begin());
      ASSERT_EQ(limiter.clients(), clients.size());
    }
  });
}

TEST_F(limits_model, predicts_when_an_overload_begins_and_ends) {
  play([&] {
    const overload_gate::options rules{.fall_ratio = rng.pick({0.1, 0.25, 0.5}),
                                       .rise_ratio = rng.pick({0.0, 0.01, 0.1}),
                                       .fall_after = rng.pick<duration>({250ms, 2s, 16s}),
                                       .rise_after = rng.pick<duration>({750ms, 5s, 16s}),
                                       .min_requests = rng.pick({1U, 20U, 100U})};
    overload_gate gate(rules);
    std::map<time_point, std::pair<double, double>> quarters;  // all requests, and rejected ones
    std::optional<time_point> overloaded_since;
    std::uint64_t max_served = 5;
    std::uint64_t max_rejected = 1;
    for (int step = 0; step < steps; ++step) {
      advance(50ms);
      if (rng.one_in(40)) max_served = rng.pick({0U, 2U, 10U, 100'000U});
      if (rng.one_in(40)) max_rejected = rng.pick({0U, 0U, 1U, 5U, 70'000U});
      const auto quarter = clock.now - clock.now.time_since_epoch() % 250ms;
      if (rng.one_in(2)) {
        const auto served = rng.below(max_served + 1);
        const auto rejected = rng.below(max_rejected + 1);
        gate.record(served, rejected, clock.reading);
        quarters[quarter].first += static_cast<double>(served + rejected);
        quarters[quarter].second += static_cast<double>(rejected);
        continue;
      }
      double all = 0;
      double rejected = 0;
      const auto period = overloaded_since ? rules.rise_after : rules.fall_after;
      for (auto next = quarters.upper_bound(quarter - period); next != quarters.end(); ++next) {
        all += next->second.first;
        rejected += next->second.second;
      }
      const double ratio = rejected / std::max(all, 1.0);
      if (!overloaded_since) {
        if (all >= static_cast<double>(rules.min_requests) && ratio >= rules.fall_ratio)
          overloaded_since = clock.now;
      } else if (clock.now >= *overloaded_since + period && ratio <= rules.rise_ratio) {
        overloaded_since.reset();
      }
      ASSERT_EQ(gate.overloaded(clock.reading), overloaded_since.has_value()) << "step " << step;
    }
  });
}

TEST_F(limits_model, predicts_each_attempt_that_a_retry_budget_allows) {
  play([&] {
    const std::uint64_t per_mille = rng.pick({0U, 15U, 100U, 290U, 1000U});
    const std::uint64_t hedges_per_mille = rng.pick({0U, 50U, 125U, 570U});
    const auto reserve = rng.pick({0U, 1U, 10U});
    retry_budget budget({static_cast<double>(per_mille) / 1000,
                         static_cast<double>(hedges_per_mille) / 1000, reserve});
    std::map<time_point, retry_budget::attempt_counts> seconds;
    const auto unit = rng.pick<duration>({5ms, 50ms, 250ms});
    for (int step = 0; step < steps; ++step) {
      advance(unit);
      const auto second = std::chrono::floor<std::chrono::seconds>(clock.now);
      retry_budget::attempt_counts sum;
      for (auto next = seconds.upper_bound(second - 10s); next != seconds.end(); ++next) {
        const auto& [first_attempts, retries, hedges] = next->second;
        sum = {sum.first_attempts + first_attempts, sum.retries + retries, sum.hedges + hedges};
      }
      const auto used = sum.retries + sum.hedges;
      const auto allowance = sum.first_attempts * per_mille / 1000;
      if (rng.one_in(10)) {
        ASSERT_EQ(budget.read(clock.reading), sum);
      } else if (rng.one_in(8)) {
        const bool is_allowed = used < std::max<std::uint64_t>(allowance, reserve);
        ASSERT_EQ(budget.try_take(retry_budget::extra::retry, clock.reading), is_allowed);
        seconds[second].retries += is_allowed ? 1U : 0U;
      } else if (rng.one_in(5)) {
        const bool is_allowed =
            used < allowance && sum.hedges < sum.first_attempts * hedges_per_mille / 1000;
        ASSERT_EQ(budget.try_take(retry_budget::extra::hedge, clock.reading), is_allowed);
        seconds[second].hedges += is_allowed ? 1U : 0U;
      } else {
        budget.first_attempt(clock.reading);
        ++seconds[second].first_attempts;
      }
    }
  });
}

struct bulkhead_model {
  using call = std::pair<bulkhead::permit, time_point>;  // with its deadline

  bulkhead::options rules;
  std::vector<call> inside = {};
  std::vector<call> queue = {};

  bulkhead::orders leave(bulkhead::permit granted, time_point now) {
    const auto matches = [&](const call& other) { return other.first == granted; };
    if (std::erase_if(inside, matches) + std::erase_if(queue, matches) == 0) return {};
    return fill(now, {});
  }
  bulkhead::orders tick(time_point now) {
    std::erase_if(inside,
                  [&](const call& other) { return other.second <= now - rules.lost_after; });
    bulkhead::orders orders;
    for (const auto& [granted, deadline] : queue) {
      if (deadline <= now) orders.reject.push_back(granted);
    }
    std::erase_if(queue, [&](const call& other) { return other.second <= now; });
    return fill(now, orders);
  }
  bulkhead::orders fill(time_point now, bulkhead::orders orders) {
    for (; inside.size() < rules.concurrent && !queue.empty(); queue.erase(queue.begin())) {
      const bool is_in_time = queue.front().second > now;
      (is_in_time ? orders.enter : orders.reject).push_back(queue.front().first);
      if (is_in_time) inside.push_back(queue.front());
    }
    return orders;
  }
};

TEST_F(limits_model, predicts_who_enters_a_bulkhead) {
  play([&] {
    using verdict = bulkhead::verdict;
    bulkhead_model model{{rng.pick({1U, 2U, 5U, 20U}), rng.pick({0U, 1U, 3U, 70U}),
                          rng.pick<duration>({0ms, 20ms, 10s})}};
    bulkhead gate(model.rules);
    std::vector<bulkhead::permit> permits{bulkhead::permit{}};
    for (int step = 0; step < steps; ++step) {
      advance(1ms);
      if (rng.one_in(2)) {
        const auto deadline =
            rng.one_in(8) ? time_point::max()
                          : clock.now + rng.pick<duration>({-1ms, 0ms, 1ns, 5ms, 20ms, 200ms});
        const auto [outcome, granted] = gate.enter(clock.reading_at(deadline), clock.reading);
        ASSERT_EQ(outcome, deadline <= clock.now                          ? verdict::expired
                           : model.inside.size() < model.rules.concurrent ? verdict::inside
                           : model.queue.size() < model.rules.waiting     ? verdict::waiting
                                                                          : verdict::full);
        ASSERT_EQ(static_cast<bool>(granted),
                  outcome == verdict::inside || outcome == verdict::waiting);
        if (!granted) continue;
        (outcome == verdict::inside ? model.inside : model.queue).emplace_back(granted, deadline);
        permits.push_back(granted);
      } else if (rng.one_in(4)) {
        ASSERT_EQ(gate.tick(clock.reading), model.tick(clock.now));
      } else {
        const auto& calls = rng.one_in(4) ? model.queue : model.inside;
        const auto granted = calls.empty() || rng.one_in(8) ? permits[rng.below(permits.size())]
                                                            : calls[rng.below(calls.size())].first;
        ASSERT_EQ(gate.leave(granted, clock.reading), model.leave(granted, clock.now));
      }
      ASSERT_EQ(gate.inside(), model.inside.size());
      ASSERT_EQ(gate.waiting(), model.queue.size());
    }
  });
}

TEST_F(limits_model, predicts_each_pause_before_a_retry) {
  play([&] {
    const retry_backoff backoff{rng.pick<duration>({0ns, 8ns, 1500us, 20ms, 5s}),
                                rng.pick<duration>({0ns, 1ms, 2s, 24h}),
                                rng.pick({0U, 1U, 3U, 40U, 300U})};
    auto full = std::min(backoff.base, backoff.max);
    for (std::uint32_t failed = 1; failed < 310; ++failed, full = std::min(2 * full, backoff.max)) {
      ASSERT_EQ(exponential_backoff(backoff.base, backoff.max, failed), full);
      const int eighths = rng.pick({0, 1, 4, 7, 8});
      const auto retry_after = rng.pick<duration>({0ns, 0ns, 1ns, 3ms, 1min});
      const auto pause = retry_after + (retry_after > 0ns ? backoff.base : full) * eighths / 8;
      for (const auto remaining : {-1ns, 0ns, pause, pause + 1ns, duration::max()}) {
        const bool is_retried = failed < backoff.attempts && pause < remaining;
        ASSERT_EQ(backoff.pause(failed, eighths / 8.0, remaining, retry_after),
                  is_retried ? std::optional(pause) : std::nullopt);
      }
    }
  });
}

}  // namespace
}  // namespace troupe::resilience
