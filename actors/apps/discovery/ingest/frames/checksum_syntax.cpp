#include "actors/apps/discovery/ingest/frames/checksum_syntax.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <type_traits>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::frames {
namespace {

using checksum_encoding = checksum_relation::encoding;

// In the order of `checksum_relation::algorithm`.
constexpr auto algorithm_words = std::to_array<std::string_view>(
    {"sum", "xor", "crc", "shift", "internet", "fletcher", "adler", "nibble-sum", "nibble-xor",
     "crc-byte", "digest", "backward-digest"});

constexpr auto encoding_words = std::to_array<std::pair<std::string_view, checksum_encoding>>(
    {{":hex", checksum_encoding::hex},
     {":bcd", checksum_encoding::bcd},
     {":low", checksum_encoding::low_bits},
     {":high", checksum_encoding::high_bits}});

std::string plain_name(std::string_view catalogue_name) {
  std::string name(catalogue_name);
  for (char& letter : name) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
    if (letter == ' ') letter = '-';
  }
  return name;
}

// Calls `visit(word, member, default value, base of its digits)` for each parameter of an algorithm.
template <class Relation, class Visit>
void for_each_parameter(Relation& rule, Visit visit) {
  visit(":bits=", rule.bits, 8U, 10);
  visit(":poly=", rule.polynomial, 0U, 16);
  visit(":init=", rule.init, 0U, 16);
  visit(":reflected", rule.reflected, 0U, 0);
  visit(":negated", rule.negated, 0U, 0);
  visit(":mod=", rule.modulus, 0U, 10);
  visit(":xorout=", rule.final_xor, 0U, 16);
  visit(":zeros=", rule.unsent_zeros, 0U, 10);
  visit(":crc-bits=", rule.crc_bits, 0U, 10);
  visit(":crc-shift=", rule.crc_shift, 0U, 10);
}

std::string algorithm_text(const checksum_relation& rule) {
  const auto catalogue = parser::checksum_catalogue();
  const auto named = std::ranges::find(catalogue, rule, &parser::named_checksum::rule);
  if (named != catalogue.end()) return plain_name(named->name);
  std::string text(algorithm_words.at(static_cast<std::size_t>(rule.kind)));
  for_each_parameter(rule, [&](std::string_view word, auto member, std::uint32_t usual, int base) {
    const auto value = static_cast<std::uint32_t>(member);
    if (value == usual) return;
    text += word;
    if (base == 10) text += std::to_string(value);
    if (base == 16) text += concat({"0x", hex_number(value, 2)});
  });
  return text;
}

std::optional<checksum_relation> algorithm_named(std::string_view name) {
  for (const parser::named_checksum& known : parser::checksum_catalogue())
    if (equal_ignoring_case(name, plain_name(known.name)) || equal_ignoring_case(name, known.name))
      return known.rule;
  const auto* const word = std::ranges::find(algorithm_words, plain_name(name));
  if (word == algorithm_words.end()) return std::nullopt;
  return checksum_relation{
      .kind = static_cast<checksum_relation::algorithm>(word - algorithm_words.begin())};
}

// Reads an option such as ":tail2" or ":poly=0x31" into `member`. Returns false if it is another, or out of range.
template <class Member>
bool read_member(std::string_view option, std::string_view word, Member& member) {
  if constexpr (std::is_same_v<Member, bool>) {
    member = member || option == word;
    return option == word;
  } else {
    if (!option.starts_with(word)) return false;
    option.remove_prefix(word.size());
    const std::optional<Member> value = option.starts_with("0x")
                                            ? parse_number<Member>(option.substr(2), 16)
                                            : parse_number<Member>(option);
    member = value.value_or(member);
    return value.has_value();
  }
}

bool read_position(std::string_view option, checksum_field& field) {
  std::uint8_t bytes = 0;  // Offsets in a framing go up to 255.
  if (read_member(option, "@", bytes)) {
    field.from = bytes;
  } else if (read_member(option, ":gap", bytes)) {
    field.gap_bytes = bytes;
  } else if (read_member(option, ":tail", bytes)) {
    field.trailing_bytes = bytes;
  } else if (read_member(option, ":at", bytes)) {
    field.offset = bytes;
  } else {
    return read_member(option, ":own", field.covers_own_byte) ||
           read_member(option, ":header", field.covers_only_header);
  }
  return true;
}

bool read_checksum_option(std::string_view option, checksum_field& field) {
  bool is_read = option == ":be" || read_member(option, ":le", field.little_endian) ||
                 read_position(option, field);
  for_each_parameter(field.algorithm, [&](std::string_view word, auto& member, std::uint32_t, int) {
    is_read = is_read || read_member(option, word, member);
  });
  for (const auto& [word, written] : encoding_words) {
    if (option != word || field.written != checksum_encoding::binary) continue;
    field.written = written;
    is_read = true;
  }
  return is_read;
}

bool is_consistent(const checksum_field& field) {
  checksum_relation rule = field.algorithm;
  rule.written = field.written;
  if (!parser::is_computable(rule)) return false;
  if (field.covers_own_byte && (rule.bits >= 8 || field.offset || field.gap_bytes > 0))
    return false;
  return field.offset ? field.gap_bytes == 0 : !field.covers_only_header;
}

}  // namespace

std::string to_string(const checksum_field& field) {
  std::string text = concat({algorithm_text(field.algorithm), field.little_endian ? ":le" : ""});
  for (const auto& [word, written] : encoding_words)
    if (written == field.written) text += word;
  if (field.from > 0) text += concat({"@", std::to_string(field.from)});
  if (field.offset) text += concat({":at", std::to_string(*field.offset)});
  if (field.covers_only_header) text += ":header";
  if (field.covers_own_byte) text += ":own";
  if (field.gap_bytes > 0) text += concat({":gap", std::to_string(field.gap_bytes)});
  if (field.trailing_bytes > 0) text += concat({":tail", std::to_string(field.trailing_bytes)});
  return text;
}

std::optional<checksum_field> parse_checksum_field(std::string_view text) {
  const auto take_word = [&text] {
    const std::string_view word = text.substr(0, text.find_first_of(":@", 1));
    text.remove_prefix(word.size());
    return word;
  };
  const std::optional<checksum_relation> algorithm = algorithm_named(take_word());
  if (!algorithm) return std::nullopt;
  checksum_field field{.algorithm = *algorithm};
  while (!text.empty())
    if (!read_checksum_option(take_word(), field)) return std::nullopt;
  return is_consistent(field) ? std::optional(field) : std::nullopt;
}

}  // namespace troupe::frames
