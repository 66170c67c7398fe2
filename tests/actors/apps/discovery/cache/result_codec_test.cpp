#include "actors/apps/discovery/cache/result_codec.hpp"

#include <gtest/gtest.h>
#include <xxhash.h>

#include <random>

namespace troupe::cache {
namespace {

using namespace std::chrono_literals;

constexpr content_hash key{11, 12};

discovery_result full() {
  discovery_result out;
  out.id = {7};
  out.trace = {1, 2};
  out.input = {3, 4};
  out.group = "UDP/53";
  out.mode = quality_mode::accurate;
  out.stages.push_back({.stage = stage_id::grammar,
                        .state = stage_report::outcome::cut_short,
                        .reason = "why",
                        .started = 3us,
                        .elapsed = 4us});
  out.stages.back().wanted = false;
  out.budget = 100ms;
  out.elapsed = 5ms;
  out.confidence = 0.25;
  auto stats = std::make_shared<traffic_statistics>();
  stats->histogram[255] = 9;
  stats->columns.push_back({.offset = 1,
                            .present = 2,
                            .distinct = 3,
                            .entropy = 4.5,
                            .most_common = 5,
                            .most_common_share = 0.5,
                            .constant = true,
                            .enumerated = false,
                            .counts_up = true});
  stats->frequent.push_back({std::string("\0\xff", 2), 4});
  stats->text_runs = {"abc", ""};
  stats->content = content_kind::text;
  out.found.stats = stats;
  auto grammar = std::make_shared<format>();
  message_type type;
  type.name = "t";
  field number;
  number.name = "f";
  number.kind = field_kind::checksum;
  number.values = {{"\x01", 2}};
  number.minimum = 3;
  number.measures = length_relation{
      .covered = length_relation::covers::items, .target = 1, .unit = 2, .bias = -3};
  number.sums =
      checksum_relation{checksum_relation::algorithm::crc, 1, 2, 16, 0x1021, 0xffff, true};
  number.sums->ends_at_field = true;
  number.sums->unsent_zeros = 2;
  number.step = -1;
  list items;
  items.name = "l";
  items.item.push_back({number});
  items.end_mark = 0;
  choice either;
  either.cases["\x01"].push_back({items});
  either.otherwise.push_back({text_lines{}});
  type.elements = {
      {number}, {items}, {either}, {ber_tree{"b", 1, {"e"}, {{"0", 3}}, 0.25}}, {name_chain{}}};
  type.ends.sizes = {{4, 5}};
  grammar->types.push_back(type);
  grammar->type_selector.keywords.push_back({keyword::source::tag, 1, 2});
  grammar->type_selector.types[{"a", "b"}] = 0;
  grammar->transitions.push_back({0, 0, 3});
  out.found.grammar = grammar;
  auto parse = std::make_shared<parse_report>();
  parse->per_type = {1, 2};
  parse->failures.push_back({1, {2, "p", "r"}});
  out.found.parse = parse;
  auto protocol = std::make_shared<classification>();
  protocol->overall.label = "DNS";
  protocol->overall.candidates.push_back({"DNS", 0.9});
  protocol->flows.resize(2);
  protocol->model = "m";
  out.found.protocol = protocol;
  auto validity = std::make_shared<validation>();
  validity->violations_by_level[3] = 1;
  validity->violations.push_back(
      {.message = 1, .offset = 2, .level = validation_level::strict, .path = "p", .reason = "r"});
  out.found.validity = validity;
  return out;
}

// `findings` compares its parts by address, so the parts of a copy are compared one by one here.
void expect_same(const discovery_result& a, const discovery_result& b) {
  EXPECT_EQ(a.id, b.id);
  EXPECT_EQ(a.trace, b.trace);
  EXPECT_EQ(a.input, b.input);
  EXPECT_EQ(a.group, b.group);
  EXPECT_EQ(a.mode, b.mode);
  EXPECT_EQ(a.stages, b.stages);
  EXPECT_EQ(a.budget, b.budget);
  EXPECT_EQ(a.elapsed, b.elapsed);
  EXPECT_EQ(a.confidence, b.confidence);
  EXPECT_EQ(*a.found.stats, *b.found.stats);
  EXPECT_EQ(*a.found.grammar, *b.found.grammar);
  EXPECT_EQ(*a.found.parse, *b.found.parse);
  EXPECT_EQ(*a.found.protocol, *b.found.protocol);
  EXPECT_EQ(*a.found.validity, *b.found.validity);
}

std::string stored() { return encode(full(), {key, 5, 300s}); }

TEST(result_codec, reads_back_every_value_as_it_was_written) {
  const auto read = decode(stored(), key, 5);
  ASSERT_TRUE(std::holds_alternative<stored_result>(read));
  const auto& decoded = std::get<stored_result>(read);
  expect_same(*decoded.result, full());
  EXPECT_EQ(decoded.header.held_for, 300s);
}

TEST(result_codec, a_result_without_findings_is_read_back) {
  const auto read = decode(encode({}, {key, 5, 1s}), key, 5);
  ASSERT_TRUE(std::holds_alternative<stored_result>(read));
  EXPECT_EQ(std::get<stored_result>(read).result->found, findings{});
}

TEST(result_codec, reports_a_result_for_another_key_or_of_another_model) {
  EXPECT_EQ(std::get<decode_error>(decode(stored(), {11, 13}, 5)), decode_error::another_key);
  EXPECT_EQ(std::get<decode_error>(decode(stored(), key, 6)), decode_error::another_model);
}

TEST(result_codec, bytes_of_another_format_are_reported_as_foreign) {
  EXPECT_EQ(std::get<decode_error>(decode("", key, 5)), decode_error::foreign_format);
  EXPECT_EQ(std::get<decode_error>(decode("+PONG\r\n", key, 5)), decode_error::foreign_format);
  auto other = stored();
  ++other[4];
  EXPECT_EQ(std::get<decode_error>(decode(other, key, 5)), decode_error::foreign_format);
}

TEST(result_codec, a_truncated_result_is_damaged_wherever_it_ends) {
  const auto bytes = stored();
  for (std::size_t size = 4; size < bytes.size(); ++size) {
    ASSERT_EQ(std::get<decode_error>(decode(std::string_view(bytes).substr(0, size), key, 5)),
              decode_error::damaged)
        << size;
  }
  EXPECT_EQ(std::get<decode_error>(decode(bytes + "x", key, 5)), decode_error::damaged);
}

TEST(result_codec, any_flipped_bit_after_the_version_is_damage) {
  const auto bytes = stored();
  for (std::size_t bit = 8 * 8; bit < bytes.size() * 8; bit += 7) {
    auto damaged = bytes;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    ASSERT_EQ(std::get<decode_error>(decode(damaged, key, 5)), decode_error::damaged) << bit;
  }
}

// Anyone can compute a valid checksum for any bytes. They must be decoded or rejected without a
// read beyond their end.
TEST(result_codec, forged_bytes_with_a_valid_checksum_are_decoded_or_rejected) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  const auto bytes = stored();
  int rejected = 0;
  for (int i = 0; i < 20'000; ++i) {
    auto forged = bytes;
    for (auto changes = 1 + random() % 4; changes > 0; --changes) {
      forged[48 + random() % (forged.size() - 48)] = static_cast<char>(random());
    }
    if (random() % 4 == 0) forged.resize(48 + random() % (forged.size() - 48));
    auto sum = XXH3_64bits(forged.data() + 16, forged.size() - 16);
    for (std::size_t offset = 8; offset < 16; ++offset, sum >>= 8U)
      forged[offset] = static_cast<char>(sum & 0xff);
    if (std::holds_alternative<decode_error>(decode(forged, key, 5))) ++rejected;
  }
  EXPECT_GT(rejected, 1'000);
}

// Gives changed bytes a valid checksum, and returns whether they are then decoded.
bool decodes_with_new_checksum(std::string bytes) {
  auto checksum = XXH3_64bits(bytes.data() + 16, bytes.size() - 16);
  for (std::size_t i = 8; i < 16; ++i, checksum >>= 8U) bytes[i] = static_cast<char>(checksum);
  const auto decoded = decode(bytes, key, 5);
  if (const auto* reason = std::get_if<decode_error>(&decoded)) {
    EXPECT_EQ(*reason, decode_error::damaged);
  }
  return std::holds_alternative<stored_result>(decoded);
}

std::string encode_elements(body elements) {
  auto grammar = std::make_shared<format>();
  grammar->types.emplace_back().elements = std::move(elements);
  discovery_result result;
  result.found.grammar = grammar;
  return encode(result, {key, 5, 1s});
}

// Returns the offset of the first byte after the checksum in which two encodings differ.
std::size_t first_difference(const std::string& left, const std::string& right) {
  std::size_t offset = 16;
  while (left.at(offset) == right.at(offset)) ++offset;
  return offset;
}

TEST(result_codec, the_bytes_of_a_result_change_only_together_with_the_number_of_the_format) {
  const auto bytes = stored();
  EXPECT_EQ(stored_format, 6U);
  EXPECT_EQ(XXH3_64bits(bytes.data(), bytes.size()), 3455521048043798974U)
      << "unless only a value in full() has changed, raise stored_format: other nodes and saved "
         "files hold the old bytes";
}

TEST(result_codec, elements_may_be_nested_64_deep_and_be_any_number_side_by_side) {
  body nested(1);
  for (int depth = 2; depth <= 65; ++depth) {
    list outer;
    outer.item = std::move(nested);
    nested = {{std::move(outer)}};
    if (depth < 64) continue;
    EXPECT_EQ(decodes_with_new_checksum(encode_elements(nested)), depth == 64);
  }
  EXPECT_TRUE(decodes_with_new_checksum(encode_elements(body(100))));
}

TEST(result_codec, missing_or_surplus_bytes_are_damage_even_with_a_valid_checksum) {
  const auto bytes = encode_elements(body(1));
  EXPECT_FALSE(decodes_with_new_checksum(bytes + '\0'));
  for (std::size_t size = 16; size < bytes.size(); ++size) {
    ASSERT_FALSE(decodes_with_new_checksum(bytes.substr(0, size))) << size;
  }
}

TEST(result_codec, a_number_beyond_the_last_value_of_its_type_is_damage) {
  const auto expect_last_value = [](const element& ordinary, const element& last) {
    auto bytes = encode_elements({last});
    EXPECT_TRUE(decodes_with_new_checksum(bytes));
    ++bytes[first_difference(encode_elements({ordinary}), bytes)];
    EXPECT_FALSE(decodes_with_new_checksum(bytes));
  };
  field last_enumerator;
  last_enumerator.kind = field_kind::padding;
  expect_last_value({field{}}, {last_enumerator});
  field last_bool;
  last_bool.number.is_signed = true;
  expect_last_value({field{}}, {last_bool});
  expect_last_value({field{}}, {name_chain{}});
}

TEST(result_codec, a_byte_of_a_crc_keeps_its_place_in_that_crc) {
  field sum;
  sum.sums = {.kind = checksum_relation::algorithm::crc_byte, .crc_bits = 32, .crc_shift = 8};
  const auto decoded = std::get<stored_result>(decode_any(encode_elements({{sum}})));
  EXPECT_TRUE(decoded.result->found.grammar->types.at(0).elements == body{{sum}});
}

TEST(result_codec, long_texts_long_lists_and_large_maps_are_read_back_completely) {
  constexpr std::uint32_t size = 70'000;  // more than 16 bits count
  auto grammar = std::make_shared<format>();
  grammar->evidence.resize(size);
  grammar->evidence.back().assign(size, '\0');
  for (int value = 0; value < 1100; ++value)
    grammar->type_selector.types[{std::to_string(value)}] = 1;
  discovery_result result;
  result.found.grammar = grammar;
  const auto decoded = std::get<stored_result>(decode_any(encode(result, {key, 5, 1s})));
  EXPECT_TRUE(*decoded.result->found.grammar == *grammar);
}

TEST(result_codec, damage_at_the_end_of_a_long_value_is_noticed) {
  discovery_result result;
  result.group.assign(1U << 20U, 'x');
  auto bytes = encode(result, {key, 5, 1s});
  bytes[bytes.rfind("xxxx")] = 'y';
  EXPECT_EQ(std::get<decode_error>(decode(bytes, key, 5)), decode_error::damaged);
  EXPECT_EQ(std::get<decode_error>(decode_any(bytes)), decode_error::damaged);
}

TEST(result_codec, each_bit_of_the_key_and_of_the_model_version_is_compared) {
  const auto bytes = encode({}, {{0, 0}, 0, 1s});
  for (std::uint64_t bit = 1; bit != 0; bit <<= 1U) {
    EXPECT_EQ(std::get<decode_error>(decode(bytes, {bit, 0}, 0)), decode_error::another_key);
    EXPECT_EQ(std::get<decode_error>(decode(bytes, {0, bit}, 0)), decode_error::another_key);
    EXPECT_EQ(std::get<decode_error>(decode(bytes, {0, 0}, bit)), decode_error::another_model);
    EXPECT_EQ(std::get<decode_error>(decode(encode({}, {{0, 0}, bit, 1s}), {0, 0}, 0)),
              decode_error::another_model);
  }
}

TEST(result_codec, version_5_is_read_without_the_last_two_members_of_a_checksum) {
  field sum;
  sum.sums = {.modulus = 100};
  auto bytes = encode_elements({{sum}});
  sum.sums->ends_at_field = true;
  bytes.erase(first_difference(bytes, encode_elements({{sum}})), 2);
  EXPECT_FALSE(decodes_with_new_checksum(bytes));
  bytes[4] = 5;
  EXPECT_TRUE(decodes_with_new_checksum(bytes));
}

TEST(result_codec, an_earlier_version_of_the_format_is_foreign) {
  auto bytes = stored();
  bytes[4] = oldest_stored_format - 1;
  EXPECT_EQ(std::get<decode_error>(decode(bytes, key, 5)), decode_error::foreign_format);
  EXPECT_EQ(std::get<decode_error>(decode_any(bytes)), decode_error::foreign_format);
}

TEST(result_codec, escapes_and_the_notation_of_numbers_are_read_back) {
  auto grammar = std::make_shared<format>();
  grammar->escapes = escaping{0x7d, {{0x5e, 0x7e}, {0x5d, 0x7d}}};
  field temperature;
  temperature.number = {
      .written = number_format::digits::bcd, .is_signed = true, .factor = 0.1, .bias = -40};
  temperature.meaning = "degrees";
  grammar->types.emplace_back().elements = {{temperature}};
  discovery_result result;
  result.found.grammar = grammar;
  const auto decoded = std::get<stored_result>(decode_any(encode(result, {key, 5, 1s})));
  EXPECT_EQ(*decoded.result->found.grammar, *grammar);
}

}  // namespace
}  // namespace troupe::cache
