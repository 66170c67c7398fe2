#include "actors/apps/discovery/pipeline/grammar/checksum_search.hpp"

#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/grammar/crc_algebra.hpp"
#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/for_each_leaf.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/synthetic_traffic.hpp"

namespace troupe::grammar {
namespace {

using namespace troupe::test;
using algorithm = checksum_relation::algorithm;

/// Returns messages of two sizes: a start mark, data, their checksum and an end mark.
std::vector<payload> framed(const checksum_relation& rule, std::size_t count, std::uint64_t seed,
                            byte_order order = byte_order::big) {
  std::mt19937_64 random(seed);
  std::vector<payload> out;
  while (out.size() < count) {
    const auto data = noise(random, 5 + out.size() % 2 * 3);
    auto sum = big(parser::checksum_function(rule)(data), rule.bits / 8);
    if (order == byte_order::little) std::ranges::reverse(sum);
    out.push_back(payload{0x68, 0x93} + data + sum + payload{0x16});
  }
  return out;
}

std::optional<found_checksum> search(const std::vector<payload>& messages) {
  return find_checksum(synthetic_traffic(messages).scopes, {.effort = quality_mode::accurate});
}

TEST(checksum_search, every_checksum_of_the_catalogue_is_found_by_name_in_both_byte_orders) {
  for (const auto& entry : parser::checksum_catalogue()) {
    for (const auto order : {byte_order::big, byte_order::little}) {
      const auto found = search(framed(entry.rule, 12, 1, order));
      ASSERT_TRUE(found) << entry.name;
      EXPECT_EQ(parser::checksum_name(found->rule), entry.name);
      for (const auto& fresh : framed(entry.rule, 4, 2, order))
        EXPECT_TRUE(found->holds_in(fresh)) << entry.name;
    }
  }
}

TEST(checksum_search, a_sum_of_16_bits_does_not_take_the_padding_before_it_for_its_upper_half) {
  std::mt19937_64 random(3);
  const parser::checksum_function sum({.kind = algorithm::sum, .bits = 16});
  for (const auto& [zeros, bits] : {std::pair{2U, 32U}, {3U, 16U}, {9U, 16U}}) {
    std::vector<payload> messages;
    while (messages.size() < 20) {
      const auto data = payload{0x68} + noise(random, 8) + payload(zeros, 0);
      messages.push_back(data + big(sum(data), 2));
    }
    const auto found = search(messages);
    ASSERT_TRUE(found) << zeros;
    EXPECT_EQ(found->rule.bits, bits) << zeros;
  }
}

TEST(checksum_search, unknown_polynomials_and_initial_values_are_solved_for) {
  for (std::uint64_t seed = 0; seed < 24; ++seed) {
    std::mt19937_64 random(seed);
    const auto bits = 8U << seed % 3;
    const auto any = [&] { return static_cast<std::uint32_t>(random()) & parser::all_ones(bits); };
    const checksum_relation rule{.kind = algorithm::crc,
                                 .bits = bits,
                                 .polynomial = any() | 3U,
                                 .init = any(),
                                 .reflected = seed % 2 == 0};
    const auto found = search(framed(rule, 20, seed));
    ASSERT_TRUE(found) << "seed " << seed;
    EXPECT_EQ(found->rule.polynomial, rule.polynomial) << "seed " << seed;
    for (const auto& fresh : framed(rule, 4, 99))
      EXPECT_TRUE(found->holds_in(fresh)) << "seed " << seed;
  }
}

TEST(checksum_search, each_byte_of_a_wider_crc_is_found) {
  for (const auto& [name, crc, check] : parser::checksum_catalogue()) {
    if (name != "CRC-16/XMODEM" && name != "CRC-16/X-25" && name != "CRC-32/ISO-HDLC") continue;
    for (std::uint32_t shift = 0; shift < crc.bits; shift += 8) {
      const auto found = search(framed(parser::byte_of_crc(crc, shift), 12, 1));
      ASSERT_TRUE(found) << name << shift;
      EXPECT_TRUE(parser::checksum_name(found->rule).ends_with(name)) << name << shift;
      EXPECT_EQ(found->rule.crc_shift, shift) << name;
    }
  }
}

TEST(checksum_search, a_crc_with_damage_in_one_of_its_bytes_is_not_taken_for_the_other_byte) {
  auto messages = framed({.kind = algorithm::crc, .bits = 16, .polynomial = 0x1021}, 40, 1);
  for (std::size_t i = 0; i < messages.size(); i += 7) messages[i][messages[i].size() - 3] ^= 1;
  const auto found = search(messages);
  ASSERT_TRUE(found);
  EXPECT_EQ(parser::checksum_name(found->rule), "CRC-16/XMODEM");
}

TEST(checksum_search,
     digests_of_each_width_and_direction_are_solved_for_despite_a_damaged_message) {
  for (std::uint32_t seed = 0; seed < 24; ++seed) {
    std::mt19937_64 random(seed);
    const auto bits = 8U << seed % 3;
    const auto any = [&] { return static_cast<std::uint32_t>(random()) & parser::all_ones(bits); };
    const checksum_relation rule{
        .kind = seed % 4 < 2 ? algorithm::digest : algorithm::backward_digest,
        .bits = bits,
        .polynomial = any() | 3U | 3U << (bits - 2),
        .init = any(),
        .reflected = seed % 2 == 0,
        .final_xor = any()};
    const auto order = seed < 12 ? byte_order::big : byte_order::little;
    auto messages = framed(rule, 30, seed, order);
    messages[seed][3] ^= 1;
    const auto found = search(messages);
    ASSERT_TRUE(found) << "seed " << seed;
    for (const auto& fresh : framed(rule, 8, 99, order))
      EXPECT_TRUE(found->holds_in(fresh)) << "seed " << seed;
  }
}

TEST(checksum_search, a_crc_that_only_the_search_for_digests_finds_is_called_a_crc) {
  for (const bool reflected : {false, true}) {
    const checksum_relation crc{
        .kind = algorithm::crc, .bits = 16, .polynomial = 0x2d4b, .reflected = reflected};
    std::mt19937_64 random(1);
    std::vector<payload> messages;
    while (messages.size() < 14) {
      const auto data = noise(random, 4 + messages.size());
      messages.push_back(data + big(parser::checksum_function(crc)(data), 2));
    }
    const auto found = search(messages);
    ASSERT_TRUE(found) << reflected;
    EXPECT_EQ(parser::checksum_name(found->rule), parser::checksum_name(crc));
  }
}

TEST(checksum_search, a_slow_reading_is_not_taken_for_the_digest_of_the_real_digest) {
  for (std::uint32_t seed = 0; seed < 40; ++seed) {
    std::mt19937_64 random(seed);
    const parser::checksum_function digest(
        {.kind = algorithm::digest, .bits = 16, .polynomial = 0x8810, .init = seed * 1021 + 1});
    std::vector<payload> messages;
    for (std::uint64_t temperature = 700, humidity = 50; messages.size() < 16;) {
      temperature += random() % 7 - 2;
      humidity += random() % 3 - 1;
      const auto data = payload{0x45} + big(temperature, 2) + big(humidity, 1);
      messages.push_back(data + big(digest(data), 2));
    }
    const auto found = search(messages);
    EXPECT_TRUE(found && found->position.in_trailer) << "seed " << seed;
  }
}

TEST(checksum_search, a_copy_in_one_type_and_a_complement_in_another_are_no_digest) {
  std::mt19937_64 random(1);
  std::vector<payload> messages;
  for (unsigned i = 0; i < 20; ++i) {
    const auto value = random() % 256;
    messages.push_back(big(i % 2 == 0 ? 0x10 : 0xb8, 1) + big(value, 1) +
                       big(i % 2 == 0 ? ~value : value, 1) + noise(random, 4));
  }
  const auto found = search(messages);
  EXPECT_FALSE(found && parser::is_digest(found->rule));
}

TEST(checksum_search, a_key_that_reaches_only_half_of_the_bits_gives_no_digest) {
  // The generator is the product of 0x11d and 0x12b.
  for (const auto key : {0x11dU, 0x11cU}) {
    const auto found = search(framed({.kind = algorithm::digest,
                                      .bits = 16,
                                      .polynomial = 0x356f,
                                      .init = key,
                                      .reflected = true},
                                     30, 1, byte_order::big));
    EXPECT_EQ(found && parser::is_digest(found->rule) && found->rule.bits == 16, key == 0x11c);
  }
}

TEST(checksum_search, a_digest_of_8_bits_needs_six_bits_that_vary) {
  const parser::checksum_function digest(
      {.kind = algorithm::digest, .polynomial = 0xb8, .init = 0x5d});
  for (const auto bits : {5U, 6U}) {
    std::vector<payload> messages;
    for (unsigned i = 0; i < 40; ++i) {
      const auto value = i * 27 % (1U << bits);
      const auto data = payload{0x68} + big(value % 8, 1) + big(value / 8 * 4, 1);
      messages.push_back(data + big(digest(data), 1));
    }
    std::vector<codeword> codewords;
    for (const auto& message : messages)
      codewords.push_back({std::span(message).first(3), message[3]});
    std::int64_t steps = 0;
    EXPECT_EQ(solve_digest(codewords, 0, {.kind = algorithm::digest}, steps).empty(), bits == 5);
  }
}

TEST(checksum_search, sums_do_not_use_up_the_time_that_a_crc_of_long_messages_needs) {
  const parser::checksum_function modbus({.kind = algorithm::crc,
                                          .bits = 16,
                                          .polynomial = 0x8005,
                                          .init = 0xffff,
                                          .reflected = true});
  for (const auto& [effort, size] :
       {std::pair{quality_mode::balanced, 200U}, {quality_mode::accurate, 8000U}}) {
    std::mt19937_64 random(1);
    std::vector<payload> messages;
    while (messages.size() < 8) {
      const auto data = noise(random, size);
      messages.push_back(data + big(modbus(data), 2));
    }
    EXPECT_TRUE(find_checksum(synthetic_traffic(messages).scopes, {.effort = effort})) << size;
  }
}

TEST(checksum_search, the_work_on_a_polynomial_is_limited_if_only_long_messages_have_equal_sizes) {
  const parser::checksum_function unknown(
      {.kind = algorithm::crc, .bits = 16, .polynomial = 0x2d4b, .init = 0xffff});
  const auto is_found = [&](std::size_t header_size, bool thorough) {
    std::mt19937_64 random(2);
    std::vector<payload> messages;
    for (std::size_t i = 0; i < 36; ++i) {
      const auto data = noise(random, i < 26 ? 10 + i : 1460);
      messages.push_back(noise(random, header_size) + data + big(unknown(data), 2));
    }
    return find_checksum(synthetic_traffic(messages).scopes,
                         {.effort = quality_mode::accurate, .thorough_checksum_search = thorough})
        .has_value();
  };
  EXPECT_TRUE(is_found(0, false));
  EXPECT_FALSE(is_found(4, false)) << "this range comes after the limit";
  EXPECT_TRUE(is_found(4, true));
}

TEST(checksum_search, a_byte_with_an_unknown_constant_is_found_whole_in_long_messages) {
  const std::vector<checksum_relation> rules{
      {.kind = algorithm::exclusive_or, .init = 0x3b},
      {.kind = algorithm::sum, .init = 0x3b},
      {.kind = algorithm::sum, .init = 0x3b, .negated = true},
      {.kind = algorithm::sum, .final_xor = 0x3b},
      {.kind = algorithm::crc, .polynomial = 0x4d, .init = 0x3b}};
  for (const auto& rule : rules) {
    for (const std::size_t size : {100U, 300U, 1000U}) {
      std::mt19937_64 random(size);
      std::vector<payload> messages;
      while (messages.size() < 30) {
        const auto data = noise(random, size);
        messages.push_back(data + big(parser::checksum_function(rule)(data), 1));
      }
      const auto found = search(messages);
      ASSERT_TRUE(found) << parser::checksum_name(rule) << ", " << size;
      EXPECT_EQ(parser::checksum_name(found->rule), parser::checksum_name(rule)) << size;
    }
  }
}

TEST(crc_rewinder, finds_the_start_and_the_initial_value_of_every_crc_of_the_catalogue) {
  std::mt19937_64 random(1);
  const auto bytes = noise(random, 40);
  for (const auto& [name, rule, check] : parser::checksum_catalogue()) {
    if (rule.kind != algorithm::crc) continue;
    const parser::checksum_function compute(rule);
    const crc_rewinder rewinder(rule);
    EXPECT_EQ(rewinder.solve_init({bytes, compute(bytes)}), rule.init) << name;
    const auto checksum_from = [&](std::size_t start) {
      return compute(std::span(bytes).subspan(start));
    };
    for (const auto start : {0U, 1U, 30U, 31U}) {
      const std::array checksums{checksum_from(start), checksum_from(start + 1)};
      std::array<std::bitset<32>, 2> expected;
      for (std::size_t offset = 0; offset < 32; ++offset)
        for (const auto i : {0U, 1U}) expected[i][offset] = checksum_from(offset) == checksums[i];
      EXPECT_EQ(rewinder.fitting_starts(bytes, checksums), expected) << name << " from " << start;
    }
    EXPECT_TRUE(rewinder.fitting_starts({}, {compute({}), 0})[0].none()) << name;
  }
}

TEST(checksum_search, eight_bits_need_four_different_messages) {
  EXPECT_FALSE(search(framed({}, 3, 1)));
  EXPECT_TRUE(search(framed({}, 4, 1)));
}

TEST(checksum_search, any_one_damaged_message_does_not_hide_the_checksum) {
  for (std::size_t damaged = 0; damaged < 12; ++damaged) {
    auto messages = framed({}, 12, 1);
    messages[damaged][3] ^= 1;
    EXPECT_TRUE(search(messages)) << damaged;
  }
}

TEST(checksum_search, of_bytes_whose_xor_is_zero_only_the_last_is_the_checksum) {
  const auto found = search(framed({.kind = algorithm::exclusive_or}, 30, 1));
  ASSERT_TRUE(found);
  EXPECT_TRUE(found->position.in_trailer);
  EXPECT_EQ(found->position.distance, 2U);
}

TEST(checksum_search, a_copy_of_a_field_or_its_complement_is_no_checksum) {
  for (const auto mask : {0U, 0xffU}) {
    std::vector<payload> messages;
    for (unsigned i = 0; i < 30; ++i)
      messages.push_back(payload{0x68, 0} + big(i * 7, 1) + payload{0} + big(i * 7 ^ mask, 1));
    EXPECT_FALSE(search(messages));
  }
}

TEST(checksum_search, a_copy_among_complements_is_no_checksum) {
  std::mt19937_64 random(1);
  std::vector<payload> messages;
  while (messages.size() < 30) {
    const auto address = random() % 256;
    const auto command = random() % 256;
    messages.push_back(big(address, 1) + big(~address, 1) + big(command, 1) + big(~command, 1));
  }
  EXPECT_FALSE(search(messages));
}

TEST(checksum_search, a_checksum_that_fails_in_whole_flows_is_told_from_damage) {
  for (const bool is_systematic : {false, true}) {
    auto messages = framed({}, 40, 1);
    for (std::size_t i = 0; i < messages.size(); i += 5) messages[i][3] ^= 0x11;
    auto group = group_of(messages);
    group.flows.resize(5);
    for (std::uint32_t i = 0; i < messages.size(); ++i)
      group.messages[i].flow = is_systematic ? i % 5 : i / 8;
    std::size_t checksums = 0;
    const auto inferred = infer(group);
    for (const auto& type : inferred.types)
      parser::for_each_leaf<field>(type.elements, [&](const field& leaf) {
        if (!leaf.sums) return;
        ++checksums;
        EXPECT_EQ(leaf.unlisted.has_value(), is_systematic);
      });
    EXPECT_GT(checksums, 0U);
  }
}

TEST(checksum_search, a_message_of_zeros_is_no_evidence_unless_its_checksum_is_more_than_zeros) {
  const payload data = text("The quick brown fox jumps over");
  const auto search_with = [&](std::uint32_t init) {
    const parser::checksum_function crc(
        {.kind = algorithm::crc, .bits = 16, .polynomial = 0x1021, .init = init});
    const payload zeros(34);
    return search(
        {{0x1b, 0x30}, {0x1b, 0x51, 1}, zeros + big(crc(zeros), 2), data + big(crc(data), 2)});
  };
  EXPECT_FALSE(search_with(0));
  EXPECT_TRUE(search_with(0xffff));
}

TEST(checksum_search, a_checksum_in_the_header_counts_as_zero) {
  std::mt19937_64 random(1);
  std::vector<payload> messages;
  for (unsigned i = 0; i < 20; ++i) {
    const auto rest = big(i, 2) + noise(random, 8);
    messages.push_back(payload{8, 0} +
                       big(parser::checksum_function({.kind = algorithm::internet, .bits = 16})(
                               payload{8, 0, 0, 0} + rest),
                           2) +
                       rest);
  }
  const auto found = search(messages);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->position.offset_in(14), 2U);
}

}  // namespace
}  // namespace troupe::grammar
