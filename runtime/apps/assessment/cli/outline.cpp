#include "runtime/apps/assessment/cli/outline.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include "actors/apps/assessment/paragraph.hpp"
#include "runtime/cli/text_width.hpp"
#include "runtime/report/svg_chart.hpp"

namespace troupe::assessment {
namespace {

using item_kind = outline_item::kind;

std::string control_name(const control& each) {
  return concat({each.standard, " ", each.number, each.verified ? "" : "*"});
}

void add_point(outline& items, const point& each, bool is_log, control_list controls) {
  const check_definition& check = definition_of(each.check);
  std::string packets =
      join(each.packets, ", ", [](std::uint64_t number) { return std::to_string(number); });
  if (each.occurrences > each.packets.size())
    packets += fmt::format(" ({} occurrences)", each.occurrences);
  std::erase_if(controls, [&](const control& other) { return !other.checks.contains(each.check); });
  items.insert(items.end(), {{item_kind::point, fmt::format("{} (CWE-{})", check.title, check.cwe),
                              std::string(to_string(each.level))},
                             {item_kind::row, each.evidence, "evidence"},
                             {item_kind::row, each.field, "field"},
                             {item_kind::row, packets, is_log ? "lines" : "packets"},
                             {item_kind::row, std::string(check.remedy), "remedy"},
                             {item_kind::row, join(controls, "; ", control_name), "controls"}});
}

void add_assessment(outline& items, const assessed_group& group, const control_list& controls) {
  for (const point& each : group.assessment.points) add_point(items, each, group.is_log, controls);
  std::map<std::pair<check_status, std::string>, std::vector<std::string_view>> by_reason;
  for (const check_id check : all_checks) {
    const check_outcome& outcome = group.assessment.outcome(check);
    if (outcome.status != check_status::found)
      by_reason[{outcome.status, outcome.reason}].push_back(to_string(check));
  }
  items.push_back({.text = "Checks without a point:"});
  for (const auto& [outcome, checks] : by_reason)
    items.push_back({item_kind::row, concat({join(checks, ", "), ": ", outcome.second}),
                     std::string(to_string(outcome.first))});
  for (const std::string& gap : group.assessment.gaps)
    items.push_back({item_kind::row, gap, "not read"});
}

void add_summary(outline& items, const summary& written) {
  items.push_back({.text = written.text()});
  if (!written.fallback_reason.empty())
    items.push_back({.text = concat({"A template wrote this instead of the language model: ",
                                     written.fallback_reason, "."})});
  if (!written.prompt.empty())
    items.insert(items.end(), {{.text = "This would be sent to the language model:"},
                               {item_kind::verbatim, written.prompt}});
  if (!written.of_model) return;
  for (const name_proposal& each : written.of_model->proposals)
    items.push_back({item_kind::row, concat({each.name, " for ", each.target}), "model's name"});
  if (written.of_model->rejected_proposals > 0)
    items.push_back({item_kind::row,
                     quantity(written.of_model->rejected_proposals, "invalid proposal"),
                     "rejected"});
}

outline with_notices(outline items) {
  items.push_back({.text = "* This number was not checked against the text of the standard."});
  items.push_back({.text = std::string(evidence_notice)});
  return items;
}

}  // namespace

outline outline_of(const assessed_group& group, const control_list& controls) {
  outline items{{item_kind::heading, "Assessment"}};
  add_assessment(items, group, controls);
  return with_notices(std::move(items));
}

outline outline_of(const summary& written) {
  outline items{{item_kind::heading, "Summary"}};
  add_summary(items, written);
  return items;
}

outline outline_of(const full_report& report) {
  const auto count = [&](severity level) {
    return report.count([level](const point& each) { return each.level == level; });
  };
  outline items{{.text = fmt::format("Points in {}: {} high, {} medium, {} low.",
                                     quantity(report.groups.size(), "group"), count(severity::high),
                                     count(severity::medium), count(severity::low))}};
  for (const std::string& gap : report.gaps) items.push_back({item_kind::row, gap, "incomplete"});
  for (const assessed_group& group : report.groups) {
    items.push_back({item_kind::heading,
                     fmt::format("{}: {}, {}", group.input, group.name,
                                 group.protocol.empty() ? "unknown protocol" : group.protocol)});
    if (group.in_words) add_summary(items, *group.in_words);
    add_assessment(items, group, report.controls);
  }
  items.push_back({item_kind::heading, "Controls"});
  for (const control& each : report.controls) {
    const std::size_t points = report.points_at(each);
    items.push_back({item_kind::row,
                     concat({control_name(each), each.topic.empty() ? "" : ": ", each.topic}),
                     points == 0 ? "no evidence" : quantity(points, "point")});
  }
  return with_notices(std::move(items));
}

std::string to_text(const outline& items, std::size_t width) {
  width = std::clamp<std::size_t>(width, 40, 120);
  std::string out;
  for (const outline_item& item : items) {
    const std::string text = clean_text(item.text);
    const auto lines = [&](std::size_t indent) {
      return join(cli::wrapped(text, width - indent), fmt::format("\n{:{}}", "", indent));
    };
    switch (item.form) {
      case item_kind::heading:
        out += fmt::format("\n{}\n{:-<{}}\n", lines(0), "", std::min(width, cli::columns_of(text)));
        break;
      case item_kind::point: out += fmt::format("\n{}: {}\n", item.label, text); break;
      case item_kind::row: out += fmt::format("  {:13} {}\n", item.label, lines(16)); break;
      case item_kind::paragraph:
        out += fmt::format("{}{}\n", out.empty() ? "" : "\n", lines(0));
        break;
      case item_kind::verbatim: out += fmt::format("{}\n", item.text); break;  // JSON in ASCII
    }
  }
  return out;
}

std::string to_html(const outline& items) {
  std::string out = R"(<style>
main { overflow-wrap: anywhere; } h2 { margin-top: 2rem; border-bottom: 1px solid gray; }
h3 { font-size: 1rem; margin-bottom: .4rem; } pre { white-space: pre-wrap; }
dl { display: grid; grid-template-columns: 8rem 1fr; margin: 0; } dd { margin: 0; } dt { opacity: .7; }
.high { background: #b42318; } .medium { background: #7a5c00; } .low { background: #57606a; }
</style><main><h1>Assessment of security</h1>
)";
  for (const outline_item& item : items) {
    const std::string text = troupe::report::html_escaped(clean_text(item.text));
    switch (item.form) {
      case item_kind::heading: out += fmt::format("<h2>{}</h2>\n", text); break;
      case item_kind::point:
        out +=
            fmt::format("<h3><span class=\"verdict {0}\">{0}</span> {1}</h3>\n", item.label, text);
        break;
      case item_kind::row:
        out += fmt::format("<dl><dt>{}</dt><dd>{}</dd></dl>\n", item.label, text);
        break;
      case item_kind::paragraph: out += fmt::format("<p>{}</p>\n", text); break;
      case item_kind::verbatim: out += fmt::format("<pre>{}</pre>\n", text); break;
    }
  }
  return troupe::report::html_page("Assessment of security", out + "</main>");
}

}  // namespace troupe::assessment
