#pragma once

#include <troupe/objective_status.hpp>

#include <utility>

#include "tests/actors/sla/forecast_model.hpp"
#include "tests/actors/sla/objective_model.hpp"
#include "tests/actors/sla/slice_model.hpp"

namespace troupe::chaos {

/// What the monitor of an objective reports after each sample, as docs/guides/sla.md describes it.
class monitor_model {
 public:
  explicit monitor_model(const objective& definition)
      : window_slices_(
            static_cast<std::size_t>((definition.window + slice_time - duration(1)) / slice_time)),
        forecaster_(definition.target, window_slices_) {
    status.definition = definition;
  }

  objective_status status;  // without what the functions below return
  forecast_model::prediction forecast;

  /// Returns whether there is something new to report.
  bool add(const std::optional<metric_sample>& current, time_point now) {
    const auto& rules = status.definition;
    const auto number = now.time_since_epoch() / slice_time;
    const bool has_ended = open_ && open_->number < number;
    status.time = now;
    if (status.samples + status.missing + status.unusable == 0) previous_time_ = now;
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
    if (!current) {
      ++status.missing;
    } else if (!std::isfinite(current->value) || !std::isfinite(current->of)) {
      ++status.unusable;
    } else {
      if (!open_) open_ = slice_model{number};
      accumulate(*current);
    }
    status.silent = now - previous_time_ >= std::chrono::minutes(1);
    if (rules.by != aggregation::share || !open_ || open_->events(rules).bad == 0) return has_ended;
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
    const auto& rules = status.definition;
    if (value && (!worst || excess_of(*value, rules) > excess_of(*worst, rules))) worst = value;
  }

 private:
  void accumulate(const metric_sample& current) {
    const auto kind = status.definition.kind;
    const auto gap = status.time - std::exchange(previous_time_, status.time);
    const bool is_first = status.samples++ == 0;
    if (kind == metric_kind::gauge || kind == metric_kind::summary)
      return keep_worst(open_->worst, current.value);
    if (!is_first && gap == duration(0)) return;  // The next sample covers it.
    const auto previous = std::exchange(previous_, current);
    if (is_first) {
      max_shortfall_ = current.of - current.value;
    } else if (kind == metric_kind::histogram) {
      open_->add_observations(previous, current);
    } else {
      add_increase(previous, current, gap);
    }
  }

  void add_increase(const metric_sample& previous, const metric_sample& current, duration gap) {
    // There is no rate over a long gap, but its events count for all other aggregations.
    if (status.definition.by == aggregation::rate && gap > std::chrono::minutes(1)) return;
    // A total that has fallen was reset to zero.
    open_->increase += current.value - (current.value < previous.value ? 0 : previous.value);
    open_->all += current.of - (current.of < previous.of ? 0 : previous.of);
    if (current.value < previous.value || current.of < previous.of) max_shortfall_ = 0;
    open_->seconds += std::chrono::duration<double>(gap).count();
    // A good event that is counted late looks bad, but only once.
    const double bad = std::max(current.of - current.value - max_shortfall_, 0.0);
    open_->bad += bad;
    max_shortfall_ += bad;
  }

  // Slices without any sample are empty.
  void count_open_slice() {
    const bool was_exhausted = budget_spent() > 1;
    if (slices_.empty()) first_number_ = open_->number;
    slices_.resize(static_cast<std::size_t>(open_->number - first_number_ + 1));
    slices_.back() = open_->events(status.definition);
    if (auto& value = slices_.back().value) {
      status.value = value;
      value = static_cast<float>(*value);  // A window keeps its values as floats.
    }
    if (was_exhausted != (budget_spent() > 1)) forecast = forecaster_.predict(window());
  }

  void update_state() {
    const auto& rules = status.definition;
    const duration minute = std::chrono::minutes(1);
    status.page_long = burn_rate(std::max(rules.window / 720, minute));
    status.page_short = burn_rate(rules.window / 8640);
    status.ticket_long = burn_rate(std::max(rules.window / 120, minute));
    status.ticket_short = burn_rate(rules.window / 1440);
    status.pages = std::min(status.page_long, status.page_short) > rules.page_factor;
    status.tickets = std::min(status.ticket_long, status.ticket_short) > rules.ticket_factor;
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
  std::optional<slice_model> open_;
  metric_sample previous_;  // the last usable one
  time_point previous_time_;
  double max_shortfall_ = 0;
  time_point calm_from_;
};

}  // namespace troupe::chaos
