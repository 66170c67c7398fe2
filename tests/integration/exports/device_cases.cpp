#include "actors/discovery/pipeline/grammar/message_body.hpp"
#include "actors/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "tests/actors/discovery/pipeline/grammar/device_traffic.hpp"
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
        {grammar::describe_checksum({{.width = rule.skip_at_end}, byte_order::little, rule}, {})}};
    types[{std::string(1, static_cast<char>(size))}] = size - 8;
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
    const auto& rule = *leaf.source->sums;
    const auto stored = parser::stored_checksum(
        rule.written, tree.bytes.subspan(leaf.offset, leaf.size), leaf.order);
    verdicts.push_back(
        stored && stored == parser::expected_checksum(rule, tree.bytes, leaf.offset, leaf.size));
  }
  return verdicts;
}

std::vector<export_case> device_cases() {
  return {every_checksum(), inferred_case("hinted", battery_messages()),
          inferred_case("hex_text", as_hex_text(battery_messages())),
          inferred_case("escaped", with_escapes(battery_messages())),
          inferred_case("sentences", sentences())};
}

}  // namespace troupe
