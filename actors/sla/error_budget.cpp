#include "actors/sla/error_budget.hpp"

namespace troupe::sla {

error_budget::error_budget(const objective& objective)
    : target_(objective.target),
      page_(page_windows(objective)),
      ticket_(ticket_windows(objective)),
      window_(objective.window),
      error_rate_(1 - objective.target) {}

void error_budget::add_unfinished(const indicator::slice& slice) {
  const bool was_exhausted = state().exhausted();
  window_.add(slice.number, slice.counts,
              slice.value ? static_cast<float>(*slice.value) : slice_window::no_value);
  if (was_exhausted != state().exhausted())
    forecast_ = sla::forecast(window_, error_rate_, target_);
}

void error_budget::add(const indicator::slice& slice, time_point now) {
  add_unfinished(slice);
  error_rate_.add(slice.counts);
  if (!forecast_time_ || now - *forecast_time_ >= forecast_period) {
    forecast_ = sla::forecast(window_, error_rate_, target_);
    forecast_time_ = now;
  }
}

bool error_budget::is_at_risk() const {
  return forecast_.probability >= exhaustion_likely || page_burn().fires || ticket_burn().fires;
}

}  // namespace troupe::sla
