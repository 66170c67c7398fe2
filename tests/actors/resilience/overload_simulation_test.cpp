#include <troupe/resilience/admission.hpp>
#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/resilience/retry_budget.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <iostream>
#include <map>
#include <queue>
#include <vector>

#include "tests/actors/resilience/seeded_rng.hpp"

namespace troupe::resilience {
namespace {

using namespace std::chrono_literals;

constexpr time_point start = time_point{} + 1h;

/// Runs events in the order of their virtual time.
class event_loop {
 public:
  void schedule(time_point time, std::function<void()> event) {
    events_.emplace(std::pair{time, next_++}, std::move(event));
  }
  void run() {
    while (!events_.empty()) {
      auto first = events_.extract(events_.begin());
      now = first.key().first;
      first.mapped()();
    }
  }

  time_point now = start;

 private:
  std::map<std::pair<time_point, std::uint64_t>, std::function<void()>> events_;
  std::uint64_t next_ = 0;
};

duration exponential(test::seeded_rng& rng, duration mean) {
  const auto nanoseconds = -std::log(1 - rng.uniform()) * static_cast<double>(mean.count());
  return duration{static_cast<duration::rep>(nanoseconds)};
}

struct server_kind {
  const char* name;
  std::uint32_t workers;
  duration work;  // of one request on one worker
  duration budget;
  admission::options gate;

  [[nodiscard]] double capacity() const {
    return workers / (static_cast<double>(work.count()) / 1e9);
  }
};

struct second_counts {
  std::uint64_t in_time = 0;
  std::uint64_t after_deadline = 0;
};

struct run_result {
  std::vector<second_counts> seconds = std::vector<second_counts>(64);
  std::vector<duration> latencies;  // of admitted requests during overload
  std::uint64_t started_late = 0;
  std::uint64_t rejected = 0;

  [[nodiscard]] double goodput(std::size_t from, std::size_t to) const {
    double sum = 0;
    for (auto second = from; second < to; ++second)
      sum += static_cast<double>(seconds[second].in_time);
    return sum / static_cast<double>(to - from);
  }
  [[nodiscard]] duration p99() {
    if (latencies.empty()) return duration{0};
    std::ranges::sort(latencies);
    return latencies[latencies.size() * 99 / 100];
  }
};

/// Simulates a server with several workers and a queue behind `admission`, under a changing load.
class server_simulation {
 public:
  server_simulation(server_kind kind, std::uint64_t seed, std::function<double(double)> load)
      : kind_(std::move(kind)), load_(std::move(load)), rng_(seed), gate_(kind_.gate) {}

  run_result run(duration length) {
    end_ = start + length;
    loop_.schedule(start, [this] { arrive(); });
    loop_.schedule(start, [this] { tick(); });
    loop_.run();
    return std::move(result_);
  }

 private:
  struct request {
    time_point arrived;
    time_point deadline;
  };

  [[nodiscard]] double second() const {
    return static_cast<double>((loop_.now - start).count()) / 1e9;
  }

  void arrive() {
    if (loop_.now >= end_) return;
    const auto rate = load_(second()) * kind_.capacity();
    const auto gap = exponential(rng_, duration{static_cast<duration::rep>(1e9 / rate)});
    loop_.schedule(loop_.now + gap, [this] { arrive(); });
    const auto rank = static_cast<admission::priority>(rng_.below(3));
    const request offered{loop_.now, loop_.now + kind_.budget};
    const auto decision = gate_.offer(rank, offered.deadline, 2 * kind_.work, loop_.now);
    if (decision.ticket) open_[decision.ticket] = offered;
    apply(decision.todo);
  }

  void tick() {
    if (loop_.now >= end_) return;
    loop_.schedule(loop_.now + 5ms, [this] { tick(); });
    apply(gate_.tick(loop_.now));
  }

  void apply(const admission::orders& orders) {
    result_.rejected += orders.reject.size();
    for (const auto& rejection : orders.reject) open_.erase(rejection.ticket);
    for (const auto ticket : orders.start) {
      backlog_.push(ticket);
      if (open_[ticket].deadline < loop_.now) ++result_.started_late;
    }
    work();
  }

  void work() {
    while (busy_ < kind_.workers && !backlog_.empty()) {
      const auto ticket = backlog_.front();
      backlog_.pop();
      ++busy_;
      const auto work_time = kind_.work / 2 + rng_.up_to(kind_.work);
      loop_.schedule(loop_.now + work_time, [this, ticket] { done(ticket); });
    }
  }

  void done(admission::ticket_id ticket) {
    --busy_;
    const auto finished = open_[ticket];
    open_.erase(ticket);
    auto& counts = result_.seconds[static_cast<std::size_t>(second())];
    ++(loop_.now <= finished.deadline ? counts.in_time : counts.after_deadline);
    if (load_(second()) > 1.5) result_.latencies.push_back(loop_.now - finished.arrived);
    apply(gate_.finish(ticket, loop_.now));
  }

  server_kind kind_;
  std::function<double(double)> load_;
  test::seeded_rng rng_;
  admission gate_;
  event_loop loop_;
  time_point end_;
  std::map<admission::ticket_id, request> open_;
  std::queue<admission::ticket_id> backlog_;
  std::uint32_t busy_ = 0;
  run_result result_;
};

std::array<server_kind, 3> servers() {
  admission::options small_limits;
  small_limits.limit.initial = small_limits.limit.min = 2;
  small_limits.limit.max = 32;
  small_limits.limit.headroom = 1;
  return {
      server_kind{
          .name = "32 workers, 10 ms", .workers = 32, .work = 10ms, .budget = 100ms, .gate = {}},
      server_kind{.name = "2 workers, 5 ms",
                  .workers = 2,
                  .work = 5ms,
                  .budget = 100ms,
                  .gate = small_limits},
      server_kind{.name = "2 workers, 5 ms, default limits",
                  .workers = 2,
                  .work = 5ms,
                  .budget = 500ms,
                  .gate = {}}};
}

TEST(overload_simulation, ten_times_the_load_for_30_s_keeps_the_goodput_and_recovery_is_fast) {
  constexpr std::uint64_t seed = 20'240;
  for (const auto& kind : servers()) {
    SCOPED_TRACE(kind.name);
    double best = 0;
    for (const double load : {0.8, 0.9, 1.0, 1.2}) {
      auto steady = server_simulation(kind, seed, [load](double) { return load; }).run(15s);
      best = std::max(best, steady.goodput(5, 15));
    }
    // 10 s at 80 %, 30 s at 1000 %, 20 s at 80 %.
    const auto wave = [](double second) { return second >= 10 && second < 40 ? 10.0 : 0.8; };
    auto result = server_simulation(kind, seed, wave).run(60s);
    const auto before = result.goodput(2, 10);
    std::cout << kind.name << ", seed " << seed << ": best " << best << "/s, at 10 x "
              << result.goodput(10, 40) / best << " of it, worst second " <<
        [&] {
          double worst = best;
          for (std::size_t s = 11; s < 40; ++s) worst = std::min(worst, result.goodput(s, s + 1));
          return worst / best;
        }() << ", p99 of admitted "
              << static_cast<double>(result.p99().count()) / 1e6 << " ms, second after "
              << result.goodput(40, 41) / before << ", 5 s after "
              << result.goodput(45, 60) / before << "\n";
    EXPECT_GE(result.goodput(10, 40), 0.9 * best);
    EXPECT_LE(result.p99(), kind.budget);
    EXPECT_EQ(result.started_late, 0U);
    EXPECT_GE(result.goodput(45, 60), 0.95 * before);
    for (std::size_t second = 45; second < 60; ++second) {
      EXPECT_GE(result.goodput(second, second + 1), 0.85 * before) << "second " << second;
    }
  }
}

/// Returns how many attempts a dependency receives for each request if it fails all of them.
double amplification(std::uint64_t seed, double requests_per_second, duration length,
                     bool hedging) {
  test::seeded_rng rng(seed);
  event_loop loop;
  retry_budget budget({});
  constexpr retry_backoff backoff;
  std::uint64_t offered = 0;
  std::uint64_t attempts = 0;
  std::function<void(std::uint32_t, time_point)> attempt = [&](std::uint32_t attempts_made,
                                                               time_point deadline) {
    ++attempts;
    if (hedging && budget.try_take(retry_budget::extra::hedge, loop.now)) ++attempts;
    loop.schedule(loop.now + rng.up_to(20ms), [&, attempts_made, deadline] {
      const auto pause = backoff.pause(attempts_made, rng.uniform(), deadline - loop.now);
      if (!pause || !budget.try_take(retry_budget::extra::retry, loop.now)) return;
      loop.schedule(loop.now + *pause,
                    [&, attempts_made, deadline] { attempt(attempts_made + 1, deadline); });
    });
  };
  std::function<void()> arrive = [&] {
    if (loop.now >= start + length) return;
    ++offered;
    budget.first_attempt(loop.now);
    attempt(1, loop.now + 1s);
    const auto mean = duration{static_cast<duration::rep>(1e9 / requests_per_second)};
    loop.schedule(loop.now + exponential(rng, mean), arrive);
  };
  arrive();
  loop.run();
  return static_cast<double>(attempts) / static_cast<double>(offered);
}

TEST(overload_simulation, a_dependency_that_fails_every_call_receives_at_most_a_tenth_more_calls) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    for (const bool hedging : {false, true}) {
      const auto ratio = amplification(seed, 1'000, 60s, hedging);
      EXPECT_LE(ratio, 1.10) << "seed " << seed;
      EXPECT_GT(ratio, 1.09) << "seed " << seed << ": and the budget is used";
    }
  }
  std::cout << "1000/s: " << amplification(1, 1'000, 60s, false)
            << " x, 100/s: " << amplification(1, 100, 60s, false)
            << " x, 5/s: " << amplification(1, 5, 60s, false) << " x\n";
}

TEST(overload_simulation, below_the_reserve_it_receives_one_more_attempt_per_second) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    EXPECT_LE(amplification(seed, 5, 100s, true), 1.0 + 1.0 / 5 * 1.5) << "seed " << seed;
  }
}

}  // namespace
}  // namespace troupe::resilience
