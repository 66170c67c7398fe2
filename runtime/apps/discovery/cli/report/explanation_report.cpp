#include "runtime/apps/discovery/cli/report/explanation_report.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_report.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::cli {
namespace {

using explanation::decision;
using explanation::salient_message;

std::string indented_text(std::string_view text, const style& style) {
  std::string out;
  for (const std::string& line : wrapped(clean_text(text), style.width - 2))
    out += concat({"  ", line, "\n"});
  return out;
}

// Marks say the same as the colours, for files and for those who cannot tell them apart.
std::string salient_rows(const salient_message& message, double scale, const style& style) {
  constexpr std::size_t row_bytes = 16;
  constexpr std::array marks{"--", " -", "  ", " +", "++"};
  constexpr std::array backgrounds{208, 223, 0, 153, 75};  // orange to blue, of 256 colours
  std::string out;
  for (std::size_t begin = 0; begin < message.bytes.size(); begin += row_bytes) {
    std::string bytes = paint(style, ink::dim, fmt::format("{:8} ", message.offset + begin));
    std::string signs(9, ' ');
    for (std::size_t i = begin; i < std::min(begin + row_bytes, message.bytes.size()); ++i) {
      const auto level = static_cast<std::size_t>(
          std::ranges::count_if(std::array{-0.5, -0.15, 0.15, 0.5},
                                [&](double edge) { return message.saliency[i] > edge * scale; }));
      bytes +=
          style.colour && backgrounds[level] != 0
              ? fmt::format(" \x1b[30;48;5;{}m{:02x}\x1b[0m", backgrounds[level], message.bytes[i])
              : fmt::format(" {:02x}", message.bytes[i]);
      signs += concat({" ", marks[level]});
    }
    signs.erase(signs.find_last_not_of(' ') + 1);
    if (!signs.empty()) out += concat({bytes, "\n", signs, "\n"});
    if (signs.empty() && (begin == 0 || style.show_all)) out += concat({bytes, "\n"});
  }
  return out;
}

std::string reasons_and_bytes(const decision& explained, const style& style) {
  const std::string title = clean_text(concat({explained.subject, ": ", explained.answer}));
  std::string out = concat({"\n  ", paint(style, ink::strong, title), "\n",
                            indented_text(join(explained.reasons, " "), style)});
  double scale = 1e-9;
  for (const salient_message& message : explained.messages)
    for (const double value : message.saliency) scale = std::max(scale, std::abs(value));
  for (std::size_t number = 1; const salient_message& message : explained.messages) {
    std::string caption = fmt::format("    message {}, {}", number++, to_string(message.dir));
    if (message.attention) caption += concat({", attention ", percent(*message.attention)});
    if (explained.messages.size() > 1) out += concat({paint(style, ink::dim, caption), "\n"});
    out += salient_rows(message, scale, style);
  }
  return out;
}

std::string path_table(std::span<const explanation::path_step> path, const style& style) {
  table rows({{"step"}, {"passed on", false, true}});
  for (const auto& [name, passed] : path) rows.add({{name}, {clean_text(passed)}});
  return rows.text(style, 2);
}

}  // namespace

std::string decision_report(const decision& explained, const style& style) {
  std::string out = reasons_and_bytes(explained, style);
  if (explained.output.empty()) return out;
  const std::string parts = join(explained.confidence_parts, ", ", [](const auto& part) {
    return fmt::format("{} {:+.1f}", part.name, 100 * part.value);
  });
  out += indented_text(fmt::format("Confidence {:.1f} %: {}", 100 * explained.confidence, parts),
                       style);
  table rows({{clean_text(explained.output), true}, {"member"}, {"feature", false, true}});
  rows.add(
      {{fmt::format("{:+.2f}", explained.expected)}, {}, {"expected without evidence", ink::dim}});
  for (const auto& [name, value, member, input] : explained.features)
    rows.add({{fmt::format("{:+.2f}", value)}, {member}, {clean_text(name)}});
  rows.add({{fmt::format("{:+.2f}", explained.value), ink::strong}, {}, {"in all", ink::dim}});
  return concat({out, "\n", rows.text(style, 2), "\n", path_table(explained.path, style)});
}

std::string explanation_report(const explanation::group_explanation& explained,
                               const style& style) {
  std::string out = heading("Explanation", "+ speaks for an answer, - against it", style) +
                    path_table(explained.path, style);
  for (const decision& each : explained.protocol) out += decision_report(each, style);
  for (const decision& each : explained.format)
    out += (style.show_all ? decision_report : reasons_and_bytes)(each, style);
  if (explained.further_borders > 0) {
    out += fmt::format("\n  Not explained: {}{}\n",
                       counted(explained.further_borders, "further border"),
                       style.show_all ? "" : "; see --full");
  }
  for (const std::string& reason : explained.missing)
    out += concat({"\n", indented_text(concat({"Missing for the ", reason}), style)});
  return out;
}

}  // namespace troupe::cli
