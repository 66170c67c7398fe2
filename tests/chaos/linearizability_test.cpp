#include <troupe/linearizability.hpp>

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/support/drawn_history.hpp"
#include "tests/support/sample_size.hpp"

namespace troupe {
namespace {

class linearizability : public testing::Test {
 protected:
  void call(const char* operation, const std::string& argument,
            std::optional<std::string> response = {}) {
    history.complete(history.begin("key", operation, argument), std::move(response));
  }
  void time_out(const char* operation, const std::string& argument) {
    static_cast<void>(history.begin("key", operation, argument));
  }
  void read(const std::string& state) { call("read", "", state); }

  call_history history;
};

TEST_F(linearizability, a_read_during_a_write_sees_either_value_but_none_goes_back) {
  const std::size_t write = history.begin("key", "write", "new");
  read("old");
  read("new");
  EXPECT_TRUE(history.check(register_model("old")).passed());
  read("old");
  history.complete(write);
  EXPECT_EQ(history.check(register_model("old")).verdict, history_verdict::violated);
}

TEST_F(linearizability, a_call_with_an_unknown_outcome_takes_effect_never_or_late_but_not_twice) {
  time_out("add", "5");
  call("add", "-1", "-1");
  EXPECT_TRUE(history.check(counter_model()).passed());
  read("4");
  EXPECT_TRUE(history.check(counter_model()).passed());
  read("9");
  EXPECT_EQ(history.check(counter_model()).verdict, history_verdict::violated);
}

TEST_F(linearizability, a_rejected_call_has_no_effect_and_neither_has_one_of_another_key) {
  history.reject(history.begin("key", "append", "a"));
  history.complete(history.begin("other", "append", "a"));
  read("a");
  EXPECT_EQ(history.check(list_model()).verdict, history_verdict::violated);
}

TEST_F(linearizability, a_stale_read_in_a_long_history_is_shown_with_the_one_write_that_it_missed) {
  for (int value = 1; value <= 100; ++value) {
    call("write", std::to_string(value));
    read(std::to_string(value == 50 ? 49 : value));
  }
  EXPECT_EQ(testing::PrintToString(history.check(register_model())),
            "not linearizable: no order explains these calls of the key 'key'. They begin in the "
            "state '49'.\n"
            "  events 197 to 198: write(50)\n  events 199 to 200: read() -> '49'");
}

TEST_F(linearizability, a_response_that_is_no_number_is_a_violation_and_stays_text_on_the_page) {
  const std::size_t add = history.begin("key", "add", "1");
  read("<b>");
  history.complete(add);
  const std::string page = history.check(counter_model()).html();
  EXPECT_NE(page.find("&lt;b&gt;"), std::string::npos);
  EXPECT_EQ(page.find("<b>"), std::string::npos);
}

TEST_F(linearizability, a_search_at_its_limit_is_inconclusive_unless_another_key_has_a_violation) {
  for (int bit = 1; bit < 30; ++bit) time_out("add", std::to_string(1 << bit));
  EXPECT_EQ(history.check(counter_model()).summary, "inconclusive: no call was completed");
  read("1");
  for (const history_limits& limits : {history_limits{.max_steps = 1000}, {.max_bytes = 100'000}})
    EXPECT_EQ(history.check(counter_model(), limits).verdict, history_verdict::inconclusive);
  history.complete(history.begin("other", "read"), "1");
  EXPECT_EQ(history.check(counter_model(), {.max_steps = 1000}).verdict, history_verdict::violated);
}

TEST_F(linearizability, many_lost_appends_do_not_hide_a_doubled_one) {
  for (int item = 0; item < 200; ++item) time_out("append", std::to_string(item));
  read("7,150,3,7");
  EXPECT_EQ(history.check(list_model(), {.max_steps = 20'000}).verdict, history_verdict::violated);
}

TEST_F(linearizability, wrong_use_throws) {
  call("add", "1.5");
  EXPECT_THROW(history.complete(0), std::logic_error);
  EXPECT_THROW(history.reject(1), std::logic_error);
  EXPECT_THROW(call("read", ""), std::logic_error);
  EXPECT_THROW(static_cast<void>(history.check(counter_model())), std::invalid_argument);
  EXPECT_THROW(static_cast<void>(history.check(list_model())), std::invalid_argument);
}

/// The definition: it tries each call that no other one must precede.
bool has_order(const sequential_model& model, const std::string& state,
               const std::vector<recorded_call>& calls) {
  if (std::ranges::all_of(calls, [](const recorded_call& call) { return call.ended == 0; }))
    return true;
  for (const recorded_call& call : calls) {
    const auto precedes = [&](const recorded_call& other) {
      return other.ended != 0 && other.ended < call.begun;
    };
    if (std::ranges::any_of(calls, precedes)) continue;
    std::vector<recorded_call> rest = calls;
    rest.erase(rest.begin() + (&call - calls.data()));
    std::string next = state;
    const std::string response =
        call.operation == "read" ? state : model.apply(next, call.operation, call.argument);
    if (call.response.value_or(response) == response && has_order(model, next, rest)) return true;
    if (call.is_optional && has_order(model, state, rest)) return true;
  }
  return false;
}

TEST(drawn_histories, get_the_verdict_of_trying_all_orders_and_so_do_their_excerpts) {
  const std::uint32_t seeds = sample_size(600, 20'000);
  std::uint32_t violations = 0;
  for (std::uint32_t seed = 1; seed <= seeds; ++seed) {
    SCOPED_TRACE(seed);
    rng random(seed);
    const test::drawn_model& kind = test::drawn_models.at(seed % 3);
    const test::drawn_history drawn(
        kind, {.calls = 9, .clients = 3, .timeouts = 0.15, .defects = 0.25}, random);
    call_history history;
    drawn.record(history);
    const sequential_model model = kind.make();
    const history_report report = history.check(model);
    ASSERT_EQ(report.passed(), has_order(model, model.initial_state, drawn.calls)) << report;
    if (report.passed()) continue;
    ++violations;
    ASSERT_FALSE(has_order(model, report.state, report.excerpt)) << report;
  }
  EXPECT_GT(violations, seeds / 4);
  EXPECT_LT(violations, seeds * 3 / 4);
}

}  // namespace
}  // namespace troupe
