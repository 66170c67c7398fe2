#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"

namespace troupe::parser {
namespace {

using algorithm = checksum_relation::algorithm;

TEST(checksums, every_entry_of_the_catalogue_has_its_check_value_and_its_own_name) {
  for (const auto& [name, rule, check] : checksum_catalogue()) {
    EXPECT_TRUE(is_computable(rule)) << name;
    EXPECT_EQ(checksum_function(rule)(as_bytes("123456789")), check) << name;
    EXPECT_EQ(checksum_name(rule), name);
  }
}

TEST(checksums, the_internet_checksum_agrees_with_the_example_of_rfc_1071) {
  const std::vector<std::uint8_t> bytes{0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7};
  EXPECT_EQ(checksum_function({.kind = algorithm::internet, .bits = 16})(bytes), 0x220dU);
}

TEST(checksums, sums_of_long_inputs_lose_no_carry) {
  for (const auto size : {511U, 512U, 513U, 514U, 515U, 1025U, 70'001U}) {
    const std::vector<std::uint8_t> bytes(size, 0xff);
    EXPECT_EQ(checksum_function({.kind = algorithm::sum, .bits = 32})(bytes), 255 * size) << size;
    // Words of ffff add up to ffff, and a last single byte counts as ff00.
    EXPECT_EQ(checksum_function({.kind = algorithm::internet, .bits = 16})(bytes),
              size % 2 == 0 ? 0U : 0xffU)
        << size;
  }
}

TEST(checksums, the_field_counts_as_zero_and_a_range_beyond_the_message_is_empty) {
  const std::vector<std::uint8_t> bytes{1, 2, 4, 8, 16};
  EXPECT_EQ(expected_checksum({.from = 1, .skip_at_end = 1}, bytes, 2, 1), 10U);
  EXPECT_EQ(expected_checksum({.from = 9}, bytes, 2, 1), 0U);
  EXPECT_EQ(expected_checksum({.skip_at_end = 9}, bytes, 2, 1), 0U);
}

TEST(checksums, a_checksum_in_half_a_byte_covers_the_other_half) {
  using enum checksum_relation::encoding;
  const std::vector<std::uint8_t> bytes{0x12, 0x34, 0x5f};
  const checksum_relation low{.kind = algorithm::nibble_sum, .bits = 4, .written = low_bits};
  const checksum_relation high{.kind = algorithm::nibble_sum, .bits = 4, .written = high_bits};
  EXPECT_TRUE(checksum_holds(low, bytes, 2, 1, byte_order::big));
  EXPECT_EQ(expected_checksum(high, bytes, 2, 1), (1U + 2 + 3 + 4 + 15) % 16);
  EXPECT_EQ(stored_checksum(high, std::span(bytes).last(1), byte_order::big), 5U);
}

TEST(checksums, unsent_zeros_and_a_final_xor_stand_for_the_unsent_bytes_of_every_crc) {
  for (const auto& [name, plain, check] : checksum_catalogue()) {
    if (plain.kind != algorithm::crc) continue;
    auto rule = plain;
    rule.unsent_zeros = 1;
    rule.final_xor ^= checksum_function(rule)(as_bytes("12345678")) ^ check;
    EXPECT_EQ(checksum_function(rule)(as_bytes("abc")), checksum_function(plain)(as_bytes("abc9")))
        << name;
    if (name == "CRC-16/MODBUS") {
      EXPECT_EQ(checksum_name(rule), "CRC-16/MODBUS (going on over the unsent byte 39)");
    }
  }
}

TEST(checksums, a_byte_of_a_crc_is_that_byte_of_its_check_value) {
  for (const auto& [name, crc, check] : checksum_catalogue()) {
    if (crc.kind != algorithm::crc || crc.bits % 16 != 0) continue;
    for (std::uint32_t shift = 0; shift < crc.bits; shift += 8) {
      const auto rule = byte_of_crc(crc, shift);
      ASSERT_TRUE(is_computable(rule)) << name;
      EXPECT_EQ(checksum_function(rule)(as_bytes("123456789")), check >> shift & 0xffU) << name;
    }
  }
}

TEST(checksums, a_digest_adds_the_key_that_each_set_bit_meets) {
  // Shifting right, the keys are 01 98 4c 26 13 91 d0 68 34. Shifting left, they are 01 02 ... 80 98.
  const auto digest = [](algorithm kind, bool reflected, const std::vector<std::uint8_t>& bytes) {
    return checksum_function({.kind = kind, .polynomial = 0x98, .init = 1, .reflected = reflected})(
        bytes);
  };
  EXPECT_EQ(digest(algorithm::digest, false, {0x40, 0x80}), 0x98U ^ 0x34U);
  EXPECT_EQ(digest(algorithm::backward_digest, false, {0x80, 0x20}), 0x4cU ^ 0x34U);
  EXPECT_EQ(digest(algorithm::digest, true, {0x02, 0x01}), 0x02U ^ 0x98U);
  EXPECT_EQ(digest(algorithm::backward_digest, true, {0x01, 0x04}), 0x04U ^ 0x98U);
}

TEST(checksums, hexadecimal_text_is_decoded_first) {
  const checksum_relation rule{
      .from = 1, .skip_at_end = 2, .written = checksum_relation::encoding::hex_message};
  EXPECT_EQ(expected_checksum(rule, as_bytes(":0A0b15"), 5, 2), 0x15U);
  EXPECT_EQ(expected_checksum(rule, as_bytes(":0A0x15"), 5, 2), std::nullopt);
}

TEST(checksums, parameters_that_do_not_fit_their_algorithm_are_not_computable) {
  EXPECT_FALSE(is_computable({.bits = 0}));
  EXPECT_FALSE(is_computable({.bits = 4}));
  EXPECT_FALSE(is_computable({.bits = 8, .written = checksum_relation::encoding::low_bits}));
  EXPECT_FALSE(is_computable({.bits = 16, .reflected = true}));
  EXPECT_FALSE(is_computable({.unsent_zeros = 1}));
  EXPECT_FALSE(is_computable({.kind = algorithm::crc, .polynomial = 7, .unsent_zeros = 5}));
  EXPECT_FALSE(is_computable({.kind = algorithm::crc, .polynomial = 0x107}));
  EXPECT_FALSE(is_computable({.kind = algorithm::fletcher, .bits = 16}));
  EXPECT_FALSE(is_computable({.kind = algorithm::crc_byte}));
  EXPECT_FALSE(is_computable({.kind = algorithm::crc_byte, .crc_bits = 24}));
  EXPECT_FALSE(is_computable({.kind = algorithm::crc_byte, .crc_bits = 16, .crc_shift = 16}));
  EXPECT_FALSE(is_computable({.kind = algorithm::crc_byte, .final_xor = 0x100, .crc_bits = 16}));
  EXPECT_FALSE(is_computable({.kind = algorithm::crc, .crc_bits = 16}));
}

}  // namespace
}  // namespace troupe::parser
