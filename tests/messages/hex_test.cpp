#include <troupe/support/hex.hpp>

#include <gtest/gtest.h>

#include <limits>
#include <vector>

namespace troupe {
namespace {

TEST(to_hex, each_byte_has_two_lower_case_digits) {
  EXPECT_EQ(to_hex(std::string_view("\x00\x0a\xff", 3)), "000aff");
  EXPECT_EQ(to_hex(std::vector<std::uint8_t>{0x7f, 0x80}), "7f80");
  EXPECT_EQ(to_hex(""), "");
}

TEST(to_hex, the_separator_stands_only_between_bytes) {
  EXPECT_EQ(to_hex("\x01\x02\x03", ":"), "01:02:03");
  EXPECT_EQ(to_hex("\x01", ":"), "01");
}

TEST(hex_number, zeros_fill_a_number_up_but_never_cut_it) {
  EXPECT_EQ(hex_number(0), "0");
  EXPECT_EQ(hex_number(0x1f), "1f");
  EXPECT_EQ(hex_number(0x1f, 4), "001f");
  EXPECT_EQ(hex_number(0x12345, 4), "12345");
  EXPECT_EQ(hex_number(std::numeric_limits<std::uint64_t>::max(), 16), "ffffffffffffffff");
}

TEST(hex_digit_value, digits_of_both_cases_have_a_value) {
  EXPECT_EQ(hex_digit_value('0'), 0);
  EXPECT_EQ(hex_digit_value('9'), 9);
  EXPECT_EQ(hex_digit_value('a'), 10);
  EXPECT_EQ(hex_digit_value('F'), 15);
  for (const char c : {'/', ':', '@', 'G', '`', 'g', ' ', '\xff'}) {
    EXPECT_EQ(hex_digit_value(c), -1) << c;
  }
}

TEST(from_hex, digits_of_both_cases_and_spaces_between_bytes_are_read) {
  std::size_t error_offset = 0;
  EXPECT_EQ(from_hex("00 fF\n7a", error_offset), std::string("\0\xffz", 3));
  EXPECT_EQ(from_hex("", error_offset), "");
}

TEST(from_hex, the_offset_of_the_first_wrong_character_is_reported) {
  std::size_t error_offset = 0;
  EXPECT_FALSE(from_hex("00zz", error_offset));
  EXPECT_EQ(error_offset, 2U);
  EXPECT_FALSE(from_hex("000", error_offset));
  EXPECT_EQ(error_offset, 3U);
}

TEST(from_hex, reverses_to_hex) {
  std::string all;
  for (int value = 0; value < 256; ++value) all += static_cast<char>(value);
  std::size_t error_offset = 0;
  EXPECT_EQ(from_hex(to_hex(all), error_offset), all);
}

}  // namespace
}  // namespace troupe
