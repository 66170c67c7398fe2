#include "actors/sla/burn_rate.hpp"

#include <troupe/support/number_text.hpp>

#include <algorithm>

namespace troupe::sla {

namespace {

constexpr duration min_long_window = std::chrono::minutes(1);

duration round_up_to_slices(duration window) {
  const auto slice = slice_window::resolution;
  return std::max<duration>(slice, (window + slice - duration{1}) / slice * slice);
}

burn_windows scaled_windows(const objective& objective, int long_divisor, int short_divisor,
                            double factor) {
  return {std::max(min_long_window, round_up_to_slices(objective.window / long_divisor)),
          round_up_to_slices(objective.window / short_divisor), factor};
}

std::size_t slices_in(duration window) {
  return static_cast<std::size_t>(window / slice_window::resolution);
}

}  // namespace

burn_windows page_windows(const objective& objective) {
  return scaled_windows(objective, 720, 8640, objective.page_factor);
}

burn_windows ticket_windows(const objective& objective) {
  return scaled_windows(objective, 120, 1440, objective.ticket_factor);
}

std::string unreachable_reason(const burn_windows& windows, const objective& objective) {
  const double max_burn_rate = 1 / (1 - objective.target);
  std::string reason;
  if (windows.factor >= max_burn_rate * (1 - 1e-9)) {
    reason = "a burn rate above " + short_number(windows.factor, 4);
    reason += " never comes: with target " + short_number(objective.target, 4);
    reason += " it is at most " + short_number(max_burn_rate, 4);
    reason += ", when every event is bad; set a smaller factor";
    return reason;
  }
  const auto window_fraction = static_cast<double>(windows.long_window.count()) /
                               static_cast<double>(objective.window.count());
  if (windows.factor * window_fraction > 1) {
    reason = "the budget is gone before " + short_number(windows.factor, 4);
    reason += " fires: its long window is " + short_number(100 * window_fraction, 4);
    reason +=
        " % of the objective's; set a factor of at most " + short_number(1 / window_fraction, 4);
    reason += ", or a longer window";
  }
  return reason;
}

burn_reading read_burn(const slice_window& slices, const burn_windows& windows, double target) {
  const double budget = 1 - target;
  burn_reading out;
  out.long_rate = slices.last(slices_in(windows.long_window)).bad_ratio() / budget;
  out.short_rate = slices.last(slices_in(windows.short_window)).bad_ratio() / budget;
  out.fires = out.long_rate > windows.factor && out.short_rate > windows.factor;
  return out;
}

}  // namespace troupe::sla
