#include <bit>

#include "actors/apps/discovery/pipeline/grammar/message_body.hpp"
#include "actors/apps/discovery/pipeline/grammar/type_checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/device_traffic.hpp"
#include "tests/integration/exports/export_case.hpp"

namespace troupe {
namespace {

using namespace test;  // NOLINT(google-build-using-namespace): the words of these tests

export_case inferred_case(std::string name, const std::vector<payload>& messages) {
  auto group = group_of(messages);
  if (name == "hinted")
    group.hints = {{.name = "current",
                    .offset = 6,
                    .width = 2,
                    .order = byte_order::little,
                    .number = {.is_signed = true, .factor = 0.1, .bias = -40}}};
  export_case result{std::move(name), infer(group), {}};
  for (const auto& message : messages) result.samples.push_back({message});
  result.samples[1].bytes[9] ^= 1;
  return result;
}

/// The length of a message selects one type for each rule.
export_case every_checksum() {
  std::vector<checksum_relation> rules{
      {.kind = checksum_relation::algorithm::shift, .polynomial = 0x4b, .init = 0xff},
      {.modulus = 100, .written = checksum_relation::encoding::bcd}};
  for (const auto& entry : parser::checksum_catalogue()) rules.push_back(entry.rule);
  export_case result{"every_checksum", {}, {}};
  auto& [keywords, types, fallback] = result.message_format.type_selector;
  keywords = {{keyword::source::length, 0, 1}};
  std::mt19937_64 random(1);
  for (auto rule : rules) {
    const auto size = static_cast<std::uint32_t>(8 + types.size());
    rule.skip_at_end = rule.bits / 8;
    const auto data = noise(random, size - rule.skip_at_end);
    auto value = parser::checksum_function(rule)(data);
    if (rule.written == checksum_relation::encoding::bcd) value += value / 10 * 6;
    for (const auto damage : {0U, 1U})
      result.samples.push_back({data + little_endian(value ^ damage, rule.skip_at_end)});
    auto& type = result.message_format.types.emplace_back();
    type.name = std::to_string(size).insert(0, 1, 't');
    type.elements = {
        {grammar::constant_field("data", {data.begin(), data.end()}, 1)},
        {grammar::describe_checksum({{.width = rule.skip_at_end}, byte_order::little, rule})}};
    types[{std::string(1, static_cast<char>(size))}] = size - 8;
  }
  return result;
}

/// The length of a message selects one type for each rule. The checksum stands at offset 5, before other data.
export_case rare_checksums() {
  using enum checksum_relation::algorithm;
  using enum checksum_relation::encoding;
  const std::vector<checksum_relation> rules{
      {.kind = nibble_sum, .bits = 4, .init = 3, .written = low_bits},
      {.kind = nibble_sum,
       .bits = 4,
       .init = 5,
       .reflected = true,
       .negated = true,
       .written = high_bits},
      {.kind = nibble_xor, .from = 1, .bits = 4, .init = 9, .written = low_bits},
      {.kind = nibble_sum, .ends_at_field = true},
      {.bits = 7, .written = low_bits, .ends_at_field = true},
      {.from = 1, .init = 0x21, .reflected = true, .negated = true},
      {.kind = crc,
       .bits = 16,
       .polynomial = 0x1021,
       .init = 0xffff,
       .final_xor = 0x1234,
       .unsent_zeros = 2},
      {.kind = crc,
       .polynomial = 0x31,
       .reflected = true,
       .ends_at_field = true,
       .unsent_zeros = 1},
      {.kind = crc,
       .bits = 32,
       .polynomial = 0x04c11db7,
       .init = 1,
       .reflected = true,
       .unsent_zeros = 4},
      {.kind = crc_byte, .polynomial = 0x1021, .init = 0x1d0f, .crc_bits = 16},
      {.kind = crc_byte, .polynomial = 0x04c11db7, .init = 1, .reflected = true, .final_xor = 0x5a, .crc_bits = 32, .crc_shift = 24},
      {.kind = digest, .bits = 16, .polynomial = 0x8810, .init = 0x1234, .final_xor = 0x6d01},
      {.kind = digest, .bits = 32, .polynomial = 0x04c11db7, .init = 0x9abcdef1, .reflected = true},
      {.kind = backward_digest, .polynomial = 0x31, .init = 0xa7, .reflected = true, .final_xor = 3},
      {.kind = backward_digest, .bits = 32, .polynomial = 0xedb88320, .init = 0x87654321}};
  export_case result{"rare_checksums", {}, {}};
  auto& [keywords, types, fallback] = result.message_format.type_selector;
  keywords = {{keyword::source::length, 0, 1}};
  std::mt19937_64 random(1);
  for (const auto& rule : rules) {
    const auto size = static_cast<std::uint32_t>(12 + types.size());
    const auto width = (rule.bits + 7) / 8;
    const auto mask = parser::checksum_mask(rule);
    auto bytes = noise(random, size);
    const auto value = parser::expected_checksum(rule, bytes, 5, width).value();
    const auto other_bits = bytes[5] & (0xffU - mask);
    for (const auto damage : {0U, 1U}) {
      std::ranges::copy(big((value ^ damage) << std::countr_zero(mask) | other_bits, width),
                        &bytes[5]);
      result.samples.push_back({bytes});
    }
    auto& type = result.message_format.types.emplace_back();
    type.name = std::to_string(size).insert(0, 1, 't');
    type.elements = {
        {grammar::constant_field("before", {bytes.begin(), bytes.begin() + 5}, 1)},
        {grammar::describe_checksum({{.width = width}, byte_order::big, rule})},
        {grammar::constant_field("behind", {bytes.begin() + 5 + width, bytes.end()}, 1)}};
    types[{std::string(1, static_cast<char>(size))}] = size - 12;
  }
  return result;
}

}  // namespace

export_case without_escapes(export_case test_case) {
  if (const auto escapes = test_case.message_format.escapes)
    for (auto& sample : test_case.samples)
      sample.bytes = parser::unescape(*escapes, sample.bytes).bytes;
  test_case.message_format.escapes.reset();
  return test_case;
}

std::vector<bool> checksum_verdicts(const format& message_format,
                                    const export_case::sample& sample) {
  parser::parse_tree tree;
  parser::message_parser::borrowing(message_format).parse_into(tree, sample.bytes, sample.dir);
  std::vector<bool> verdicts;
  for (const auto& leaf : tree.leaves) {
    if (leaf.source == nullptr || !leaf.source->sums) continue;
    verdicts.push_back(
        parser::checksum_holds(*leaf.source->sums, tree.bytes, leaf.offset, leaf.size, leaf.order));
  }
  return verdicts;
}

std::vector<export_case> device_cases() {
  return {every_checksum(),
          inferred_case("hinted", battery_messages()),
          inferred_case("hex_text", as_hex_text(battery_messages())),
          inferred_case("escaped", with_escapes(battery_messages())),
          inferred_case("sentences", sentences()),
          rare_checksums()};
}

}  // namespace troupe
