#include <troupe/support/clean_text.hpp>

#include <gtest/gtest.h>

#include "messages/printable_text.hpp"

namespace troupe::wire {
namespace {

TEST(clean_text, plain_text_and_other_scripts_stay_as_they_are) {
  EXPECT_EQ(clean_text("GET /index.html"), "GET /index.html");
  EXPECT_EQ(clean_text("Grüße, 世界 🎭"), "Grüße, 世界 🎭");
}

TEST(clean_text, characters_that_reverse_text_become_escapes_and_their_neighbours_stay) {
  const auto cleaned = [](char second, char third) {
    return clean_text(std::string{'\xe2', second, third});
  };
  EXPECT_EQ(cleaned('\x80', '\xaa'), "\\xe2\\x80\\xaa");
  EXPECT_EQ(cleaned('\x80', '\xae'), "\\xe2\\x80\\xae");
  EXPECT_EQ(cleaned('\x81', '\xa6'), "\\xe2\\x81\\xa6");
  EXPECT_EQ(cleaned('\x81', '\xa9'), "\\xe2\\x81\\xa9");
  EXPECT_EQ(cleaned('\x80', '\xaf'), "\xe2\x80\xaf");
  EXPECT_EQ(cleaned('\x81', '\xaa'), "\xe2\x81\xaa");
  EXPECT_TRUE(is_printable_text(std::string{'\xe2', '\x80', '\xaa'})) << "stored names may have it";
  EXPECT_FALSE(is_printable_text("a\x1b"));
  EXPECT_EQ(clean_text("שלום"), "שלום");
}

TEST(clean_text, control_characters_and_broken_sequences_become_escapes) {
  EXPECT_EQ(clean_text("a\x1b[2Jb"), "a\\x1b[2Jb");
  EXPECT_EQ(clean_text("\xff\xc3"), "\\xff\\xc3");
  EXPECT_EQ(clean_text("\xc0\xaf"), "\\xc0\\xaf");                    // overlong
  EXPECT_EQ(clean_text("\xed\xa0\x80"), "\\xed\\xa0\\x80");           // surrogate
  EXPECT_EQ(clean_text("\xf4\x90\x80\x80"), "\\xf4\\x90\\x80\\x80");  // beyond Unicode
  EXPECT_EQ(clean_text("\xc2\x9b"), "\\xc2\\x9b");                    // C1 control character CSI
}

}  // namespace
}  // namespace troupe::wire
