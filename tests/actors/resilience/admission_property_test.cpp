#include <troupe/resilience/admission.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>

#include "tests/actors/resilience/seeded_rng.hpp"

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;

constexpr time_point start = time_point{} + 1h;

/// Checks the guarantees of `admission` from outside, for any sequence of events.
class checked_admission {
 public:
  checked_admission(admission::options settings, test::seeded_rng& rng)
      : settings_(settings), gate_(settings), rng_(rng) {}

  void step() {
    now_ += rng_.one_in(50) ? rng_.up_to(300ms) : rng_.up_to(3ms);
    if (rng_.one_in(2)) return offer();
    if (!open_.empty() && !rng_.one_in(5)) return finish();
    apply(gate_.tick(now_));
  }

  std::string violations;

 private:
  struct request {
    time_point deadline;
    duration cost{0};
    time_point since;
    admission::priority rank;
    bool running = false;
  };

  void offer() {
    const request offered{.deadline = now_ + rng_.up_to(200ms),
                          .cost = rng_.up_to(40ms),
                          .since = now_,
                          .rank = static_cast<admission::priority>(rng_.below(3))};
    const auto decision = gate_.offer(offered.rank, offered.deadline, offered.cost, now_);
    const auto rejections = std::ranges::count(decision.todo.reject, admission::ticket_id{},
                                               &admission::rejection::ticket);
    if (rejections != (decision.ticket ? 0 : 1)) violations += "not exactly one answer; ";
    if (decision.ticket && !open_.emplace(decision.ticket, offered).second)
      violations += "a ticket twice; ";
    apply(decision.todo);
  }

  void finish() {
    auto chosen = open_.begin();
    std::advance(chosen, static_cast<std::ptrdiff_t>(rng_.below(open_.size())));
    const auto ticket = chosen->first;
    open_.erase(chosen);
    apply(gate_.finish(ticket, now_, rng_.one_in(2)));
  }

  void apply(const admission::orders& orders) {
    for (const auto& rejection : orders.reject) {
      if (rejection.ticket && open_.erase(rejection.ticket) == 0) violations += "refused nobody; ";
      if (rejection.reason == errc::overloaded && rejection.retry_after < settings_.target)
        violations += "too soon; ";
      if (rejection.retry_after > settings_.max_retry_after) violations += "too late; ";
    }
    for (const auto ticket : orders.start) {
      const auto found = open_.find(ticket);
      if (found == open_.end()) {
        violations += "started nobody; ";
        continue;
      }
      auto& started = found->second;
      if (started.running) violations += "started twice; ";
      if (now_ + started.cost > started.deadline) violations += "started in vain; ";
      if (now_ - started.since > settings_.interval)
        violations += "started after too long a wait; ";
      started.running = true;
      for (const auto& [other, waiting] : open_) {
        if (!waiting.running && waiting.rank > started.rank) {
          if (std::ranges::count(orders.start, other) == 0)
            violations += "the lower priority first; ";
        }
      }
    }
    std::erase_if(open_, [&](const auto& entry) {  // forgotten
      return entry.second.running && entry.second.deadline + settings_.lost_after <= now_;
    });
    const auto running =
        std::ranges::count_if(open_, [](const auto& entry) { return entry.second.running; });
    if (gate_.running() < static_cast<std::uint32_t>(running)) violations += "lost one that runs; ";
    if (gate_.waiting() != open_.size() - static_cast<std::size_t>(running))
      violations += "lost one that waits; ";
    if (gate_.waiting() > settings_.waiting) violations += "too many wait; ";
    if (static_cast<double>(gate_.running()) > settings_.limit.max) violations += "too many run; ";
  }

  admission::options settings_;
  admission gate_;
  test::seeded_rng& rng_;
  time_point now_ = start;
  std::map<admission::ticket_id, request> open_;
};

TEST(admission_property, no_sequence_of_events_breaks_a_guarantee) {
  const unsigned first_seed = std::random_device{}();
  for (unsigned seed = first_seed; seed != first_seed + 200; ++seed) {
    test::seeded_rng rng(seed);
    admission::options settings;
    settings.limit.min = settings.limit.initial = static_cast<double>(1 + rng.below(5));
    settings.limit.max = settings.limit.min + static_cast<double>(rng.below(5));
    settings.waiting = static_cast<std::uint32_t>(rng.below(20));
    settings.lost_after = 500ms;
    checked_admission gate(settings, rng);
    for (int step = 0; step < 2'000 && gate.violations.empty(); ++step) gate.step();
    ASSERT_EQ(gate.violations, "") << "seed " << seed;
  }
}

}  // namespace
}  // namespace troupe::resilience
