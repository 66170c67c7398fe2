#include "actors/apps/discovery/cache/last_values.hpp"

#include <gtest/gtest.h>

#include <string_view>
#include <type_traits>

namespace troupe::cache {
namespace {

/// Whether an enumerator has this value: GCC and Clang write its name into the name of this
/// function, and a number in brackets if there is none.
template <auto Value>
constexpr bool has_enumerator() {
  const std::string_view name = __PRETTY_FUNCTION__;
  return name.find("Value = (") == std::string_view::npos;
}

template <class Enum>
constexpr bool is_last() {
  constexpr auto last = last_of(Enum{});
  constexpr auto next = static_cast<Enum>(static_cast<std::underlying_type_t<Enum>>(last) + 1);
  return has_enumerator<last>() && !has_enumerator<next>();
}

template <class Enum>
class last_values : public testing::Test {};

using stored_enumerations =
    testing::Types<quality_mode, stage_id, stage_report::outcome, content_kind, validation_level,
                   byte_order, field_kind, size_rule::method, length_relation::covers,
                   checksum_relation::algorithm, checksum_relation::encoding, number_format::digits,
                   text_lines::style, keyword::source, verdict::source>;
TYPED_TEST_SUITE(last_values, stored_enumerations);

TYPED_TEST(last_values, no_value_follows_the_last_that_stored_results_may_contain) {
  EXPECT_TRUE(is_last<TypeParam>());
}

}  // namespace
}  // namespace troupe::cache
