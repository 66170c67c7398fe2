#include <troupe/linearizability.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <ostream>
#include <set>
#include <span>

#include "chaos/linearizability/history_report.hpp"
#include "runtime/report/svg_chart.hpp"

namespace troupe {
namespace {

constexpr std::size_t max_shown_calls = 60;

std::span<const recorded_call> shown_calls(const history_report& checked) {
  return std::span(checked.excerpt).last(std::min(checked.excerpt.size(), max_shown_calls));
}

std::string introduction(const history_report& checked) {
  std::string text = fmt::format("They begin in the state '{}'.", checked.state);
  if (checked.excerpt.size() > max_shown_calls)
    text += fmt::format(" The first {} are not shown.", checked.excerpt.size() - max_shown_calls);
  return text;
}

std::string call_text(const recorded_call& call) {
  std::string text = fmt::format("{}({})", call.operation, call.argument);
  if (call.response) text += fmt::format(" -> '{}'", *call.response);
  if (call.ended == 0) text += ", outcome unknown";
  if (call.is_optional) text += ", may take effect outside of this excerpt";
  return text;
}

/// A row for each call, with a bar from its start to its response. The events have equal distances.
std::string timeline(std::span<const recorded_call> calls) {
  std::set<std::uint64_t> events{0};
  for (const recorded_call& call : calls) events.insert({call.begun, call.ended});
  const auto offset_of = [&](std::uint64_t event) {
    const auto rank = std::distance(events.begin(), event == 0 ? events.end() : events.find(event));
    return 100.0 * static_cast<double>(rank) / static_cast<double>(events.size());
  };
  const auto unexplained = std::ranges::max_element(
      calls, {}, [](const recorded_call& call) { return call.is_optional ? 0 : call.ended; });
  const auto color_of = [&](const recorded_call& call) {
    if (call.ended == 0 || call.is_optional) return "#b8c2cf";
    return call.ended == unexplained->ended ? "#b42318" : "#4a6fa5";
  };
  std::string rows;
  for (const recorded_call& call : calls) {
    rows += fmt::format(
        R"(<tr><td style="overflow-wrap:anywhere">{}</td><td style="width:55%">)"
        R"(<div style="margin-left:{:.2f}%;width:{:.2f}%;height:14px;background:{}"></div></td></tr>)",
        report::html_escaped(call_text(call)), offset_of(call.begun),
        offset_of(call.ended) - offset_of(call.begun), color_of(call));
  }
  return R"(<table style="width:100%"><tr><th>call</th><th>from start to response &rarr;</th></tr>)" +
         rows + "</table>";
}

}  // namespace

std::string detail::excerpt_html(const history_report& checked) {
  if (checked.excerpt.empty()) return {};
  return fmt::format(
      "<p>{} A call with a dark bar must take effect within it; one with a light bar need "
      "not. The red one has the response that no order explains.</p>{}",
      report::html_escaped(introduction(checked)), timeline(shown_calls(checked)));
}

std::string history_report::html() const {
  return report::html_page(summary, fmt::format("<h1>{}</h1>{}", report::html_escaped(summary),
                                                detail::excerpt_html(*this)));
}

std::ostream& operator<<(std::ostream& out, const history_report& report) {
  out << report.summary;
  if (!report.excerpt.empty()) out << ". " << introduction(report);
  for (const recorded_call& call : shown_calls(report))
    out << fmt::format("\n  events {} to {}: {}", call.begun,
                       call.ended == 0 ? "?" : std::to_string(call.ended), call_text(call));
  return out;
}

}  // namespace troupe
