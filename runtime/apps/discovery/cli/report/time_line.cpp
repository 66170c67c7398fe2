#include <algorithm>

#include <troupe/support/clean_text.hpp>
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_report.hpp"

namespace troupe::cli {
namespace {

constexpr std::size_t name_width = 12;
constexpr std::size_t time_width = 9;
constexpr std::size_t state_width = 10;

double ratio(duration part, duration total) {
  return total.count() <= 0
             ? 0
             : static_cast<double>(part.count()) / static_cast<double>(total.count());
}

ink ink_of(stage_report::outcome state) {
  switch (state) {
    case stage_report::outcome::done: return ink::good;
    case stage_report::outcome::cut_short:
    case stage_report::outcome::skipped: return ink::doubtful;
    case stage_report::outcome::failed:
    case stage_report::outcome::late: return ink::bad;
  }
  return ink::plain;
}

std::string state_text(stage_report::outcome state) {
  return state == stage_report::outcome::cut_short ? "cut short" : std::string(to_string(state));
}

// Returns a bar that starts at the time when the stage started.
std::string stage_bar(const stage_report& report, duration scale, std::size_t width,
                      const style& style) {
  if (report.state == stage_report::outcome::skipped) return std::string(width, ' ');
  const auto columns = static_cast<double>(width);
  const auto start =
      std::min(width - 1, static_cast<std::size_t>(ratio(report.started, scale) * columns));
  const std::size_t available = width - start;
  // Every stage that ran is visible: its bar has at least one eighth of a column.
  const double filled =
      std::max(ratio(report.elapsed, scale) * columns / static_cast<double>(available),
               0.13 / static_cast<double>(available));
  return std::string(start, ' ') +
         paint(style, ink_of(report.state), bar(style, filled, available));
}

}  // namespace

std::string time_section(const discovery_result& result, const style& style) {
  // The bars are scaled to the deadline. If less than a fifth of it was used, they would be too
  // short to see and are scaled to the elapsed time instead.
  const bool by_deadline = ratio(result.elapsed, result.budget) > 0.2;
  const auto scale = by_deadline ? std::max(result.budget, result.elapsed) : result.elapsed;
  const auto used = "used " + percent(ratio(result.elapsed, result.budget)) +
                    " of the deadline of " + time_span(result.budget);
  auto out = heading("Time", used, style);
  const std::size_t width = style.width - 2 - name_width - time_width - 2 - state_width - 2;
  for (const auto& report : result.stages) {
    const bool ran = report.state != stage_report::outcome::skipped;
    out += "  " + fitted(to_string(report.stage), name_width) +
           stage_bar(report, scale, width, style) + "  " +
           right_aligned(ran ? time_span(report.elapsed) : "", time_width) + "  " +
           paint(style, ink_of(report.state), state_text(report.state)) + '\n';
    if (!report.reason.empty()) {
      for (const auto& part : wrapped(clean_text(report.reason), style.width - 2 - name_width)) {
        out += std::string(2 + name_width, ' ') + paint(style, ink::dim, part) + '\n';
      }
    }
  }
  const auto total =
      by_deadline ? "0 .. " + time_span(scale) + " (deadline " + time_span(result.budget) + ")"
                  : "0 .. " + time_span(scale);
  return out + std::string(2 + name_width, ' ') + paint(style, ink::dim, total) + '\n';
}

}  // namespace troupe::cli
