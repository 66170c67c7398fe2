#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "chaos/selftest/puppet.hpp"
#include "chaos/selftest/service_model.hpp"

namespace troupe::chaos {

/// Predicts the responses, the counts and the breaker of one service whose only worker keeps its
/// requests until a history ends them. No request may wait for that worker, or is tried twice.
class operated_service {
 public:
  enum class request_kind : std::uint8_t { ordinary, expired, poisonous };
  using counts = std::map<std::string, double>;  // by outcome

  operated_service(std::string path, const service_options& options, const time_point& now,
                   effect_list& effects, counts& totals)
      : path_(std::move(path)),
        options_(options),
        breaker_(options.breaker),
        now_(now),
        effects_(effects),
        totals_(totals) {}

  [[nodiscard]] static std::string response_text(errc code, duration retry_after) {
    return concat({to_string(code), " ", std::to_string(retry_after.count())});
  }

  void arrive(int number, request_kind kind, time_point deadline) {
    const auto before = breaker_.state();
    if (kind == request_kind::expired) {  // It is never a trial request.
      const bool passes = before == breaker_state::closed || before == breaker_state::forced_closed;
      return reject(number, passes ? errc::deadline_exceeded : errc::unavailable);
    }
    const auto permit = breaker_.admit(now_);
    log_change(before);
    if (!permit) return reject(number, errc::unavailable, breaker_.retry_after(now_));
    const bool is_quarantined = kind == request_kind::poisonous && crashes_ == 2;
    if (is_quarantined || is_worker_down) {
      breaker_.record(*permit, errc::bad_input, {}, now_);
      return is_quarantined ? reject(number, errc::poisoned)
                            : reject(number, errc::overloaded, std::chrono::milliseconds(100));
    }
    open_[deadline] = {number, now_, *permit};
    if (kind != request_kind::poisonous) return;
    ++crashes_;
    is_worker_down = true;
    finish(deadline, errc::poisoned);
    end_worker();
  }

  /// Ends the open request that has this deadline, if there is one.
  void finish(time_point deadline, errc code) {
    const auto ended = open_.extract(deadline);
    if (!ended) return;
    const auto& [number, arrived, permit] = ended.mapped();
    const bool says_nothing = code == errc::bad_input || code == errc::stopping;
    const auto latency = options_.objective.latency;
    const bool is_late = latency > duration{0} && now_ - arrived > latency;
    if (!says_nothing) ++totals_[code != errc::none ? "failed" : is_late ? "late" : "good"];
    const auto before = breaker_.state();
    const bool is_excused = says_nothing || code == errc::overloaded ||
                            (code == errc::deadline_exceeded && is_too_short(now_ - arrived));
    breaker_.record(permit, is_excused ? errc::bad_input : code, now_ - arrived, now_);
    if (code == errc::none) successes_.push_back(now_ - arrived);
    if (successes_.size() > 32) successes_.pop_front();
    log_change(before);
    respond(number, code == errc::stopping ? errc::unavailable : code, {});
  }

  void end_worker() {
    while (!open_.empty()) finish(open_.begin()->first, errc::unavailable);
  }

  /// The quarantine ends with the router, and the breaker does not.
  void end_router() {
    while (!open_.empty()) finish(open_.begin()->first, errc::stopping);
    crashes_ = 0;
    successes_.clear();
  }

  void apply(breaker_order order) {
    const auto before = breaker_.state();
    breaker_.apply(order, now_);
    log_change(before);
  }

  [[nodiscard]] const service_options& options() const noexcept { return options_; }
  [[nodiscard]] const breaker_model& breaker() const noexcept { return breaker_; }
  [[nodiscard]] std::size_t open_requests() const noexcept { return open_.size(); }

  bool is_worker_down = false;

 private:
  struct open_request {
    int number = 0;
    time_point arrived;
    std::uint64_t permit = 0;
  };

  /// Two of the latest successes took longer, or the only one.
  [[nodiscard]] bool is_too_short(duration time) const {
    const auto longer = std::ranges::count_if(successes_, [&](duration run) { return run > time; });
    return longer >= (successes_.size() == 1 ? 1 : 2);
  }
  void respond(int number, errc code, duration retry_after) {
    effects_.add(now_, "request " + std::to_string(number), response_text(code, retry_after));
  }
  void reject(int number, errc code, duration retry_after = {}) {
    // A caller that leaves no time does not spend the budget of an objective.
    if (code != errc::deadline_exceeded || options_.objective.latency == duration{0})
      ++totals_["failed"];
    respond(number, code, retry_after);
  }
  void log_change(breaker_state before) {
    if (before != breaker_.state())
      effects_.add(now_, path_, concat({to_string(before), " ", to_string(breaker_.state())}));
  }

  std::string path_;
  service_options options_;
  breaker_model breaker_;
  const time_point& now_;
  effect_list& effects_;
  counts& totals_;
  std::map<time_point, open_request> open_;  // by deadline
  std::deque<duration> successes_;
  int crashes_ = 0;
};

}  // namespace troupe::chaos
