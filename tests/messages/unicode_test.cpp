#include <troupe/support/unicode.hpp>

#include <gtest/gtest.h>

namespace troupe {
namespace {

TEST(unicode, a_letter_and_its_accent_become_one_character) {
  EXPECT_EQ(composed("tempe\u0301rature"), "temp\u00e9rature");
  EXPECT_EQ(composed("temp\u00e9rature"), "temp\u00e9rature");
  EXPECT_EQ(composed("\u110b\u1169\u11ab\u1103\u1169"), "\uc628\ub3c4");
}

TEST(unicode, ascii_and_bytes_that_are_no_utf8_stay_as_they_are) {
  EXPECT_EQ(composed(""), "");
  EXPECT_EQ(composed("UDP/53"), "UDP/53");
  EXPECT_EQ(composed("e\u0301\xff"), "e\u0301\xff");
}

TEST(unicode, names_are_the_same_in_either_form_but_not_without_their_accent) {
  EXPECT_TRUE(is_same_name("MQTT/Ku\u0308che", "mqtt/k\u00fcche"));
  EXPECT_FALSE(is_same_name("k\u00fcche", "kuche"));
}

}  // namespace
}  // namespace troupe
