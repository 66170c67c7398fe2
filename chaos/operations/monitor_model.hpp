#pragma once

#include <troupe/objective_status.hpp>

#include <utility>

#include "chaos/operations/forecast_model.hpp"
#include "chaos/operations/objective_model.hpp"

namespace troupe::chaos {

/// What the monitor of an objective reports after each sample, as docs/sla.md describes it. Objectives
/// watch either a gauge, or a counter of good events and one of all events.
class monitor_model {
 public:
  struct sample {
    double gauge = 0;
    double good = 0;
    double all = 0;
  };

  explicit monitor_model(const objective& definition)
      : window_slices_(
            static_cast<std::size_t>((definition.window + slice_time - duration(1)) / slice_time)),
        forecaster_(definition.target, window_slices_) {
    status.definition = definition;
  }

  objective_status status;  // without what the functions below return
  forecast_model::prediction forecast;

  /// Returns whether there is something new to report.
  bool add(const sample& current, time_point now) {
    const auto& rules = status.definition;
    const auto number = now.time_since_epoch() / slice_time;
    const bool has_ended = open_ && open_->number < number;
    status.time = now;
    if (has_ended) {
      count_open_slice();
      open_.reset();
      forecaster_.learn(slices_.back());
      if (!forecast_time_ || now - *forecast_time_ >= std::chrono::seconds(30)) {
        forecast = forecaster_.predict(window());
        forecast_time_ = now;
      }
      update_state();
    }
    if (rules.by == aggregation::value && !std::isfinite(current.gauge)) {
      ++status.unusable;
    } else {
      if (!open_) open_ = open_slice{number};
      accumulate(current);
    }
    status.silent = now - previous_time_ >= std::chrono::minutes(1);
    if (rules.by != aggregation::share || std::min(open_->bad, open_->all) == 0) return has_ended;
    count_open_slice();
    update_state();
    return true;
  }

  /// The newest slices that cover this time, the oldest first.
  [[nodiscard]] std::span<const slice_events> last(duration time) const {
    const auto count = static_cast<std::size_t>((time + slice_time - duration(1)) / slice_time);
    return std::span(slices_).last(std::min(count, slices_.size()));
  }
  [[nodiscard]] std::span<const slice_events> window() const {
    return last(status.definition.window);
  }
  [[nodiscard]] double burn_rate(duration time) const {
    const auto sum = sum_of(last(time));
    return sum.bad == 0 ? 0 : sum.bad / sum.all() / (1 - status.definition.target);
  }
  [[nodiscard]] double budget_spent() const {
    return burn_rate(status.definition.window) * static_cast<double>(window().size()) /
           static_cast<double>(window_slices_);
  }

  /// Replaces `worst` if `value` is further from being good.
  void keep_worst(std::optional<double>& worst, std::optional<double> value) const {
    if (value && (!worst || excess(*value) > excess(*worst))) worst = value;
  }

 private:
  struct open_slice {
    std::int64_t number = 0;
    std::optional<double> worst = {};
    double good = 0;
    double all = 0;
    double bad = 0;
    double seconds = 0;
  };

  [[nodiscard]] double excess(double value) const {
    const auto op = status.definition.op;
    const double above = value - status.definition.threshold;
    if (op == comparison::equal) return std::abs(above);
    return op == comparison::at_most || op == comparison::below ? above : -above;
  }

  void accumulate(const sample& current) {
    keep_worst(open_->worst, current.gauge);
    const auto previous = std::exchange(previous_, current);
    const auto gap = status.time - std::exchange(previous_time_, status.time);
    if (status.samples++ == 0) return;
    // There is no rate over a long gap, but its events count for all other aggregations.
    if (status.definition.by == aggregation::rate && gap > std::chrono::minutes(1)) return;
    open_->good += current.good - previous.good;
    open_->all += current.all - previous.all;
    open_->seconds += std::chrono::duration<double>(gap).count();
    // A good event that is counted late looks bad, but only once.
    const double bad = std::max(current.all - current.good - max_shortfall_, 0.0);
    open_->bad += bad;
    max_shortfall_ += bad;
  }

  [[nodiscard]] slice_events events_of(const open_slice& slice) const {
    const auto& rules = status.definition;
    auto value = slice.worst;
    if (rules.by != aggregation::value) {
      const double divisor = rules.by == aggregation::rate ? slice.seconds : slice.all;
      if (divisor == 0) return {};
      const double bad = std::min(slice.bad, slice.all);
      if (rules.by == aggregation::share) return {slice.all - bad, bad, 1 - bad / slice.all};
      value = slice.good / divisor;
    }
    const bool is_strict = rules.op == comparison::above || rules.op == comparison::below;
    const bool is_good = is_strict ? excess(*value) < 0 : excess(*value) <= 0;
    return {is_good ? 1.0 : 0.0, is_good ? 0.0 : 1.0, value};
  }

  // Slices without any sample are empty.
  void count_open_slice() {
    const bool was_exhausted = budget_spent() > 1;
    if (slices_.empty()) first_number_ = open_->number;
    slices_.resize(static_cast<std::size_t>(open_->number - first_number_ + 1));
    slices_.back() = events_of(*open_);
    if (auto& value = slices_.back().value) {
      status.value = value;
      value = static_cast<float>(*value);  // A window keeps its values as floats.
    }
    if (was_exhausted != (budget_spent() > 1)) forecast = forecaster_.predict(window());
  }

  void update_state() {
    const auto& rules = status.definition;
    // The windows of both alerts are the shortest ones, because that of the objective is short.
    const double burn = std::min(burn_rate(std::chrono::minutes(1)), burn_rate(slice_time));
    status.pages = burn > rules.page_factor;
    status.tickets = burn > rules.ticket_factor;
    const bool is_exhausted = budget_spent() > 1;
    update_violations(is_exhausted);
    if (is_exhausted || status.pages || status.tickets || forecast.probability >= 0.5)
      calm_from_ = status.time + std::chrono::minutes(1);
    status.state = is_exhausted               ? objective_state::violated
                   : status.time < calm_from_ ? objective_state::at_risk
                                              : objective_state::ok;
  }

  void update_violations(bool is_exhausted) {
    auto& violations = status.violations;
    const bool is_open = status.state == objective_state::violated;
    if (is_open && !is_exhausted) violations.back().end = status.time;
    if (!is_exhausted) return;
    std::optional<double> worst;
    if (is_open) {
      worst = violations.back().worst;
      keep_worst(worst, slices_.back().value);
    } else {
      worst = slices_.back().value;
      for (auto age = window().rbegin(); age != window().rend(); ++age) {
        if (age->bad > 0) keep_worst(worst, age->value);
      }
      if (++status.violations_total > 32) violations.erase(violations.begin());
      violations.push_back({status.time, {}});
    }
    violations.back().worst = *worst;
  }

  std::size_t window_slices_;
  forecast_model forecaster_;
  std::optional<time_point> forecast_time_;
  std::vector<slice_events> slices_;
  std::int64_t first_number_ = 0;
  std::optional<open_slice> open_;
  sample previous_;  // the last usable one
  time_point previous_time_;
  double max_shortfall_ = 0;
  time_point calm_from_;
};

}  // namespace troupe::chaos
