#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_facts.hpp"
#include "runtime/apps/discovery/cli/report/group_report.hpp"

namespace troupe::cli {
namespace {

// One line of the box: a label and pieces of text with their meanings.
struct line {
  std::string_view label;
  std::vector<std::pair<std::string, ink>> pieces;
};

// Returns the line, filled to `available` columns. Pieces that do not fit are left out as a whole;
// only the first one is cut.
std::string boxed(const line& line, const style& style, std::size_t available) {
  constexpr std::size_t label_width = 12;
  std::string out = paint(style, ink::dim, fitted(line.label, label_width));
  std::size_t used = label_width;
  for (const auto& [text, meaning] : line.pieces) {
    const auto width = columns_of(text);
    if (used + width > available) {
      if (used != label_width) break;
      out += paint(style, meaning, truncated(text, available - used));
      used = available;
      break;
    }
    out += paint(style, meaning, text);
    used += width;
  }
  return out + std::string(available - used, ' ');
}

line protocol_line(const classification* protocol) {
  if (protocol == nullptr) return {"protocol", {{"not classified", ink::dim}}};
  const auto& best = protocol->overall;
  line out{"protocol", {}};
  if (best.label) {
    out.pieces.emplace_back(clean_text(*best.label), ink::strong);
    out.pieces.emplace_back("  " + percent(best.confidence), score_ink(best.confidence));
    if (best.named_by != verdict::source::payload)
      out.pieces.emplace_back(concat({"  by ", to_string(best.named_by)}), ink::plain);
  } else {
    out.pieces.emplace_back("unknown", ink::doubtful);
    out.pieces.emplace_back("  no candidate is sure enough", ink::dim);
  }
  std::string other_candidates;
  for (const auto& candidate : best.candidates) {
    if (candidate.label == best.label || candidate.confidence < 0.01) continue;
    other_candidates += (other_candidates.empty() ? "" : ", ") + clean_text(candidate.label) + " " +
                        percent(candidate.confidence);
  }
  if (!other_candidates.empty()) {
    out.pieces.emplace_back((best.label ? "   next: " : "   closest: ") + other_candidates,
                            ink::dim);
  }
  return out;
}

line evidence_line(const classification& protocol) {
  return {"", {{join(protocol.overall.evidence, "; ", clean_text), ink::dim}}};
}

line content_line(const traffic_statistics& stats) {
  line out{"content", {{std::string(to_string(stats.content)), ink::strong}}};
  out.pieces.emplace_back("  " + fixed_number(stats.entropy, 2) + " bits per byte, " +
                              percent(stats.printable_share) + " printable",
                          ink::plain);
  for (const auto& evidence : stats.content_evidence) {
    // The line already shows the entropy.
    if (evidence.find("bits per byte") != evidence.npos) continue;
    out.pieces.emplace_back("   " + clean_text(evidence), ink::dim);
    break;
  }
  return out;
}

std::size_t leaves_in(const body& elements) {
  std::size_t count = 0;
  for (const auto& element : elements) {
    if (const auto* repeated = std::get_if<list>(&element.node)) {
      count += leaves_in(repeated->item);
    } else if (const auto* picked = std::get_if<choice>(&element.node)) {
      for (const auto& [value, inner] : picked->cases) count += leaves_in(inner);
      count += leaves_in(picked->otherwise);
    } else {
      ++count;
    }
  }
  return count;
}

line trees_line(const format& grammar, const group_facts& facts) {
  const auto trees = std::ranges::count_if(facts.encoded, &encodings::encoded_type::explains_type);
  std::size_t others = 0;
  for (std::size_t type = 0; type < grammar.types.size(); ++type)
    others += facts.tree_of(type) == nullptr ? 1U : 0U;
  std::string text = counted(static_cast<std::size_t>(trees), "tree") + " of values";
  if (others > 0) text += ", and " + counted(others, "message type") + " with fields";
  return {"format", {{text, ink::strong}}};
}

line format_line(const findings& found, const group_facts& facts) {
  if (!found.grammar) return {"format", {{"none found: the content is opaque", ink::doubtful}}};
  const auto& grammar = *found.grammar;
  if (facts.has_trees) return trees_line(grammar, facts);
  std::size_t fields = 0;
  for (const auto& type : grammar.types) fields += leaves_in(type.elements);
  line out{"format", {}};
  out.pieces.emplace_back(counted(grammar.types.size(), "message type") + ", " +
                              counted(fields, "field") + (grammar.is_text ? ", text" : ""),
                          ink::strong);
  if (found.parse) {
    out.pieces.emplace_back(
        "   explains " + percent(found.parse->explained_share) + " of the bytes", ink::dim);
  }
  return out;
}

line parse_line(const parse_report& parse) {
  const double ratio =
      parse.messages == 0 ? 0
                          : static_cast<double>(parse.parsed) / static_cast<double>(parse.messages);
  return {"parsed",
          {{std::to_string(parse.parsed) + " of " + counted(parse.messages, "message"),
            ratio < 1 ? score_ink(ratio) : ink::plain},
           {"  " + counted(parse.fields, "field value"), ink::dim}}};
}

// The confidences of the format and of the whole result are left out, and so is the number of messages that fit the
// format that was learned from them. None of these tells a right format from a wrong one.
line analysis_line(const discovery_result& result) {
  line out{"analysis", {}};
  out.pieces.emplace_back(concat({"mode ", to_string(result.mode)}), ink::plain);
  out.pieces.emplace_back(
      concat({", ", time_span(result.elapsed), " (limit ", time_span(result.budget), ")"}),
      result.in_time ? ink::plain : ink::bad);
  if (!result.in_time) out.pieces.emplace_back(", late", ink::bad);
  if (result.partial) out.pieces.emplace_back(", partial", ink::doubtful);
  if (result.from_cache) out.pieces.emplace_back(", from the cache", ink::dim);
  // The fallback "partial" is not shown here: the list of stages says what is missing.
  if (result.fallback_used == fallback::cached || result.fallback_used == fallback::fast) {
    out.pieces.emplace_back(", fallback " + std::string(to_string(result.fallback_used)) + " (" +
                                result.fallback_why + ")",
                            ink::doubtful);
  }
  return out;
}

std::vector<line> lines_of(const discovery_result& result, const group_facts& facts) {
  const auto& found = result.found;
  std::vector<line> lines{protocol_line(found.protocol.get())};
  // Readers take the evidence for a rejected candidate as a finding about their protocol.
  if (found.protocol && found.protocol->overall.label &&
      !found.protocol->overall.evidence.empty()) {
    lines.push_back(evidence_line(*found.protocol));
  }
  if (found.stats) lines.push_back(content_line(*found.stats));
  lines.push_back(format_line(found, facts));
  if (found.parse && !facts.has_only_trees) lines.push_back(parse_line(*found.parse));
  lines.push_back(analysis_line(result));
  return lines;
}

std::string edge(const style& style, std::string_view left, std::string_view right) {
  std::string out(left);
  for (std::size_t at = 2; at < style.width; ++at) out += symbol(style, "─", "-");
  return out + std::string(right);
}

}  // namespace

std::string verdict_section(const group_view& view, const group_facts& facts, const style& style) {
  const auto side = std::string(symbol(style, "│", "|"));
  std::string out = edge(style, symbol(style, "╭", "+"), symbol(style, "╮", "+")) + '\n';
  for (const auto& one : lines_of(*view.result, facts)) {
    out += side + ' ' + boxed(one, style, style.width - 4) + ' ' + side + '\n';
  }
  return out + edge(style, symbol(style, "╰", "+"), symbol(style, "╯", "+")) + '\n';
}

}  // namespace troupe::cli
