#include "chaos/check/check_report.hpp"

#include <troupe/support/clean_lines.hpp>

#include <fmt/format.h>

#include <cmath>

#include "chaos/engine/runner/scenario_runner.hpp"
#include "runtime/report/svg_chart.hpp"

namespace troupe::chaos {
namespace {

// XML forbids U+FFFE and U+FFFF as well as control characters.
std::string as_markup(std::string_view text) {
  std::string clean = clean_lines(text);
  for (const std::string_view forbidden : {"\xEF\xBF\xBE", "\xEF\xBF\xBF"}) {
    for (std::size_t offset = 0; (offset = clean.find(forbidden, offset)) != std::string::npos;)
      clean.replace(offset, forbidden.size(), 1, '?');
  }
  return report::html_escaped(clean);
}

std::string badge_of(run_verdict verdict) {
  return fmt::format(R"(<span class="verdict {0}">{0}</span>)", to_string(verdict));
}

std::string badge_of(const fault_outcome& outcome) {
  if (outcome.waiver == fault_waiver::none) return badge_of(outcome.report.verdict);
  return fmt::format(R"(<span class="verdict at_risk">{}</span>)", label_of(outcome));
}

std::ptrdiff_t count_verdicts(const check_report& checked, run_verdict verdict) {
  return std::ranges::count(checked.faults, to_string(verdict), label_of);
}

std::ptrdiff_t count_waivers(const check_report& checked, fault_waiver waiver) {
  return std::ranges::count(checked.faults, waiver, &fault_outcome::waiver);
}

std::ptrdiff_t count_played(const check_report& checked) {
  return std::ssize(checked.faults) - count_waivers(checked, fault_waiver::skipped);
}

// The last second is left out, because the end of the run cuts it short.
template <class Value>
std::vector<report::point> points_of(const std::vector<second_stats>& seconds, Value value) {
  std::vector<report::point> points;
  for (std::size_t index = 0; index + 1 < seconds.size(); ++index)
    points.push_back({static_cast<double>(index) + 0.5,
                      static_cast<double>(std::invoke(value, seconds[index]))});
  return points;
}

std::string charts_of(const fault_outcome& outcome) {
  const std::vector<second_stats>& seconds = outcome.report.seconds;
  if (seconds.empty()) return {};
  const run_phases& phases = outcome.report.phases;
  const auto p99 = [](const second_stats& second) { return seconds_of(second.p99); };
  report::chart calls{.title = "calls a second",
                      .to = 5 * std::ceil(static_cast<double>(seconds.size() - 1) / 5),
                      .unit = "s",
                      .min_top = 1,
                      .curves = {{"sent", "#4a6fa5", points_of(seconds, &second_stats::requests)},
                                 {"succeeded", "#1a7f37", points_of(seconds, &second_stats::good)},
                                 {"failed", "#b42318",
                                  points_of(seconds,
                                            [](const second_stats& second) {
                                              return second.requests - second.good;
                                            })}},
                      .bands = {{seconds_of(phases.disturbed - phases.begin),
                                 seconds_of(phases.healed - phases.begin)}},
                      .height = 100};
  report::chart latency = calls;
  latency.title = "latency, s";
  latency.min_top = 0.01;
  latency.height = 60;
  latency.curves = {{"p99", "#4a6fa5", points_of(seconds, p99)}};
  if (!outcome.with_remedy.empty()) {
    calls.curves.push_back(
        {"with the setting", "#1a7f37", points_of(outcome.with_remedy, &second_stats::good), true});
    latency.curves.push_back(
        {"with the setting", "#4a6fa5", points_of(outcome.with_remedy, p99), true});
  }
  return report::to_svg(calls) + report::to_svg(latency);
}

std::string section_of(const fault_outcome& outcome) {
  std::string out =
      fmt::format("<h2 id=\"{0}\">{0} {1}</h2>\n<p>{2}</p>\n<ul>", as_markup(outcome.name),
                  badge_of(outcome), as_markup(outcome.about));
  if (!outcome.callers_saw.empty())
    out += fmt::format("<li>{}</li>", as_markup(outcome.callers_saw));
  for (const std::string& reason : outcome.report.reasons)
    out += fmt::format("<li>{}</li>", as_markup(reason));
  out += "</ul>\n";
  if (!outcome.advice.empty())
    out += fmt::format("<p><b>Advice:</b> {}</p>\n", as_markup(outcome.advice));
  out += charts_of(outcome);
  if (outcome.scenario_text.empty()) return out;
  return fmt::format(
      "{}<details><summary>As a file for --scenario</summary><pre>{}</pre></details>\n", out,
      as_markup(outcome.scenario_text));
}

std::string test_result_of(const fault_outcome& outcome) {
  const run_report& run = outcome.report;
  const std::string details = as_markup(details_of(outcome));
  if (run.verdict == run_verdict::pass) return fmt::format("<system-out>{}</system-out>", details);
  const std::string reasons = as_markup(join(run.reasons, "; "));
  if (outcome.waiver != fault_waiver::none)
    return fmt::format(R"(<skipped message="{}: {}"/><system-out>{}</system-out>)",
                       label_of(outcome), reasons, details);
  const bool has_failed = run.verdict == run_verdict::fail;
  return fmt::format(R"(<{0} type="{1}" message="{2}">{3}</{0}>)", has_failed ? "failure" : "error",
                     has_failed ? as_markup(join(outcome.broken_rules, " ")) : "inconclusive",
                     reasons, details);
}

std::string test_case_of(const fault_outcome& outcome) {
  const run_report& run = outcome.report;
  return fmt::format(
      "<testcase classname=\"resilience\" name=\"{}\" time=\"{:.1f}\">{}</testcase>\n",
      as_markup(outcome.name), seconds_of(run.phases.end - run.phases.begin),
      test_result_of(outcome));
}

}  // namespace

run_verdict check_report::verdict() const {
  if (count_verdicts(*this, run_verdict::fail) > 0) return run_verdict::fail;
  const bool is_whole = problem.empty() && count_played(*this) > 0 &&
                        count_verdicts(*this, run_verdict::inconclusive) == 0;
  return is_whole ? run_verdict::pass : run_verdict::inconclusive;
}

std::string describe_service(const service_profile& profile) {
  const auto counted = [](std::size_t count, std::string_view noun) {
    return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
  };
  return fmt::format(
      "POST {}: {}{}, {}; capacity {}{:.{}f} calls a second, p90 {:.1f} ms, deadline {:.3g} s",
      profile.route,
      profile.branch.empty() ? "" : counted(profile.all_workers(), "worker") + " on ",
      counted(profile.nodes, "node"), counted(profile.samples, "sample"),
      profile.capacity > max_offered_rate ? "at least " : "", profile.capacity,
      profile.capacity < 10 ? 2 : 0, 1000 * profile.latency, profile.deadline);
}

std::string_view label_of(const fault_outcome& outcome) {
  if (outcome.waiver == fault_waiver::none) return to_string(outcome.report.verdict);
  return outcome.waiver == fault_waiver::warning ? "WARN" : "SKIP";
}

std::string summary_of(const check_report& checked) {
  std::string text = fmt::format("{}: {} of {} passed", to_string(checked.verdict()),
                                 count_verdicts(checked, run_verdict::pass), count_played(checked));
  if (const std::ptrdiff_t count = count_waivers(checked, fault_waiver::warning); count > 0)
    text += fmt::format(", {} warned (--strict counts warnings)", count);
  if (const std::ptrdiff_t count = count_waivers(checked, fault_waiver::skipped); count > 0)
    text += fmt::format(", {} skipped", count);
  return text;
}

std::string details_of(const fault_outcome& outcome) {
  std::string out;
  const auto add_line = [&out](std::string_view label, const std::string& text) {
    if (!text.empty()) out += fmt::format("  {:9}{}\n", label, clean_text(text));
  };
  add_line("fault", outcome.about);
  add_line("callers", outcome.callers_saw);
  for (const std::string& reason : outcome.report.reasons) add_line("reason", reason);
  add_line("advice", outcome.advice);
  return out;
}

std::string to_html(const check_report& checked) {
  std::string body = fmt::format("<h1>Resilience check {}</h1>\n<p>{}</p>\n",
                                 badge_of(checked.verdict()), as_markup(checked.subject));
  if (!checked.problem.empty())
    body += fmt::format("<p>The check is not complete: {}</p>\n", as_markup(checked.problem));
  body +=
      "<table><tr><th>fault</th><th>verdict</th><th>during the fault, which is shaded in the "
      "charts</th></tr>\n";
  for (const fault_outcome& outcome : checked.faults) {
    body +=
        fmt::format("<tr><td><a href=\"#{0}\">{0}</a></td><td>{1}</td><td>{2}</td></tr>\n",
                    as_markup(outcome.name), badge_of(outcome),
                    outcome.callers_saw.empty() ? "not played" : as_markup(outcome.callers_saw));
  }
  body += "</table>\n";
  for (const fault_outcome& outcome : checked.faults) body += section_of(outcome);
  return report::html_page(concat({"Resilience check: ", to_string(checked.verdict())}), body);
}

std::string to_junit(const check_report& checked) {
  check_report all = checked;
  if (!all.problem.empty())
    all.faults.emplace_back(fault_outcome{"check"}).report.reasons = {all.problem};
  return fmt::format(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n"
      "<testsuite name=\"troupe-chaos check\" tests=\"{}\" failures=\"{}\" errors=\"{}\" "
      "skipped=\"{}\">\n"
      "{}<system-out>{}</system-out>\n</testsuite>\n</testsuites>\n",
      all.faults.size(), count_verdicts(all, run_verdict::fail),
      count_verdicts(all, run_verdict::inconclusive),
      std::ssize(all.faults) - count_waivers(all, fault_waiver::none),
      join(all.faults, "", test_case_of), as_markup(all.subject));
}

}  // namespace troupe::chaos
