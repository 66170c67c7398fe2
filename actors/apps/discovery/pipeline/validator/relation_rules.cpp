#include "actors/apps/discovery/pipeline/validator/relation_rules.hpp"

#include <troupe/support/hex.hpp>

#include <array>
#include <optional>
#include <variant>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::validator {

namespace {

/// Returns the actual number of bytes or items that a field measures, or `nullopt` if they were not
/// parsed.
std::optional<std::uint64_t> covered_count(const parser::parse_tree& tree,
                                           const parser::parse_tree::parsed_body& run,
                                           const length_relation& relation, std::uint32_t field_end,
                                           std::size_t message_size) {
  using covers = length_relation::covers;
  if (relation.covered == covers::message) return message_size;
  if (relation.covered == covers::rest) return message_size - field_end;
  const auto& target = tree.extents[run.first_extent + relation.target];
  if (target.begin == parser::parse_tree::none) return std::nullopt;
  return relation.covered == covers::items ? target.item_count : target.end - target.begin;
}

/// Returns whether unit * value + bias == count, computed without overflow.
bool agrees(const length_relation& relation, std::uint64_t value, std::uint64_t count) {
  const auto units = static_cast<std::int64_t>(count) - relation.bias;
  if (units < 0 || units % relation.unit != 0) return false;
  return static_cast<std::uint64_t>(units) / relation.unit == value;
}

std::string mismatch_text(const length_relation& relation, std::uint64_t value,
                          std::uint64_t count) {
  using covers = length_relation::covers;
  constexpr std::array<std::string_view, 4> phrases{" bytes in the message", " bytes follow",
                                                    " bytes are there", " items are there"};
  static_assert(static_cast<std::size_t>(covers::items) == 3);
  auto text = "says " + std::to_string(value);
  if (relation.unit != 1) text += " times " + std::to_string(relation.unit);
  if (relation.bias != 0) text += " plus " + std::to_string(relation.bias);
  text += ", " + std::to_string(count);
  return text.append(phrases[static_cast<std::size_t>(relation.covered)]);
}

}  // namespace

std::string broken_relation(const parser::parse_tree& tree,
                            const parser::parse_tree::parsed_body& run, std::uint32_t element_index,
                            std::span<const std::uint8_t> message) {
  const auto& f = std::get<field>((*run.elements)[element_index].node);
  const auto& extent = tree.extents[run.first_extent + element_index];
  const auto size = extent.end - extent.begin;
  if (extent.begin == parser::parse_tree::none || size == 0 || size > 8) return {};
  const auto value = parser::read_number(message.subspan(extent.begin, size), f.order);
  if (f.measures) {
    const auto count = covered_count(tree, run, *f.measures, extent.end, message.size());
    if (count && !agrees(*f.measures, value, *count))
      return mismatch_text(*f.measures, value, *count);
  }
  // Where some flows or sizes compute the checksum differently, a wrong one proves nothing.
  if (f.sums && !f.unlisted) {
    const auto expected = parser::expected_checksum(*f.sums, message, extent.begin, size);
    const auto stored =
        parser::stored_checksum(*f.sums, message.subspan(extent.begin, size), f.order);
    if (!expected || !stored) return "the checksum or the bytes that it covers have a wrong digit";
    if (expected != stored)
      return parser::checksum_name(*f.sums) + " is " + hex_number(*expected) + ", the field says " +
             hex_number(*stored);
  }
  return {};
}

}  // namespace troupe::validator
