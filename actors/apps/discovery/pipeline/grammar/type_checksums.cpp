#include "actors/apps/discovery/pipeline/grammar/type_checksums.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>

#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::grammar {

namespace {

std::size_t count_holding(const found_checksum& checksum, std::span<const scope> messages) {
  return static_cast<std::size_t>(std::ranges::count_if(
      messages, [&](const scope& message) { return checksum.holds_in(message.bytes); }));
}

bool holds_in_most(const found_checksum& checksum, std::span<const scope> messages) {
  return !messages.empty() && 2 * count_holding(checksum, messages) >= messages.size();
}

/// Whether a checksum that was fitted to these messages holds in so many that chance is ruled out. Equal
/// checksums count once, and those of nothing but zeros do not count.
bool is_proven(const found_checksum& checksum, std::span<const scope> messages,
               std::size_t min_bits) {
  std::set<std::string_view> values;
  for (const auto& message : messages) {
    const auto offset = checksum.position.offset_in(message.size());
    if (offset && checksum.holds_in(message.bytes) &&
        !are_zeros(parser::covered_bytes(checksum.rule, message.bytes, *offset)))
      values.insert(as_text(message.bytes.subspan(*offset, checksum.position.width)));
  }
  return values.size() * checksum.rule.bits >= min_bits && holds_in_most(checksum, messages);
}

std::optional<found_checksum> with_other_start(found_checksum checksum,
                                               std::span<const scope> messages) {
  for (checksum.rule.from = 0; checksum.rule.from <= max_skipped_bytes; ++checksum.rule.from)
    if (is_proven(checksum, messages, 16)) return checksum;
  return std::nullopt;
}

std::optional<found_checksum> with_other_offset(found_checksum checksum,
                                                std::span<const scope> messages) {
  auto& offset = checksum.position.distance;
  for (offset = 2; offset <= max_inner_offset; ++offset)
    if (is_proven(checksum, messages, 16)) return checksum;
  return std::nullopt;
}

std::optional<found_checksum> with_other_unsent_bytes(found_checksum checksum,
                                                      std::span<const scope> messages) {
  auto& [position, order, rule] = checksum;
  for (const auto& message : subsample(messages, 2)) {
    const auto offset = position.offset_in(message.size());
    if (!offset) continue;
    const auto stored = position.value_of(message.bytes.subspan(*offset, position.width), order);
    const auto expected = parser::expected_checksum(rule, message.bytes, *offset, position.width);
    if (!stored || !expected) continue;
    rule.final_xor ^= static_cast<std::uint32_t>(*stored) ^ *expected;
    if (is_proven(checksum, messages, rule.bits + 16)) return checksum;
  }
  return std::nullopt;
}

}  // namespace

std::optional<found_checksum> adapt_checksum(found_checksum checksum,
                                             std::span<const scope> messages) {
  const auto subset = subsample(messages, 16);
  if (holds_in_most(checksum, subset)) return checksum;
  if (checksum.rule.unsent_zeros > 0) return with_other_unsent_bytes(checksum, subset);
  if (checksum.position.ends_range()) return with_other_offset(checksum, subset);
  return with_other_start(checksum, subset);
}

field describe_checksum(const found_checksum& checksum) {
  field out;
  out.name = "checksum";
  out.kind = field_kind::checksum;
  out.size.bytes = checksum.position.width;
  out.order = checksum.order;
  out.sums = checksum.rule;
  if (checksum.rule.written == checksum_relation::encoding::hex)
    out.number.written = number_format::digits::hex;
  out.confidence = 0.99;
  return out;
}

type_checksums::type_checksums(const std::optional<found_checksum>& common,
                               std::size_t message_count, const work_context& work)
    : message_count_(message_count),
      work_(work),
      searches_left_(work.effort == quality_mode::accurate ? 3 : 0) {
  if (common) known_.push_back(*common);
}

std::optional<found_checksum> type_checksums::of_type(std::span<const scope> messages) {
  constexpr std::uint32_t min_messages = 6;
  for (const auto& checksum : known_)
    if (auto adapted = adapt_checksum(checksum, messages)) return adapted;
  if (searches_left_ == 0 || messages.size() == message_count_ ||
      distinct_contents(messages, min_messages) < min_messages)
    return std::nullopt;
  --searches_left_;
  auto found = find_checksum(messages, work_, checksum_extent::one_type);
  if (found) known_.push_back(*found);
  return found;
}

}  // namespace troupe::grammar
