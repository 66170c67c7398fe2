#include "actors/apps/discovery/pipeline/validator/start_profile.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <variant>

namespace troupe::validator {

namespace {

/// The probability of a byte near the start of a message of any binary protocol, roughly.
double usual_probability(std::uint8_t byte) {
  if (byte == 0) return 0.25;
  return byte < 8 ? 0.2 / 7 : 0.55 / 248;
}

}  // namespace

start_profile::start_profile(const format& format)
    : format_(format), by_type_(format.types.size()) {
  for (std::size_t type = 0; type < by_type_.size(); ++type) {
    std::size_t offset = 0;
    for (const auto& element : format.types[type].elements) {
      const auto* leaf = std::get_if<field>(&element.node);
      if (leaf == nullptr || leaf->size.kind != size_rule::method::fixed || offset >= max_bytes)
        break;
      add_field(by_type_[type], *leaf, offset);
      offset += leaf->size.bytes;
    }
  }
  add_keywords(format.type_selector);
}

void start_profile::add_field(byte_sets& sets, const field& leaf, std::size_t offset) {
  constexpr std::uint64_t max_range = 64;  // A byte with more values says little.
  const std::size_t width = leaf.size.bytes;
  // Counters and clocks leave their ranges.
  if (leaf.kind == field_kind::sequence || leaf.kind == field_kind::timestamp) return;
  for (const auto& value : leaf.values)
    for (std::size_t i = 0; i < std::min({value.bytes.size(), width, max_bytes - offset}); ++i)
      sets[offset + i].set(as_bytes(value.bytes)[i]);
  if (!leaf.values.empty() || !leaf.minimum || !leaf.maximum || width > 8) return;
  for (std::size_t i = 0; i < std::min(width, max_bytes - offset); ++i) {
    const auto shift = 8 * (leaf.order == byte_order::big ? width - 1 - i : i);
    const auto low = *leaf.minimum >> shift;
    const auto range = (*leaf.maximum >> shift) - low;
    for (std::uint64_t step = 0; range < max_range && step <= range; ++step)
      sets[offset + i].set((low + step) % 256);
  }
}

void start_profile::add_keywords(const selector& pick) {
  for (const auto& [values, type] : pick.types) {
    for (std::size_t index = 0; index < values.size(); ++index) {
      const auto& key = pick.keywords[index];
      if (key.from != keyword::source::bytes) continue;
      for (std::size_t offset = key.offset; const auto byte : as_bytes(values[index]))
        if (offset < max_bytes) by_type_[type][offset++].set(byte);
    }
  }
}

double start_profile::surprise_bits(std::size_t offset, std::uint8_t byte) const {
  constexpr double min_chance_of_any = 0.05;
  double described = 0;  // messages
  double undescribed = 0;
  double with_byte = 0;
  for (std::size_t type = 0; type < by_type_.size(); ++type) {
    const auto& values = by_type_[type][offset];
    const auto seen = static_cast<double>(format_.types[type].seen);
    if (values[byte]) with_byte += seen / static_cast<double>(values.count());
    // The bytes of a type that was seen once are not described, however steady they are.
    if (values.any()) {
      described += seen;
    } else if (seen > 1) {
      undescribed += seen;
    }
  }
  if (described == 0) return 0;
  const auto chance_of_any =
      std::max(min_chance_of_any, (undescribed + 0.5) / (described + undescribed + 0.5));
  return -std::log2(chance_of_any +
                    (1 - chance_of_any) * with_byte / described / usual_probability(byte));
}

std::string start_profile::rejection_reason(const parser::selected_type& type,
                                            std::span<const std::uint8_t> message) const {
  const auto start = message.first(std::min(message.size(), max_bytes));
  std::size_t new_bytes = 0;
  for (std::size_t offset = 0; offset < start.size(); ++offset) {
    const auto& values = by_type_[type.type][offset];
    new_bytes += !values[start[offset]] && values.any() ? 1U : 0U;
  }
  if (type.known && new_bytes < min_new_bytes) return {};
  double surprise = 0;
  for (std::size_t offset = 0; offset < start.size(); ++offset)
    surprise += surprise_bits(offset, start[offset]);
  if (surprise <= max_surprise_bits) return {};
  return concat(
      {"the first ", std::to_string(start.size()), " bytes are unlike those of all message types"});
}

}  // namespace troupe::validator
