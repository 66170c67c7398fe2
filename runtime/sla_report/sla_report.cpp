#include "runtime/sla_report/sla_report.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/utc_time.hpp>

#include <cmath>
#include <ctime>
#include <limits>

#include "runtime/report/svg_chart.hpp"

namespace troupe::sla_report {

namespace {

using report::html_escaped;

std::string utc(double seconds) {
  constexpr double year_0 = -62'167'219'200;
  constexpr double year_10000 = 253'402'300'800;
  return seconds >= year_0 && seconds < year_10000
             ? format_utc(static_cast<std::int64_t>(seconds), "%F %T UTC")
             : "?";
}

double seconds_before(const objective_status& status, time_point time) {
  return std::chrono::duration<double>(status.time - time).count();
}

std::string percent(double ratio) { return short_number(100 * ratio, 5) + " %"; }

std::string exhaustion(const objective_status& status) {
  if (status.state == objective_state::violated) return "exhausted";
  std::string text = percent(status.exhaustion_probability);
  text += " within one window";
  if (status.exhausted_p50) {
    text += "; then in " + span_text(*status.exhausted_p50);
    text += " (" + span_text(*status.exhausted_p10);
    text += " to " + span_text(*status.exhausted_p90);
    text += ")";
  }
  return text;
}

std::string burn_text(double longer, double shorter, double factor, bool fires) {
  std::string text = short_number(longer);
  text += " long, " + short_number(shorter);
  text += " short, fires above " + short_number(factor);
  if (fires) text += ": fires";
  return text;
}

std::string data_text(const objective_status& status) {
  std::string text = std::to_string(status.good);
  text += " good, " + std::to_string(status.bad);
  text += status.definition.by == aggregation::share ? " bad events in " : " bad slices in ";
  text += span_text(status.covered);
  if (status.missing > 0) text += "; no such metric " + std::to_string(status.missing) + " times";
  if (status.unusable > 0) text += "; no number " + std::to_string(status.unusable) + " times";
  if (status.silent) text += "; its metric does not come";
  return text;
}

using row = std::pair<const char*, std::string>;

std::vector<row> rows_of(const objective_status& status) {
  const auto& definition = status.definition;
  return {{"objective", describe(definition)},
          {"now", status.value ? short_number(*status.value, 4) : "no value yet"},
          {"compliance", percent(status.compliance()) + " of " + percent(definition.target)},
          {"budget spent", percent(status.budget_spent)},
          {"exhaustion", exhaustion(status)},
          {"page burn",
           burn_text(status.page_long, status.page_short, definition.page_factor, status.pages)},
          {"ticket burn", burn_text(status.ticket_long, status.ticket_short,
                                    definition.ticket_factor, status.tickets)},
          {"data", data_text(status)}};
}

std::string violation_text(const sla_document& document, const objective_status& status,
                           const objective_violation& violation) {
  std::string text = utc(document.taken_at - seconds_before(status, violation.begin));
  text += violation.end ? " to " + utc(document.taken_at - seconds_before(status, *violation.end))
                        : ", lasts";
  text += ", worst " + short_number(violation.worst, 4);
  return text;
}

std::string plots(const objective_status& status) {
  const double hours =
      std::chrono::duration<double, std::ratio<3600>>(status.definition.window).count();
  report::curve bad{.name = "share of bad", .color = "#b3261e", .points = {}};
  report::curve worst{.name = "worst value", .color = "#1f4e9c", .points = {}};
  for (const auto& interval : status.history) {
    const auto x = -std::chrono::duration<double, std::ratio<3600>>(interval.age).count();
    const auto none = std::numeric_limits<double>::quiet_NaN();
    const auto total = static_cast<double>(interval.good + interval.bad);
    bad.points.push_back({x, total > 0 ? static_cast<double>(interval.bad) / total : none});
    worst.points.push_back({x, interval.worst.value_or(none)});
  }
  const auto horizontal_line = [&](const char* name, double value) {
    return report::curve{
        .name = name, .color = "#888888", .points = {{-hours, value}, {0, value}}, .dashed = true};
  };
  std::vector<report::band> violation_bands;
  for (const auto& violation : status.violations) {
    violation_bands.push_back({-seconds_before(status, violation.begin) / 3600,
                               violation.end ? -seconds_before(status, *violation.end) / 3600 : 0});
  }
  return report::to_svg({.title = "share of bad",
                         .from = -hours,
                         .to = 0,
                         .unit = "h",
                         .min_top = 0,
                         .curves = {bad, horizontal_line("budget", 1 - status.definition.target)},
                         .bands = violation_bands}) +
         report::to_svg(
             {.title = "worst value",
              .from = -hours,
              .to = 0,
              .unit = "h",
              .min_top = 0,
              .curves = {worst, horizontal_line("threshold", status.definition.threshold)},
              .bands = violation_bands});
}

}  // namespace

std::string span_text(duration span) {
  const auto seconds = std::chrono::duration<double>(span).count();
  if (seconds >= 5400) return short_number(seconds / 3600) + " h";
  if (seconds >= 90) return short_number(seconds / 60) + " min";
  return short_number(seconds) + " s";
}

std::string sla_text(const sla_document& document) {
  std::string text = document.node + ", " + utc(document.taken_at);
  text += '\n';
  for (const auto& status : document.objectives) {
    text += '\n' + status.definition.name + ": ";
    text += to_string(status.state);
    text += '\n';
    for (const auto& [name, value] : rows_of(status)) {
      text += "  ";
      text += name;
      text.append(14 - std::string_view(name).size(), ' ');
      text += value;
      text += '\n';
    }
    for (const auto& violation : status.violations) {
      text += "  violated      " + violation_text(document, status, violation);
      text += '\n';
    }
  }
  return text;
}

std::string sla_html(const sla_document& document) {
  std::string body = "<h1>Objectives of ";
  body += html_escaped(document.node) + "</h1>\n<p>" + utc(document.taken_at);
  body += "</p>\n";
  for (const auto& status : document.objectives) {
    const std::string state(to_string(status.state));
    body += "<h2>" + html_escaped(status.definition.name);
    body += " <span class=\"verdict " + state;
    body += "\">" + state;
    body += "</span></h2>\n<table>";
    for (const auto& [name, value] : rows_of(status)) {
      body += "<tr><td>" + std::string(name);
      body += "</td><td>" + html_escaped(value);
      body += "</td></tr>";
    }
    for (const auto& violation : status.violations) {
      body +=
          "<tr><td>violated</td><td>" + html_escaped(violation_text(document, status, violation));
      body += "</td></tr>";
    }
    body += "</table>\n" + plots(status);
  }
  return report::html_page("objectives", body);
}

}  // namespace troupe::sla_report
