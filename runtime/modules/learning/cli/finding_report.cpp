#include "runtime/modules/learning/cli/finding_report.hpp"

#include <troupe/support/number_text.hpp>

#include <ostream>

#include "runtime/cli/printing.hpp"
#include "runtime/modules/learning/documents.hpp"

namespace troupe::learning {
namespace {

using shown_field = std::pair<const char*, std::string>;

std::vector<shown_field> shown_fields(const shown_finding& shown) {
  const finding& item = shown.row.record.item;
  return {{"id", shown.row.record.id},
          {"project", shown.row.project},
          {"origin", item.origin},
          {"rule", item.rule},
          {"category", item.category},
          {"severity", std::string(to_string(item.level))},
          {"summary", item.summary},
          {"source", item.source},
          {"target", item.target},
          {"port", item.port == 0 ? "" : std::to_string(item.port)},
          {"location", item.location},
          {"details", shown.row.details},
          {"help", item.help},
          {"count", std::to_string(item.count)},
          {"first_seen", utc_text(item.first_seen)},
          {"last_seen", utc_text(item.last_seen)},
          {"confidence", item.confidence ? short_number(*item.confidence) : ""},
          {"calibrated", short_number(shown.confidence)},
          {"score", fixed_number(shown.score, 1)},
          {"reason", shown.reason},
          {"state", std::string(shown.state)},
          {"group", shown.row.record.group}};
}

std::string unless_empty(std::string_view prefix, const std::string& text) {
  return text.empty() ? text : concat({prefix, text});
}

}  // namespace

void print_finding_table(const finding_page& page, cli::console& io) {
  cli::table rows({{"id", true},
                   {"score", true},
                   {"severity"},
                   {"count", true},
                   {"state"},
                   {"rule", false, true}});
  for (const shown_finding& shown : page.findings) {
    const finding& item = shown.row.record.item;
    rows.add({{shown.row.record.id},
              {fixed_number(shown.score, 1)},
              {std::string(to_string(item.level)),
               item.level >= severity::high ? cli::ink::bad : cli::ink::plain},
              {std::to_string(item.count)},
              {std::string(shown.state)},
              {clean_text(item.rule)}});
    const std::string subject =
        concat({unless_empty(" from ", item.source), unless_empty(" to ", item.target),
                unless_empty(" at ", item.location)});
    for (const std::string& line : {item.summary, subject, shown.reason}) {
      if (!line.empty()) rows.note(clean_text(trimmed(line)), 1);
    }
  }
  print_table(io, rows);
  if (!page.next_offset) return;
  io.out << fmt::format("{} more with --offset {}\n", page.total - *page.next_offset,
                        *page.next_offset);
}

void print_finding_array(const finding_page& page, cli::console& io) {
  io.out << '[';
  for (const shown_finding& shown : page.findings) {
    io.out << (&shown == page.findings.data() ? "" : ",\n") << json_text(shown);
  }
  io.out << "]\n";
}

void print_finding_csv(const finding_page& page, cli::console& io) {
  io.out << join(shown_fields({}), ",", &shown_field::first) << "\r\n";
  for (const shown_finding& shown : page.findings) {
    io.out << join(shown_fields(shown), ",", [](const shown_field& field) {
      return cli::csv_cell(field.second);
    }) << "\r\n";
  }
}

void print_finding(const finding_details& details, cli::console& io) {
  for (const auto& [name, text] : shown_fields(details.shown)) {
    if (!text.empty()) io.out << fmt::format("{:12}{}\n", name, clean_text(text));
  }
  for (const finding_feedback& entry : details.feedback) {
    const std::string line = fmt::format(
        "feedback    {} by {}, {}{}{}{}", to_string(static_cast<verdict>(entry.verdict)),
        entry.user, utc_text(entry.time_ms / 1000), unless_empty(", name ", entry.corrected_name),
        unless_empty(", field ", entry.corrected_field), unless_empty(": ", entry.comment));
    io.out << clean_text(line) << '\n';
  }
}

}  // namespace troupe::learning
