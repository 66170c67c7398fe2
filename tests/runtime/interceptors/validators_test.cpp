// The validators as plain classes.

#include <troupe/validators.hpp>

#include <gtest/gtest.h>

#include <map>
#include <stdexcept>

namespace troupe::validate {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;

constexpr auto max_int64 = std::numeric_limits<std::int64_t>::max();
constexpr auto max_uint64 = std::numeric_limits<std::uint64_t>::max();
constexpr auto not_a_number = std::numeric_limits<double>::quiet_NaN();

std::string outcome(const std::optional<violation>& violated) {
  if (!violated) return "allowed";
  return std::string(to_string(violated->code)).append(": ").append(violated->text());
}

TEST(number_bounds, allow_both_ends_and_name_the_value_and_the_limit_beyond_them) {
  const number_bounds count("count", 1, 9);
  EXPECT_EQ(outcome(count.check(0)), "bad_input: count must be at least 1, not 0");
  EXPECT_EQ(outcome(count.check(1)), "allowed");
  EXPECT_EQ(outcome(count.check(9)), "allowed");
  EXPECT_EQ(outcome(count.check(9.1)), "bad_input: count must be at most 9, not 9.1");
  EXPECT_EQ(outcome(count.check(not_a_number)), "bad_input: count must be a number, not nan");
}

TEST(number_bounds, compare_numbers_of_all_types_exactly) {
  const number_bounds id("id", 0U, max_uint64 - 1);
  EXPECT_EQ(outcome(id.check(-2)), "bad_input: id must be at least 0, not -2");
  EXPECT_EQ(outcome(id.check(max_uint64 - 1)), "allowed");
  EXPECT_EQ(outcome(id.check(max_uint64)),
            "bad_input: id must be at most 18446744073709551614, not 18446744073709551615");
}

TEST(number_bounds, yield_the_edges_that_the_type_can_hold) {
  const number_bounds level("level", -10, 255);
  EXPECT_EQ(level.edges<int>(), (std::vector{-10, -9, -1, 0, 1, 254, 255}));
  EXPECT_EQ(level.edges<int>(side::outside), (std::vector{-11, 256}));
  EXPECT_EQ(level.edges<std::uint8_t>(), (std::vector<std::uint8_t>{0, 1, 254, 255}));
  EXPECT_TRUE(level.edges<std::uint8_t>(side::outside).empty());
  EXPECT_EQ(number_bounds("x", max_int64, 1e30).edges<std::int64_t>(), std::vector{max_int64});
  const auto outside = number_bounds("ratio", 0, 1).edges<double>(side::outside);
  ASSERT_EQ(outside.size(), 3U);
  EXPECT_EQ(outside[0], -std::numeric_limits<double>::denorm_min());
  EXPECT_EQ(outside[1], 1 + std::numeric_limits<double>::epsilon());
  EXPECT_TRUE(std::isnan(outside[2]));
}

TEST(duration_bounds, are_exact_to_a_nanosecond_and_do_not_overflow) {
  const duration_bounds wait("wait", 1ms, 2s);
  EXPECT_EQ(outcome(wait.check(1ms - 1ns)), "bad_input: wait must be at least 1 ms, not 999999 ns");
  EXPECT_EQ(outcome(wait.check(2s)), "allowed");
  EXPECT_EQ(outcome(wait.check(2001ms)), "bad_input: wait must be at most 2 s, not 2001 ms");
  EXPECT_EQ(wait.check(std::chrono::hours::max()).value().limit, "at most 2 s");
  EXPECT_TRUE(wait.check(std::chrono::duration<double>(not_a_number)));
  EXPECT_FALSE(duration_bounds("wait", 0s, std::chrono::seconds::max()).check(duration::max()));
  EXPECT_EQ(wait.edges<std::chrono::milliseconds>(), (std::vector{1ms, 2ms, 1999ms, 2000ms}));
  EXPECT_EQ(wait.edges<duration>(side::outside), (std::vector<duration>{1ms - 1ns, 2s + 1ns}));
}

TEST(deadline_bounds, say_by_how_much_a_deadline_has_passed) {
  const deadline_bounds left("time left");
  const time_point deadline{1s};
  EXPECT_EQ(outcome(left.check(deadline, deadline)), "allowed");
  EXPECT_EQ(outcome(left.check(deadline, deadline + 1ns)),
            "bad_input: time left must be at least 0 s, not -1 ns");
  EXPECT_EQ(outcome(left.check(time_point::max(), time_point::min())), "allowed");
}

TEST(size_bounds, count_the_elements_of_any_collection) {
  const size_bounds lines("lines", 1, 2);
  EXPECT_EQ(outcome(lines.check(std::map<int, int>{})),
            "bad_input: lines must be at least 1 element, not 0");
  EXPECT_EQ(outcome(lines.check(std::vector{1, 2})), "allowed");
  EXPECT_EQ(outcome(lines.check(std::vector{1, 2, 3})),
            "too_large: lines must be at most 2 elements, not 3");
  EXPECT_EQ(lines.edges<std::vector<int>>(side::outside, 7),
            (std::vector<std::vector<int>>{{}, {7, 7, 7}}));
  EXPECT_EQ(size_bounds("lines", 0, max_uint64).edge_sizes(), (std::vector<std::size_t>{0, 1}));
}

TEST(text_bounds, check_bytes_and_characters_without_quoting_the_text) {
  const text_bounds name("name", 1, 4);
  EXPECT_EQ(outcome(name.check("t\xc3\xa9\n")), "allowed");
  EXPECT_EQ(outcome(name.check("th\xc3\xa9s")), "too_large: name must be at most 4 bytes, not 5");
  EXPECT_EQ(outcome(name.check("th\xc3")),
            R"(bad_input: name must be valid UTF-8, not \xc3 at offset 2)");
  EXPECT_EQ(outcome(text_bounds("name", 1, 4, characters::printable_ascii).check(" ~\n")),
            R"(bad_input: name must be printable ASCII, not \x0a at offset 2)");
  EXPECT_EQ(outcome(text_bounds("name", 1, 4, characters::any_bytes).check("\xff")), "allowed");
}

TEST(text_bounds, yield_edges_of_size_and_of_characters) {
  const text_bounds code("code", 1, 2, characters::printable_ascii);
  EXPECT_EQ(code.edges(), (std::vector{"a"s, "aa"s, "a "s, "a~"s}));
  EXPECT_EQ(code.edges(side::outside),
            (std::vector{""s, "aaa"s, "a\x1f"s, "a\x7f"s, "a\0"s, "a\xc3"s}));
  EXPECT_EQ(text_bounds("name", 4, 4).edges().back(), "\xf0\x9f\x8d\xb5");
  EXPECT_EQ(text_bounds("nothing", 0, 0).edges(), std::vector{""s});
}

TEST(transitions, name_the_states_that_may_follow) {
  const transitions<std::string> order("order", {{"new", "paid"}, {"new", "void"}});
  EXPECT_EQ(outcome(order.check("new", "void")), "allowed");
  EXPECT_EQ(outcome(order.check("new", "new")),
            "bad_input: order must be paid or void after new, not new");
  EXPECT_EQ(outcome(order.check("void", "a\n")),
            R"(bad_input: order must be final after void, not a\x0a)");
  EXPECT_EQ(order.check("new", std::string(65, 'x')).value().value, std::string(64, 'x') + "...");
}

TEST(transitions, name_enumerations_by_to_string_or_else_by_number) {
  const transitions<errc> named("code", {{errc::crashed, errc::poisoned}});
  EXPECT_EQ(named.check(errc::crashed, errc::none).value().limit, "poisoned after crashed");
  const transitions<side> numbered("side", {{side::inside, side::outside}});
  EXPECT_EQ(numbered.check(side::inside, side::inside).value().limit, "1 after 0");
}

TEST(resource_limit, takes_and_gives_back_nothing_at_a_violation) {
  resource_limit seats("seats", 10);
  EXPECT_EQ(outcome(seats.acquire(11)), "too_large: seats must be at most 10, not 11");
  EXPECT_EQ(outcome(seats.acquire(-1)), "bad_input: seats must be at least 0, not -1");
  EXPECT_EQ(outcome(seats.acquire(4)), "allowed");
  EXPECT_EQ(outcome(seats.acquire(10)), "overloaded: seats must be at most 10, not 14");
  EXPECT_EQ(outcome(seats.acquire(6)), "allowed");
  EXPECT_EQ(seats.acquire(max_int64).value().value, "9223372036854775817");
  EXPECT_EQ(outcome(seats.release(11)), "bad_input: seats must be at least 0, not -1");
  EXPECT_TRUE(seats.release(-1));
  EXPECT_EQ(seats.used(), 10);
  EXPECT_EQ(seats.overdraw(-1), 0);
  EXPECT_EQ(seats.overdraw(max_int64), max_int64 - 10);
  EXPECT_EQ(outcome(seats.release(max_int64)), "allowed");
  EXPECT_EQ(seats.used(), 0);
}

TEST(concurrency_limit, lets_the_next_enter_when_another_has_left) {
  concurrency_limit writers("writers", 1);
  EXPECT_TRUE(writers.leave());
  EXPECT_FALSE(writers.enter());
  EXPECT_EQ(outcome(writers.enter()), "overloaded: writers must be at most 1, not 2");
  EXPECT_EQ(writers.inside(), 1);
  EXPECT_FALSE(writers.leave());
  EXPECT_FALSE(writers.enter());
}

TEST(validators, need_a_subject_and_bounds_that_allow_something) {
  EXPECT_THROW(number_bounds("", 1, 1), std::invalid_argument);
  EXPECT_THROW(number_bounds("x", 2, 1), std::invalid_argument);
  EXPECT_THROW(number_bounds("x", 0, not_a_number), std::invalid_argument);
  EXPECT_THROW(deadline_bounds("x", 2s, 1s), std::invalid_argument);
  EXPECT_THROW(text_bounds("x", 2, 1), std::invalid_argument);
  EXPECT_THROW(concurrency_limit("x", 0), std::invalid_argument);
}

}  // namespace
}  // namespace troupe::validate
