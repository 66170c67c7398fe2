#include <troupe/error.hpp>

#include <troupe/module/caf.hpp>

#include <gtest/gtest.h>

#include <set>

namespace troupe {
namespace {

std::vector<errc> all_codes() {
  std::vector<errc> out;
  for (std::uint8_t code = 0; code <= static_cast<std::uint8_t>(errc::internal); ++code) {
    out.push_back(static_cast<errc>(code));
  }
  return out;
}

TEST(errc, every_code_has_a_name_of_its_own) {
  std::set<std::string_view> names;
  for (const auto code : all_codes()) {
    EXPECT_NE(to_string(code), "unknown");
    EXPECT_TRUE(names.insert(to_string(code)).second) << to_string(code);
  }
}

TEST(errc, no_retryable_error_is_an_input_error) {
  for (const auto code : all_codes()) {
    EXPECT_FALSE(is_retryable(code) && is_input_error(code)) << to_string(code);
  }
  EXPECT_TRUE(is_input_error(errc::bad_input));
  EXPECT_FALSE(is_input_error(errc::internal));
}

TEST(errc, temporary_errors_are_retryable) {
  EXPECT_TRUE(is_retryable(errc::overloaded));
  EXPECT_TRUE(is_retryable(errc::unavailable));
  EXPECT_TRUE(is_retryable(errc::crashed));
  EXPECT_FALSE(is_retryable(errc::poisoned));
  EXPECT_FALSE(is_retryable(errc::bad_input));
  EXPECT_FALSE(is_retryable(errc::none));
}

TEST(errc, the_caller_is_responsible_for_its_input_and_developers_for_defects) {
  EXPECT_EQ(responsible_for(errc::bad_input), responsibility::caller);
  EXPECT_EQ(responsible_for(errc::overloaded), responsibility::operator_);
  EXPECT_EQ(responsible_for(errc::internal), responsibility::developer);
}

TEST(errc, every_code_survives_conversion_to_a_caf_error_and_back) {
  for (const auto code : all_codes()) {
    if (code == errc::none) continue;
    const auto caf_error = make_error(code, "why");
    EXPECT_EQ(code_of(caf_error), code);
    EXPECT_EQ(to_error(caf_error), (error{code, "why"}));
    EXPECT_EQ(make_error(error{code, "why"}), caf_error);
  }
  EXPECT_EQ(code_of({}), errc::none);
}

TEST(errc, errors_of_caf_are_converted_to_codes) {
  EXPECT_EQ(code_of(caf::make_error(caf::sec::request_receiver_down)), errc::unavailable);
  EXPECT_EQ(code_of(caf::make_error(caf::sec::request_timeout)), errc::deadline_exceeded);
  EXPECT_EQ(code_of(caf::make_error(caf::sec::runtime_error)), errc::crashed);
  EXPECT_EQ(code_of(caf::make_error(caf::sec::unexpected_message)), errc::internal);
  EXPECT_EQ(to_error(caf::make_error(caf::sec::request_receiver_down)),
            (error{errc::unavailable, "the actor has ended"}));
}

TEST(errc, an_empty_error_of_caf_is_none) { EXPECT_EQ(to_error({}), error{}); }

}  // namespace
}  // namespace troupe
