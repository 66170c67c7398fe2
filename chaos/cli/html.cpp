#include "chaos/cli/html.hpp"

#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <sstream>

#include "chaos/linearizability/history_report.hpp"
#include "runtime/report/svg_chart.hpp"

namespace troupe::chaos {

namespace {

namespace drawing = ::troupe::report;

using drawing::html_escaped;

using value_of = double (*)(const second_stats&);

// The last second is left out, because the end of the run cuts it short.
drawing::curve line(const char* name, const char* color, const std::vector<second_stats>& seconds,
                    value_of value) {
  drawing::curve out{.name = name, .color = color, .points = {}};
  for (std::size_t i = 0; i + 1 < seconds.size(); ++i) {
    out.points.push_back({static_cast<double>(i) + 0.5, value(seconds[i])});
  }
  return out;
}

class run_charts {
 public:
  run_charts(const scenario& scenario, const run_result& result, const run_result* control)
      : scenario_(scenario), result_(result), control_(control) {
    total_ = std::max<double>(1, static_cast<double>(result.report.seconds.size()) - 1);
  }

  [[nodiscard]] const std::vector<second_stats>& seconds() const { return result_.report.seconds; }

  // `control` selects the value of the run without faults that is drawn for comparison.
  [[nodiscard]] std::string chart(const char* title, std::vector<drawing::curve> curves,
                                  const char* name, value_of control) const {
    if (control_ != nullptr) {
      auto control_curve = line(name, "#888888", control_->report.seconds, control);
      control_curve.dashed = true;
      curves.push_back(std::move(control_curve));
    }
    const auto from = std::chrono::duration<double>(scenario_.before).count();
    const auto to = std::chrono::duration<double>(scenario_.before + scenario_.during).count();
    return drawing::to_svg({.title = title,
                            .from = 0,
                            .to = total_,
                            .unit = "s",
                            .min_top = 1,
                            .curves = std::move(curves),
                            .bands = {{from, to}},
                            .height = 130});
  }

  // One row for each fault, one for restarts and one for node failures, with a tick for each event.
  [[nodiscard]] std::string events() const {
    std::vector<drawing::event_row> rows;
    const auto row_of = [&](const std::string& name) -> std::vector<double>& {
      auto found = std::ranges::find(rows, name, &drawing::event_row::name);
      if (found == rows.end()) found = rows.insert(rows.end(), {name, {}, name == "restart"});
      return found->times;
    };
    for (const auto& fault : scenario_.faults) row_of(fault.name);
    const auto begin = result_.report.phases.begin;
    for (const auto& event : result_.history.events) {
      const auto offset = std::chrono::duration<double>(event.time - begin).count();
      if (offset < 0 || offset > total_) continue;
      if (event.kind == event_record::event_kind::fault) row_of(event.text).push_back(offset);
      if (event.kind == event_record::event_kind::started && event.incarnation > 1)
        row_of("restart").push_back(offset);
      if (event.kind == event_record::event_kind::node_down) row_of("node down").push_back(offset);
    }
    return drawing::to_svg("faults and restarts", 0, total_, rows);
  }

 private:
  const scenario& scenario_;
  const run_result& result_;
  const run_result* control_;
  double total_ = 1;
};

}  // namespace

std::string to_html(const scenario& scenario, const run_options& options, const run_result& result,
                    const run_result* control) {
  const auto& report = result.report;
  const auto verdict = to_string(report.verdict);
  std::ostringstream out;
  out << "<h1>" << html_escaped(scenario.name) << " <span class=\"verdict " << verdict << "\">"
      << verdict << "</span></h1>\n<p>" << html_escaped(scenario.about) << "</p>\n";
  if (!report.reasons.empty()) {
    out << "<ul>";
    for (const auto& reason : report.reasons) out << "<li>" << html_escaped(reason) << "</li>";
    out << "</ul>\n";
  }
  out << "<table><tr><td>seed</td><td>" << options.seed << "</td></tr><tr><td>requests</td><td>"
      << report.accepted << ", good " << report.good << ", answered exactly once "
      << report.answered_once << "</td></tr><tr><td>good while disturbed</td><td>"
      << short_number(100 * report.good_during) << " %</td></tr><tr><td>restarts</td><td>"
      << report.restarts << "</td></tr><tr><td>recovery after a death</td><td>p50 "
      << short_number(in_milliseconds(report.recovery_p50)) << " ms, p99 "
      << short_number(in_milliseconds(report.recovery_p99)) << " ms</td></tr>";
  for (const auto& [name, fired_count] : report.faults) {
    out << "<tr><td>" << html_escaped(name) << "</td><td>fired " << fired_count
        << " times</td></tr>";
  }
  out << "</table>\n";
  if (report.violating_history) {
    out << "<h2>The smallest history that is not linearizable</h2>"
        << detail::excerpt_html(*report.violating_history);
  }
  const run_charts charts(scenario, result, control);
  std::string title = scenario.name;
  title += ": ";
  title += verdict;
  const auto& seconds = charts.seconds();
  using stats = const second_stats&;
  out << charts.chart(
             "requests a second",
             {line("asked", "#4a6fa5", seconds, [](stats s) { return double(s.requests); }),
              line("good", "#1a7f37", seconds, [](stats s) { return double(s.good); }),
              line("errors", "#b42318", seconds, [](stats s) { return double(s.errors); })},
             "good, no faults", [](stats s) { return double(s.good); })
      << charts.chart(
             "latency, ms",
             {line("p50", "#4a6fa5", seconds, [](stats s) { return in_milliseconds(s.p50); }),
              line("p99", "#b42318", seconds, [](stats s) { return in_milliseconds(s.p99); })},
             "p99, no faults", [](stats s) { return in_milliseconds(s.p99); })
      << charts.events();
  return drawing::html_page(title, out.str());
}

}  // namespace troupe::chaos
