#pragma once

#include <troupe/module/actor_base.hpp>

#include <atomic>
#include <chrono>
#include <future>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <stdexcept>
#include <utility>
#include <vector>

#include "messages/discovery/stage.hpp"

// Workers that throw and clients that count their answers, for tests on the real scheduler.

namespace troupe::test {

/// Shared by all workers of one test: which requests crash them, and how often that happened.
struct crash_scenario {
  explicit crash_scenario(std::size_t requests) : kills(requests + 1) {}

  [[nodiscard]] std::set<std::uint64_t> killed_at_least(std::uint32_t times) const {
    std::set<std::uint64_t> out;
    for (std::uint64_t id = 0; id < kills.size(); ++id) {
      if (kills[id] >= times) out.insert(id);
    }
    return out;
  }

  double crash_ratio = 0;             // fraction of the executions that throw at random
  std::set<std::uint64_t> poisonous;  // requests that throw each time
  std::atomic<std::uint64_t> crashes{0};
  std::vector<std::atomic<std::uint32_t>> kills;  // by request id
};

/// The heir of a worker: when it last crashed, and how long it took each time until it served
/// again.
struct worker_history {
  std::mt19937_64 random;
  bool seeded = false;
  std::optional<time_point> died;
  std::vector<duration> until_serving;
};

struct unreliable_worker_state {
  using handle = stage_actor;
  static constexpr const char* name = "unreliable_worker";

  unreliable_worker_state(handle::pointer, std::shared_ptr<crash_scenario> shared_scenario,
                          std::shared_ptr<worker_history> worker_heir, std::uint64_t seed)
      : scenario(std::move(shared_scenario)), history(std::move(worker_heir)) {
    if (!std::exchange(history->seeded, true)) history->random.seed(seed);
  }

  handle::behavior_type make_behavior() {
    return {[this](const stage_job& job) -> caf::result<stage_response> {
      if (history->died) {
        history->until_serving.push_back(std::chrono::steady_clock::now() - *history->died);
        history->died.reset();
      }
      const bool unlucky =
          std::generate_canonical<double, 53>(history->random) < scenario->crash_ratio;
      if (unlucky || scenario->poisonous.contains(job.id.value)) {
        scenario->crashes.fetch_add(1);
        scenario->kills[job.id.value].fetch_add(1);
        history->died = std::chrono::steady_clock::now();
        throw std::runtime_error("thrown at random");
      }
      return stage_response{};
    }};
  }

  std::shared_ptr<crash_scenario> scenario;
  std::shared_ptr<worker_history> history;
};

/// The answers that one client got.
struct client_report {
  std::map<errc, std::uint64_t> by_code;
  std::set<std::uint64_t> poisoned;
  std::uint64_t answered_twice = 0;

  void add(const client_report& other) {
    for (const auto& [code, count] : other.by_code) by_code[code] += count;
    poisoned.insert(other.poisoned.begin(), other.poisoned.end());
    answered_twice += other.answered_twice;
  }
};

/// Sends `job_count` jobs with ids from `first` on, eight at a time, and then delivers its
/// `client_report`.
class client_state {
 public:
  using handle = caf::typed_actor<caf::reacts_to<tick_atom>>;
  static constexpr const char* name = "client";

  client_state(handle::pointer self, stage_actor stage, std::uint64_t first, std::size_t job_count,
               std::shared_ptr<std::promise<client_report>> result)
      : self_(self),
        stage_(std::move(stage)),
        first_(first),
        answered_(job_count, false),
        unanswered_(job_count),
        result_(std::move(result)) {}

  handle::behavior_type make_behavior() {
    self_->send(self_, tick_atom::value);
    return {[this](tick_atom) {
      for (int outstanding = 0; outstanding < 8; ++outstanding) send_next();
    }};
  }

 private:
  void send_next() {
    if (next_ == answered_.size()) return;
    const auto number = next_++;
    stage_job job;
    job.id = {first_ + number};
    job.deadline = self_->clock().now() + std::chrono::seconds(50);
    job.predicted_cost = std::chrono::milliseconds(1);
    self_->request(stage_, caf::infinite, std::move(job))
        .then([this, number](const stage_response&) { record_answer(number, errc::none); },
              [this, number](const caf::error& error) { record_answer(number, code_of(error)); });
  }

  void record_answer(std::size_t number, errc code) {
    if (answered_[number]) ++report_.answered_twice;
    answered_[number] = true;
    ++report_.by_code[code];
    if (code == errc::poisoned) report_.poisoned.insert(first_ + number);
    if (--unanswered_ > 0) return send_next();
    result_->set_value(report_);
    self_->quit();
  }

  handle::pointer self_;
  stage_actor stage_;
  std::uint64_t first_;
  std::vector<bool> answered_;
  std::size_t unanswered_;
  std::size_t next_ = 0;
  std::shared_ptr<std::promise<client_report>> result_;
  client_report report_;
};

}  // namespace troupe::test
