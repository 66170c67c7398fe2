#include "actors/apps/assessment/message_guards.hpp"

#include <fmt/core.h>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <bitset>
#include <cmath>

#include "actors/apps/assessment/byte_run.hpp"
#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/for_each_leaf.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"

namespace troupe::assessment {
namespace {

constexpr std::size_t min_column_messages = 8;
constexpr std::size_t min_guard_messages =
    16;  // With fewer, checksums and counters are often missed.
constexpr std::size_t min_tag_bytes = 4;
constexpr std::size_t max_guard_offset = 128;

using payload_list = std::vector<std::string>;

std::vector<std::uint8_t> column_of(const payload_list& payloads, std::size_t offset,
                                    bool from_end) {
  std::vector<std::uint8_t> column;
  for (const std::string& bytes : payloads) {
    if (offset < bytes.size())
      column.push_back(
          static_cast<std::uint8_t>(bytes[from_end ? bytes.size() - 1 - offset : offset]));
  }
  return column;
}

/// Whether a column has nearly as many different values as random bytes would have, in most of their range.
bool is_noise(const std::vector<std::uint8_t>& column) {
  if (column.size() < min_column_messages) return false;
  std::bitset<256> values;
  for (const std::uint8_t value : column) values.set(value);
  const double expected = 256 * (1 - std::pow(255.0 / 256, static_cast<double>(column.size())));
  return static_cast<double>(values.count()) >= 0.7 * expected &&
         std::ranges::max(column) - std::ranges::min(column) > 96;
}

bool counts_upwards(const std::vector<std::uint8_t>& column) {
  std::size_t steps = 0;
  for (std::size_t index = 1; index < column.size(); ++index) {
    if (static_cast<std::uint8_t>(column[index] - column[index - 1] - 1) < 64) ++steps;
  }
  return column.size() >= min_column_messages && steps * 4 >= column.size() * 3;
}

void examine_columns(const payload_list& payloads, message_guards& guards) {
  for (const bool from_end : {false, true}) {
    std::size_t row = 0;
    for (std::size_t offset = 0; offset < max_guard_offset; ++offset) {
      const auto column = column_of(payloads, offset, from_end);
      row = is_noise(column) ? row + 1 : 0;
      guards.noise_bytes = std::max(guards.noise_bytes, row);
      guards.has_counter = guards.has_counter || counts_upwards(column);
    }
  }
  // In text, a tag is a long word in hexadecimal or base64.
  static const byte_pattern encoded(R"([0-9a-fA-F]{16}|[\w+/]{22})");
  if (std::ranges::count_if(payloads,
                            [](const std::string& bytes) { return encoded.occurs_in(bytes); }) *
          2 >
      std::ssize(payloads))
    guards.noise_bytes = std::max(guards.noise_bytes, min_tag_bytes);
}

void examine_fields(const format& inferred, message_guards& guards) {
  for (const message_type& type : inferred.types) {
    parser::for_each_leaf<field>(type.elements, [&](const field& leaf) {
      if (leaf.sums && guards.checksum == nullptr) guards.checksum = &leaf;
      if (leaf.kind == field_kind::sequence || leaf.kind == field_kind::timestamp)
        guards.has_counter = true;
    });
  }
}

}  // namespace

message_guards find_guards(const traffic_group& group, std::span<const std::uint32_t> sample,
                           const format& inferred) {
  message_guards guards{.distinct = sample.size()};
  examine_fields(inferred, guards);
  const auto reader = parser::message_parser::borrowing(inferred);
  std::map<std::uint32_t, payload_list> by_type;
  std::map<direction, payload_list> by_direction;  // for types that have too few messages
  for (const std::uint32_t index : sample) {
    const message& each = group.messages[index];
    const parsed_message parsed = reader.parse(group.payload(each), each.dir);
    std::string bytes(as_text(group.payload(each)));
    guards.packets.push_back(each.source);
    for (const parsed_field& leaf : parsed.fields) {
      if (leaf.kind != field_kind::checksum || guards.checksum == nullptr) continue;
      bytes.replace(leaf.offset, leaf.size, leaf.size, '\0');
      guards.checksum_packets.push_back(each.source);
    }
    by_type[parsed.type].push_back(bytes);
    by_direction[each.dir].push_back(std::move(bytes));
  }
  for (const auto& [type, payloads] : by_type) examine_columns(payloads, guards);
  for (const auto& [sender, payloads] : by_direction) examine_columns(payloads, guards);
  return guards;
}

void assess_guards(const message_guards& guards, group_assessment& report) {
  const auto leave_open = [&](std::string_view reason) {
    for (const check_id check :
         {check_id::no_integrity, check_id::unkeyed_checksum, check_id::replay})
      report.conclude(check, check_status::not_assessed, reason);
  };
  const auto add = [&](const point& weakness, const std::vector<std::uint64_t>& packets) {
    for (const std::uint64_t packet : packets) report.add(weakness, packet);
  };
  if (guards.noise_bytes >= min_tag_bytes)
    return leave_open("some bytes look random, and may be an authentication code or a nonce");
  if (guards.checksum != nullptr && guards.distinct >= min_column_messages) {
    add({.check = check_id::unkeyed_checksum,
         .field = guards.checksum->name,
         .evidence = fmt::format("The only check that was found is {}. It needs no key.",
                                 parser::describe(*guards.checksum->sums))},
        guards.checksum_packets);
    report.conclude(check_id::no_integrity, check_status::not_seen, "messages have a checksum");
  }
  if (guards.distinct < min_guard_messages)
    return leave_open("fewer than 16 different messages are readable");
  if (guards.checksum == nullptr) {
    add({.check = check_id::no_integrity,
         .evidence =
             "No checksum was found, and no four bytes vary as an authentication code would."},
        guards.packets);
  }
  report.conclude(check_id::unkeyed_checksum, check_status::not_seen, "no checksum was found");
  if (guards.has_counter)
    return leave_open("messages have a counter or a clock, but the receiver may not check it");
  add({.check = check_id::replay,
       .level = severity::low,
       .evidence =
           "No counter, clock or nonce was found that tells a recorded message from a new one."},
      guards.packets);
}

}  // namespace troupe::assessment
