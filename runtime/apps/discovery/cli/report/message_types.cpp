#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <set>

#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_report.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::cli {
namespace {

constexpr std::size_t max_listed_types = 16;  // rows, without --full

std::string subject_of(const keyword& word) {
  const auto first = std::to_string(word.offset);
  switch (word.from) {
    case keyword::source::bytes:
      return word.width == 1
                 ? "byte " + first
                 : "bytes " + first + "-" + std::to_string(word.offset + word.width - 1);
    case keyword::source::direction: return "direction";
    case keyword::source::word: return "word " + first;
    case keyword::source::length:
    case keyword::source::size: return "length";
    case keyword::source::tag: return "BER tag";
  }
  return {};
}

unsigned first_byte(std::string_view value) {
  return value.empty() ? 0U : static_cast<unsigned char>(value.front());
}

// The value of a `size` keyword is the number of bits of the message length: with b bits, the
// length is 2^(b-1) to 2^b - 1.
std::string length_class(std::string_view value) {
  const unsigned bits = std::min(first_byte(value), 32U);
  if (bits == 0) return "0";
  return std::to_string(1ULL << (bits - 1)) + ".." + std::to_string((1ULL << bits) - 1);
}

std::string value_of(const keyword& word, std::string_view value) {
  switch (word.from) {
    case keyword::source::direction: return first_byte(value) == 0 ? "to server" : "to client";
    case keyword::source::length: return std::to_string(first_byte(value));
    case keyword::source::size: return length_class(value);
    case keyword::source::word: return cli::quoted(value, 16);
    default: break;
  }
  if (value.empty()) return "missing";
  const auto is_visible = [](char c) { return is_printable(c) && c != ' '; };
  if (value.size() > 1 && std::all_of(value.begin(), value.end(), is_visible)) {
    return cli::quoted(value, 16);
  }
  return (value.size() == 1 ? "0x" : "") + hex_bytes(value, 8);
}

using keyword_values = std::vector<std::set<std::string>>;  // one set for each keyword

std::string alternatives(const std::set<std::string>& values_of_keyword) {
  constexpr std::size_t shown = 4;
  std::string out;
  std::size_t count = 0;
  for (const auto& value : values_of_keyword) {
    if (count++ == shown)
      return out + " or " + std::to_string(values_of_keyword.size() - shown) + " more";
    out += (out.empty() ? "" : " or ") + value;
  }
  return out;
}

std::string recognised_by(const selector& selector, const keyword_values& type_values,
                          bool is_fallback) {
  std::string out;
  for (std::size_t index = 0; index < type_values.size(); ++index) {
    if (type_values[index].empty()) continue;
    out += (out.empty() ? "" : ", ") + subject_of(selector.keywords[index]) + " = " +
           alternatives(type_values[index]);
  }
  if (out.empty()) return is_fallback && selector.types.empty() ? "every message" : "all others";
  return out;
}

std::vector<keyword_values> values_by_type(const format& grammar) {
  std::vector<keyword_values> out(grammar.types.size(),
                                  keyword_values(grammar.type_selector.keywords.size()));
  for (const auto& [tuple, type] : grammar.type_selector.types) {
    if (type >= out.size()) continue;
    const auto known = std::min(tuple.size(), grammar.type_selector.keywords.size());
    for (std::size_t at = 0; at < known; ++at) {
      out[type][at].insert(value_of(grammar.type_selector.keywords[at], tuple[at]));
    }
  }
  return out;
}

}  // namespace

std::string length_range(const message_type& type) {
  const auto min_length = std::to_string(type.shortest);
  return type.shortest == type.longest ? min_length
                                       : min_length + ".." + std::to_string(type.longest);
}

std::string types_section(const format& grammar, const style& style) {
  const auto type_values = values_by_type(grammar);
  const auto order = by_frequency(grammar);
  const std::size_t shown =
      style.show_all ? order.size() : std::min(order.size(), max_listed_types);

  table rows({{"type", false, true},
              {"messages", true, false},
              {"bytes", true, false},
              {"recognised by", false, true}});
  for (std::size_t rank = 0; rank < shown; ++rank) {
    const auto& type = grammar.types[order[rank]];
    rows.add({{clean_text(type.name), ink::strong},
              {std::to_string(type.seen)},
              {length_range(type)},
              {recognised_by(grammar.type_selector, type_values[order[rank]],
                             order[rank] == grammar.type_selector.fallback)}});
  }
  auto out = heading("Message types", "", style) + rows.text(style, 2);
  if (shown < order.size()) {
    out += "  " +
           paint(style, ink::dim,
                 "and " + counted(order.size() - shown, "rarer type") + " (--full shows all)") +
           '\n';
  }
  return out;
}

}  // namespace troupe::cli
