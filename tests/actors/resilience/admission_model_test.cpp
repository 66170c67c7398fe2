// Admission with random options is compared with a model of the rules in admission.hpp and
// gradient_limit.hpp. Most times are whole milliseconds, so that they often meet a limit exactly.

#include <troupe/resilience/admission.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <list>
#include <map>
#include <numeric>
#include <utility>

#include "tests/actors/resilience/jumping_clock.hpp"

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;
using test::seeded_rng;

struct limit_model {
  gradient_limit::options rules;
  double limit = std::clamp(rules.initial, rules.min, rules.max);
  double short_term = 0;
  double long_term = 0;
  int windows = 0;
  time_point began = {};
  std::vector<double> durations = {};
  std::size_t peak = 0;

  void record(duration elapsed, std::size_t in_flight, time_point now) {
    if (durations.empty()) began = now;
    durations.push_back(static_cast<double>(std::max(elapsed, 1ns).count()));
    peak = std::max(peak, in_flight);
    if (durations.size() < rules.window_calls || now < began + rules.window) return;
    short_term = std::accumulate(durations.begin(), durations.end(), 0.0) /
                 static_cast<double>(durations.size());
    durations.clear();
    const double difference = short_term - long_term;
    long_term += ++windows <= 10 ? difference / windows : difference * 2 / (rules.long_windows + 1);
    if (long_term > 2 * short_term) long_term *= 0.95;
    if (2 * static_cast<double>(std::exchange(peak, 0)) < limit) return;
    const double gradient = std::clamp(rules.tolerance * long_term / short_term, 0.5, 1.0);
    limit = (1 - rules.smoothing) * limit + rules.smoothing * (gradient * limit + rules.headroom);
    limit = std::clamp(limit, rules.min, rules.max);
  }
  [[nodiscard]] std::size_t slots() const { return static_cast<std::size_t>(limit); }
};

struct request {
  int number = 0;
  int rank = 0;
  time_point deadline;
  duration cost{0};
  time_point since;
};

/// The reason and the time to retry, by the number of the request.
using rejections = std::map<int, std::pair<errc, duration>>;

class admission_model {
 public:
  explicit admission_model(const admission::options& rules) : limit{rules.limit}, rules_(rules) {}

  void advance_to(time_point now) {
    now_ = now;
    started.clear();
    rejected.clear();
  }

  void offer(const request& offered) {
    observe();
    last_cost_ = offered.cost;
    if (is_too_late(offered)) {
      rejected[offered.number] = {errc::deadline_exceeded, 0s};
      return;
    }
    drop_stale();
    const auto ahead = static_cast<std::size_t>(std::ranges::count_if(
        waiting, [&](const request& other) { return other.rank >= offered.rank; }));
    if (ahead == 0 && running.size() < limit.slots()) return start(offered);
    const auto wait = time_for(ahead + 1);
    if (wait > max_wait() || now_ + wait + offered.cost > offered.deadline) return shed(offered);
    if (waiting.size() == rules_.waiting) {
      if (ahead == waiting.size()) return shed(offered);
      shed(take(std::ranges::min_element(waiting, {}, [](const request& other) {
        return std::pair{other.rank, -other.number};
      })));
    }
    waiting.push_back(offered);
    watch_queue();
    fill_slots();
  }

  void finish(int number, bool measured) {
    const auto found = std::ranges::find(running, number, &request::number);
    if (found != running.end()) {
      if (measured) limit.record(now_ - found->since, running.size(), now_);
      running.erase(found);
    } else if (waiting.remove_if([&](const request& job) { return job.number == number; }) == 0) {
      return;
    }
    observe();
    fill_slots();
  }

  void tick() {
    observe();
    running.remove_if([&](const request& job) { return job.deadline <= now_ - rules_.lost_after; });
    for (const auto& job : waiting) {
      if (is_too_late(job)) expire(job);
    }
    waiting.remove_if([&](const request& job) { return is_too_late(job); });
    fill_slots();
  }

  [[nodiscard]] bool is_shedding() const { return now_ < shedding_until_; }

  limit_model limit;
  std::list<request> waiting;  // the oldest first
  std::list<request> running;
  std::vector<int> started;  // by the last call
  rejections rejected;

 private:
  [[nodiscard]] bool is_too_late(const request& job) const {
    return now_ + std::max(job.cost, 1ns) > job.deadline;
  }
  [[nodiscard]] duration max_wait() const { return overloaded_ ? rules_.target : rules_.interval; }
  [[nodiscard]] duration time_for(std::size_t jobs) const {
    const auto each =
        limit.windows > 0 ? static_cast<duration::rep>(limit.short_term) : last_cost_.count();
    return duration{each * static_cast<duration::rep>(jobs) /
                    static_cast<duration::rep>(limit.slots())};
  }

  request take(std::list<request>::iterator position) {
    const auto job = *position;
    waiting.erase(position);
    return job;
  }
  void start(request job) {
    job.since = now_;
    running.push_back(job);
    started.push_back(job.number);
  }
  void expire(const request& job) {
    shedding_until_ = now_ + rules_.interval;
    rejected[job.number] = {errc::deadline_exceeded, 0s};
  }
  void shed(const request& job) {
    shedding_until_ = now_ + rules_.interval;
    const auto backlog = waiting.size() + 1 + std::max(++shed_lately_, shed_earlier_);
    rejected[job.number] = {
        errc::overloaded,
        std::max(std::min(time_for(backlog), rules_.max_retry_after), rules_.target)};
  }

  void drop_stale() {
    for (int rank = 0; rank < 3; ++rank) {
      for (auto next = waiting.begin(); next != waiting.end();) {
        const auto job = next++;
        if (job->rank == rank && now_ - job->since > max_wait()) shed(take(job));
      }
    }
    watch_queue();
  }

  void fill_slots() {
    drop_stale();
    while (running.size() < limit.slots() && !waiting.empty()) {
      const auto job = take(std::ranges::max_element(waiting, {}, [&](const request& other) {
        return std::pair{other.rank, overloaded_ ? other.number : -other.number};
      }));
      is_too_late(job) ? expire(job) : start(job);
    }
    watch_queue();
  }

  void observe() {
    if (now_ >= interval_end_) {
      shed_earlier_ = now_ < interval_end_ + rules_.interval ? shed_lately_ : 0;
      shed_lately_ = 0;
      interval_end_ = now_ + rules_.interval;
    }
    watch_queue();
  }

  void watch_queue() {
    overloaded_ = overloaded_ && is_shedding();
    const auto wait = waiting.empty() ? 0ns : now_ - waiting.front().since;
    if (wait <= rules_.target) return long_waits_.clear();
    if (!long_waits_.empty() && now_ > long_waits_since_ + rules_.interval) {
      if (!overloaded_ && 4 * wait >= 3 * std::ranges::max(long_waits_)) {
        overloaded_ = true;
        shedding_until_ = now_ + rules_.interval;
      }
      long_waits_.clear();
    }
    if (long_waits_.empty()) long_waits_since_ = now_;
    long_waits_.push_back(wait);
  }

  admission::options rules_;
  time_point now_;
  bool overloaded_ = false;
  time_point shedding_until_;
  std::vector<duration> long_waits_;
  time_point long_waits_since_;
  time_point interval_end_;
  std::size_t shed_lately_ = 0;
  std::size_t shed_earlier_ = 0;
  duration last_cost_{0};
};

admission::options random_options(seeded_rng& rng) {
  const double min = rng.pick({1.0, 2.0, 2.5, 4.0});
  return {.limit = {.initial = rng.pick({0.0, 3.0, 6.0, 100.0}),
                    .min = min,
                    .max = min + rng.pick({0.0, 3.0, 12.5}),
                    .tolerance = rng.pick({1.0, 1.5, 2.0}),
                    .smoothing = rng.pick({0.2, 0.5, 1.0}),
                    .headroom = rng.pick({0.0, 1.0, 4.0}),
                    .window = rng.pick<duration>({0ms, 10ms, 100ms}),
                    .window_calls = rng.pick({1U, 3U, 10U, 1000U}),
                    .long_windows = rng.pick({5U, 600U})},
          .waiting = rng.pick({0U, 1U, 4U, 12U, 1024U}),
          .target = rng.pick<duration>({2ms, 8ms, 20ms, 50ms}),
          .interval = rng.pick<duration>({20ms, 40ms, 100ms}),
          .max_retry_after = rng.pick<duration>({5ms, 80ms, 10s}),
          .lost_after = rng.pick<duration>({0ms, 30ms, 10s})};
}

/// Makes the same random calls to admission and to its model.
class admission_history {
 public:
  explicit admission_history(std::uint64_t seed)
      : rng_(seed), rules_(random_options(rng_)), gate_(rules_), model_(rules_) {}

  void step() {
    if (rng_.one_in(150)) offer_chance_ = rng_.pick({0.2, 0.45, 0.6, 0.8});
    clock_.advance(1ms * static_cast<int>(rng_.below(rng_.one_in(80) ? 220 : 3)), rng_);
    model_.advance_to(clock_.now);
    const auto orders = rng_.uniform() < offer_chance_ ? offer()
                        : rng_.one_in(4)               ? tick()
                                                       : finish();
    std::vector<int> started;
    for (const auto ticket : orders.start) started.push_back(numbers_.at(ticket));
    rejections rejected;
    for (const auto& [ticket, reason, retry_after] : orders.reject)
      rejected[numbers_.at(ticket)] = {reason, retry_after};
    ASSERT_EQ(started, model_.started);
    ASSERT_EQ(rejected, model_.rejected);
    ASSERT_EQ(orders.reject.size(), rejected.size());
    ASSERT_EQ(gate_.running(), model_.running.size());
    ASSERT_EQ(gate_.waiting(), model_.waiting.size());
    ASSERT_EQ(gate_.limit(), model_.limit.slots());
    // A copy is asked, so that the question does not bring the time of the gate up to date.
    ASSERT_EQ(admission(gate_).is_shedding(clock_.reading), model_.is_shedding());
  }

 private:
  admission::orders offer() {
    const auto budget = rng_.one_in(3) ? 1ms * static_cast<int>(rng_.below(40)) - 2ms : 300ms;
    const request offered{.number = static_cast<int>(tickets_.size()),
                          .rank = rng_.pick({0, 1, 1, 2}),
                          .deadline = rng_.one_in(10) ? time_point::max() : clock_.now + budget,
                          .cost = rng_.pick<duration>({0ms, 1ms, 1ms, 4ms, 15ms}),
                          .since = clock_.now};
    const auto decision =
        gate_.offer(static_cast<admission::priority>(offered.rank),
                    clock_.reading_at(offered.deadline), offered.cost, clock_.reading);
    model_.offer(offered);
    tickets_.push_back(decision.ticket);
    numbers_[decision.ticket] = offered.number;
    return decision.todo;
  }

  admission::orders finish() {
    if (tickets_.empty()) return tick();
    auto number = static_cast<int>(rng_.below(tickets_.size()));
    const auto& jobs = rng_.one_in(8) ? model_.waiting : model_.running;
    if (!jobs.empty() && !rng_.one_in(20))
      number = std::next(jobs.begin(), static_cast<int>(rng_.below(jobs.size())))->number;
    const bool measured = !rng_.one_in(5);
    model_.finish(number, measured);
    return gate_.finish(tickets_[static_cast<std::size_t>(number)], clock_.reading, measured);
  }

  admission::orders tick() {
    model_.tick();
    return gate_.tick(clock_.reading);
  }

  seeded_rng rng_;
  admission::options rules_;
  admission gate_;
  admission_model model_;
  test::jumping_clock clock_;
  double offer_chance_ = 0.6;
  std::vector<admission::ticket_id> tickets_;  // by the number of the request
  std::map<admission::ticket_id, int> numbers_;
};

TEST(admission_model, predicts_each_start_rejection_and_limit_with_any_options) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    admission_history history(seed);
    for (int step = 0; step < 1'000; ++step)
      ASSERT_NO_FATAL_FAILURE(history.step()) << "seed " << seed << ", step " << step;
  }
}

}  // namespace
}  // namespace troupe::resilience
