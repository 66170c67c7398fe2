#include "runtime/apps/discovery/cli/report/group_report.hpp"

#include <algorithm>
#include <numeric>

#include <troupe/support/clean_text.hpp>
#include "actors/apps/discovery/ingest/framing_choice.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

std::string size_of(const traffic_group& input) {
  auto out = counted(input.messages.size(), "message") + ", " + byte_count(input.bytes.size()) +
             " in " + counted(input.flows.size(), "flow");
  if (input.messages_seen > input.messages.size()) {
    out += " (a sample of " + counted(input.messages_seen, "message") + ", " +
           byte_count(input.bytes_seen) + ")";
  }
  return out;
}

}  // namespace

std::vector<std::size_t> by_frequency(const format& grammar) {
  std::vector<std::size_t> order(grammar.types.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::stable_sort(order, std::greater{},
                           [&](auto index) { return grammar.types[index].seen; });
  return order;
}

std::string heading(std::string_view title, std::string_view remark, const style& style) {
  std::string out = '\n' + paint(style, ink::heading, title);
  if (!remark.empty()) out += "  " + paint(style, ink::dim, remark);
  return out + '\n';
}

std::string header_section(const group_view& view, const style& style) {
  std::string rule;
  for (std::size_t column = 0; column < style.width; ++column) rule += symbol(style, "━", "=");
  const auto& input = *view.input;
  std::string out = paint(style, ink::heading, rule) + '\n';
  out += paint(style, ink::strong, clean_text(input.name)) + "  " + size_of(input) + '\n';
  out += paint(style, ink::dim, "framing: ") + describe(input.frames);
  if (input.frames.explained_share < 1)
    out += " (" + percent(input.frames.explained_share) + " of the bytes)";
  if (input.frames.skipped_bytes > 0)
    out += ", " + byte_count(input.frames.skipped_bytes) + " skipped";
  if (input.frames.confidence < 1)
    out += ", " + paint(style, score_ink(input.frames.confidence),
                        percent(input.frames.confidence) + " sure");
  if (!input.frames.text.empty())
    out += "\n         " + clean_text(ingest::framing_option(input.frames));
  return out + '\n';
}

std::string group_line(const traffic_group& input, std::string_view reason, const style& style) {
  std::uint64_t packets = 0;
  for (const auto& flow : input.flows) packets += flow.packets;
  std::string out = paint(style, ink::strong, clean_text(input.name)) + "  " +
                    (input.messages.empty()
                         ? counted(input.flows.size(), "flow") + ", " + counted(packets, "packet")
                         : size_of(input));
  return out + ": " + paint(style, ink::doubtful, clean_text(reason)) + '\n';
}

std::string unused_section(const std::vector<unused_input>& unused, const style& style) {
  if (unused.empty()) return {};
  auto out = heading("Not used", "", style);
  for (const auto& one : unused) {
    for (const auto& part : wrapped(unused_text(one), style.width - 2)) out += "  " + part + '\n';
  }
  return out;
}

std::string group_report(const group_view& view, const style& style) {
  const auto& found = view.result->found;
  std::string out = header_section(view, style) + verdict_section(view, style);
  if (found.grammar) out += types_section(*found.grammar, style);
  out += type_pages(view, style);
  if (style.explain) out += order_section(view, style);
  out += violations_section(view, style);
  out += unused_section(view.input->unused, style);
  return style.explain || view.result->partial ? out + time_section(*view.result, style) : out;
}

}  // namespace troupe::cli
