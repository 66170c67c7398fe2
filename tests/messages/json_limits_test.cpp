#include <troupe/support/json_limits.hpp>

#include <gtest/gtest.h>

#include <string>

namespace troupe {
namespace {

errc code_of(const std::string& text, const json_limits& limits) {
  return check_json_limits(text, limits).code;
}

TEST(json_limits, a_depth_of_200_is_allowed_and_the_next_bracket_is_named) {
  EXPECT_FALSE(check_json_limits(std::string(200, '[') + std::string(200, ']')));
  EXPECT_EQ(check_json_limits("{\"a\":" + std::string(200, '[')),
            (error{errc::bad_input,
                   "the JSON has a depth of more than 200, at byte 205: nest fewer arrays and "
                   "objects"}));
}

TEST(json_limits, brackets_that_are_closed_give_their_depth_back_and_no_more) {
  EXPECT_EQ(code_of("[[],{},[]]", {.max_depth = 2}), errc::none);
  EXPECT_EQ(code_of("]]]][[[", {.max_depth = 2}), errc::bad_input);
}

TEST(json_limits, brackets_and_commas_in_strings_do_not_count) {
  for (const auto* text : {R"(["[[,,"])", R"(["\"[[,,"])", R"(['[[,,'])", R"(["[[,,\)"})
    EXPECT_EQ(code_of(text, {.max_depth = 1, .max_values = 1}), errc::none) << text;
}

TEST(json_limits, no_form_of_string_hides_the_brackets_after_it) {
  for (const auto* text : {R"(["\\",[)", R"(['"',[)", R"(["'",[)", R"(['\'',[)", R"([["]]",[)"})
    EXPECT_EQ(code_of(text, {.max_depth = 1}), errc::bad_input) << text;
}

TEST(json_limits, each_member_and_each_item_is_one_value) {
  const std::string text = R"({"a": [1, "two", [ ], {}], "b": {"c": null}})";
  EXPECT_EQ(code_of(text, {.max_values = 7}), errc::none);
  EXPECT_EQ(check_json_limits(text, {.max_values = 6}),
            (error{errc::too_large, "the JSON has more than 6 values, at byte 34: use fewer"}));
}

}  // namespace
}  // namespace troupe
