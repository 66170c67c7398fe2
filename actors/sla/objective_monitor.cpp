#include "actors/sla/objective_monitor.hpp"

#include <algorithm>
#include <cmath>
#include <vector>

namespace troupe::sla {

namespace {

// The value of a share is its fraction of good events, so a lower one is worse. The operator of a
// histogram only says which observations are good.
comparison comparison_of_values(const objective& objective) {
  return objective.by == aggregation::share ? comparison::at_least : objective.op;
}

// Divides the window into at most `objective_monitor::max_stretches` parts, the oldest first.
std::vector<objective_stretch> history_of(const slice_window& window, const objective& objective) {
  std::vector<objective_stretch> history;
  const auto op = comparison_of_values(objective);
  const auto slices_per_stretch =
      (window.slices() + objective_monitor::max_stretches - 1) / objective_monitor::max_stretches;
  for (auto end = (window.covered() + slices_per_stretch - 1) / slices_per_stretch; end-- > 0;) {
    objective_stretch stretch;
    stretch.age = slice_window::resolution * static_cast<duration::rep>(end * slices_per_stretch);
    for (auto age = end * slices_per_stretch;
         age < std::min((end + 1) * slices_per_stretch, window.covered()); ++age) {
      stretch.good += window.at(age).good;
      stretch.bad += window.at(age).bad;
      const double value = window.value_at(age);
      if (std::isnan(value)) continue;
      if (!stretch.worst || is_worse(value, *stretch.worst, op, objective.threshold))
        stretch.worst = value;
    }
    history.push_back(stretch);
  }
  return history;
}

}  // namespace

objective_monitor::objective_monitor(const objective& objective)
    : objective_(objective),
      indicator_(objective),
      budget_(objective),
      violations_(comparison_of_values(objective), objective.threshold) {}

bool objective_monitor::add_sample(const std::optional<metric_sample>& sample,
                                   time_point clock_time) {
  const auto now = clock_.at(clock_time);
  now_ = now;
  const bool usable = sample && indicator::is_usable(*sample);
  ++(usable ? samples_.used : sample ? samples_.unusable : samples_.missing);
  if (usable || !last_sample_time_) last_sample_time_ = now;
  const auto finished_slice =
      usable ? indicator_.add_sample(*sample, now) : indicator_.advance(now);
  if (finished_slice) {
    if (finished_slice->value) value_ = finished_slice->value;
    budget_.add(*finished_slice, now);
    update_state(now);
  }
  const auto open_slice = indicator_.bad_open_slice();
  if (open_slice) {
    value_ = open_slice->value;
    budget_.add_unfinished(*open_slice);
    update_state(now);
  }
  return finished_slice || open_slice;
}

void objective_monitor::update_state(time_point now) {
  const bool exhausted = budget_.state().exhausted();
  const bool is_risky = budget_.is_at_risk();
  violations_.update(exhausted, budget_.window(), now);
  if (is_risky || exhausted) last_risk_time_ = now;
  if (exhausted) {
    state_ = objective_state::violated;
  } else if (is_risky ||
             (state_ != objective_state::ok && now - last_risk_time_ < recovery_period)) {
    state_ = objective_state::at_risk;
  } else {
    state_ = objective_state::ok;
  }
}

objective_status objective_monitor::status() const {
  const auto& window = budget_.window();
  const auto page = budget_.page_burn();
  const auto ticket = budget_.ticket_burn();
  const auto& forecast = budget_.forecast();
  const auto& violations = violations_.newest();
  return {.definition = objective_,
          .state = state_,
          .time = now_,
          .silent = now_ - last_sample_time_.value_or(now_) >= max_sample_age,
          .value = value_,
          .good = window.total().good,
          .bad = window.total().bad,
          .covered = slice_window::resolution * static_cast<duration::rep>(window.covered()),
          .budget_spent = budget_.state().spent_ratio(),
          .page_long = page.long_rate,
          .page_short = page.short_rate,
          .pages = page.fires,
          .ticket_long = ticket.long_rate,
          .ticket_short = ticket.short_rate,
          .tickets = ticket.fires,
          .exhaustion_probability = forecast.probability,
          .exhausted_p10 = forecast.p10,
          .exhausted_p50 = forecast.p50,
          .exhausted_p90 = forecast.p90,
          .samples = samples_.used,
          .missing = samples_.missing,
          .unusable = samples_.unusable,
          .violations = {violations.begin(), violations.end()},
          .violations_total = violations_.total(),
          .history = history_of(window, objective_)};
}

}  // namespace troupe::sla
