#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <vector>

namespace troupe {
namespace {

TEST(characters, printable_bytes_go_from_the_space_to_the_tilde) {
  EXPECT_FALSE(is_printable('\x1f'));
  EXPECT_TRUE(is_printable(' '));
  EXPECT_TRUE(is_printable('~'));
  EXPECT_FALSE(is_printable('\x7f'));
  EXPECT_FALSE(is_printable('\t'));
}

TEST(characters, text_also_has_tabs_and_line_ends) {
  for (const char c : {'\t', '\r', '\n', 'a'}) EXPECT_TRUE(is_text_byte(c)) << int{c};
  for (const char c : {'\0', '\v', '\x1b', '\x7f'}) EXPECT_FALSE(is_text_byte(c)) << int{c};
}

TEST(characters, control_characters_are_below_the_space_or_delete) {
  for (const char c : {'\0', '\t', '\x1f', '\x7f'}) EXPECT_TRUE(is_control(c)) << int{c};
  for (const char c : {' ', '~', '\x80', '\xff'}) EXPECT_FALSE(is_control(c)) << int{c};
}

TEST(characters, a_byte_has_the_same_class_as_a_number_and_as_a_character) {
  for (int value = 0; value < 256; ++value) {
    const auto byte = static_cast<std::uint8_t>(value);
    const auto character = static_cast<char>(byte);
    EXPECT_EQ(is_printable(byte), is_printable(character)) << value;
    EXPECT_EQ(is_text_byte(byte), is_text_byte(character)) << value;
    EXPECT_EQ(is_control(byte), is_control(character)) << value;
  }
}

TEST(utf8_size, characters_of_one_to_four_bytes_are_recognised) {
  EXPECT_EQ(utf8_size("a", 0), 1U);
  EXPECT_EQ(utf8_size("xü", 1), 2U);
  EXPECT_EQ(utf8_size("世", 0), 3U);
  EXPECT_EQ(utf8_size("🎭", 0), 4U);
}

TEST(utf8_size, invalid_sequences_have_no_size) {
  EXPECT_EQ(utf8_size("\x80", 0), 0U) << "begins with a continuation";
  EXPECT_EQ(utf8_size("\xc3", 0), 0U) << "is cut";
  EXPECT_EQ(utf8_size("\xe4\xb8z", 0), 0U) << "is interrupted";
  EXPECT_EQ(utf8_size("\xc0\xaf", 0), 0U) << "is longer than necessary";
  EXPECT_EQ(utf8_size("\xed\xa0\x80", 0), 0U) << "is a surrogate";
  EXPECT_EQ(utf8_size("\xf4\x90\x80\x80", 0), 0U) << "is beyond Unicode";
}

TEST(trimmed, white_space_is_removed_only_at_both_ends) {
  EXPECT_EQ(trimmed(" \ta b\r\n"), "a b");
  EXPECT_EQ(trimmed(" \n"), "");
  EXPECT_EQ(trimmed(""), "");
}

TEST(equal_ignoring_case, only_ascii_letters_have_a_case) {
  EXPECT_TRUE(equal_ignoring_case("Bearer", "bEARER"));
  EXPECT_TRUE(equal_ignoring_case("", ""));
  EXPECT_FALSE(equal_ignoring_case("a", "ab"));
  EXPECT_FALSE(equal_ignoring_case("@[", "`{"));
  EXPECT_FALSE(equal_ignoring_case("Ü", "ü"));
}

TEST(concat, parts_of_every_text_type_follow_each_other) {
  const std::string name = "worker";
  EXPECT_EQ(concat({name, "-", std::string_view("12"), ""}), "worker-12");
  EXPECT_EQ(concat({}), "");
}

TEST(join, the_separator_stands_only_between_texts) {
  EXPECT_EQ(join(std::vector<std::string>{"a", "b", "c"}, ", "), "a, b, c");
  EXPECT_EQ(join(std::vector<std::string_view>{"a"}, ", "), "a");
  EXPECT_EQ(join(std::vector<std::string>{}, ", "), "");
}

TEST(join, the_result_never_begins_with_a_separator) {
  EXPECT_EQ(join(std::vector<std::string>{"", "a", "", "b"}, ";"), "a;;b");
}

TEST(join, items_of_other_types_are_converted) {
  const std::vector<int> numbers{1, 2, 3};
  EXPECT_EQ(join(numbers, " + ", [](int number) { return std::to_string(number); }), "1 + 2 + 3");
}

}  // namespace
}  // namespace troupe
