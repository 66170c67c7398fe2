#pragma once

#include <troupe/resilience/retry_budget.hpp>

#include <algorithm>
#include <chrono>
#include <deque>

namespace troupe::chaos {

/// The rule of resilience/retry_budget.hpp, with plain lists of the attempts of the last ten seconds.
class retry_budget_model {
 public:
  explicit retry_budget_model(const resilience::retry_budget::options& rules) : rules_(rules) {}

  void first_attempt(time_point now) { first_attempts_.push_back(now); }

  [[nodiscard]] bool take_retry(time_point now) {
    forget_old_attempts(now);
    if (!fits(extra_attempts(), rules_.ratio) && extra_attempts() >= rules_.reserve) return false;
    retries_.push_back(now);
    return true;
  }

  [[nodiscard]] bool take_hedge(time_point now) {
    forget_old_attempts(now);
    if (!fits(extra_attempts(), rules_.ratio) || !fits(hedges_.size(), rules_.hedge_ratio))
      return false;
    hedges_.push_back(now);
    return true;
  }

 private:
  [[nodiscard]] std::size_t extra_attempts() const { return retries_.size() + hedges_.size(); }

  [[nodiscard]] bool fits(std::size_t taken, double ratio) const {
    constexpr double rounding = 1e-9;
    return static_cast<double>(taken + 1) <=
           ratio * static_cast<double>(first_attempts_.size()) + rounding;
  }

  // The window moves in whole seconds.
  void forget_old_attempts(time_point now) {
    const auto oldest = std::chrono::floor<std::chrono::seconds>(now) - std::chrono::seconds(9);
    for (auto* attempts : {&first_attempts_, &retries_, &hedges_}) {
      while (!attempts->empty() && attempts->front() < oldest) attempts->pop_front();
    }
  }

  resilience::retry_budget::options rules_;
  std::deque<time_point> first_attempts_, retries_, hedges_;
};

}  // namespace troupe::chaos
