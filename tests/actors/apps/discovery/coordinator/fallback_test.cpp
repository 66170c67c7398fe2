#include "actors/apps/discovery/coordinator/fallback.hpp"

#include <gtest/gtest.h>

namespace troupe::discovery {
namespace {

using namespace std::chrono_literals;
using outcome = stage_report::outcome;

constexpr fallback_order everything{fallback::cached, fallback::fast, fallback::partial};

discovery_result complete() {
  discovery_result out;
  out.found.stats = std::make_shared<traffic_statistics>();
  for (const auto stage : all_stages) {
    out.stages.emplace_back();
    out.stages.back().stage = stage;
    out.stages.back().state = outcome::done;
  }
  return out;
}

discovery_result partial() {
  auto out = complete();
  out.partial = true;
  out.stages[1].state = outcome::late;
  out.stages[1].reason = "still running";
  return out;
}

discovery_result in_fast() {
  auto out = complete();
  out.fallback_used = fallback::fast;
  out.fallback_why = "predicted too much";
  return out;
}

discovery_result_ptr stale() {
  auto out = complete();
  out.from_cache = true;
  out.age = 7min;
  return std::make_shared<discovery_result>(out);
}

const discovery_result& result_of(const result<discovery_result_ptr>& settled) { return **settled; }

TEST(fallback, a_whole_answer_is_returned_whatever_fallbacks_there_are) {
  const auto answer = select_answer(complete(), {}, stale(), everything);
  EXPECT_EQ(result_of(answer).fallback_used, fallback::none);
  EXPECT_FALSE(result_of(answer).from_cache);
}

TEST(fallback, the_first_available_fallback_is_returned_and_labelled) {
  const auto cached = select_answer(partial(), {}, stale(), everything);
  EXPECT_EQ(result_of(cached).fallback_used, fallback::cached);
  EXPECT_EQ(result_of(cached).age, 7min);
  EXPECT_EQ(result_of(cached).fallback_why, "grammar late: still running");
  const auto rest = select_answer(partial(), {}, nullptr, everything);
  EXPECT_EQ(result_of(rest).fallback_used, fallback::partial);
  EXPECT_EQ(result_of(rest).fallback_why, "grammar late: still running");
  const fallback_order other{fallback::partial, fallback::cached, fallback::none};
  EXPECT_EQ(result_of(select_answer(partial(), {}, stale(), other)).fallback_used,
            fallback::partial);
}

TEST(fallback, a_result_of_mode_fast_is_returned_only_if_the_caller_accepts_it) {
  EXPECT_EQ(result_of(select_answer(in_fast(), {}, nullptr, everything)).fallback_used,
            fallback::fast);
  const fallback_order no_fast{fallback::partial, fallback::none, fallback::none};
  const auto answer = select_answer(in_fast(), {}, nullptr, no_fast);
  EXPECT_EQ(result_of(answer).fallback_used, fallback::partial);
}

TEST(fallback, without_a_fallback_the_answer_is_the_first_error_or_deadline_exceeded) {
  const error crash{errc::crashed, "worker died"};
  EXPECT_EQ(select_answer(partial(), crash, nullptr, {}).error(), crash);
  EXPECT_EQ(select_answer(partial(), {}, stale(), {}).error().code, errc::deadline_exceeded);
  discovery_result nothing;
  EXPECT_EQ(select_answer(nothing, {}, nullptr, everything).error().code, errc::deadline_exceeded);
  EXPECT_EQ(result_of(select_answer(nothing, crash, stale(), everything)).fallback_used,
            fallback::cached);
}

TEST(fallback, an_error_says_whether_nothing_or_only_a_part_was_found) {
  EXPECT_EQ(select_answer({}, {}, nullptr, everything).error().text,
            "no stage had a result in time");
  EXPECT_EQ(select_answer(partial(), {}, nullptr, {}).error().text,
            "not whole in time: grammar late: still running");
}

TEST(fallback, the_reason_is_the_first_error_only_if_nothing_was_found) {
  const error crash{errc::crashed, "worker died"};
  const auto reason = [](discovery_result computed, const error& first_error) {
    return result_of(select_answer(std::move(computed), first_error, stale(), everything))
        .fallback_why;
  };
  EXPECT_EQ(reason({}, crash), "crashed: worker died");
  EXPECT_EQ(reason({}, {}), "no stage had a result");
  EXPECT_EQ(reason(partial(), crash), "grammar late: still running");
}

TEST(fallback, a_stage_that_was_not_requested_is_no_reason) {
  auto computed = partial();
  computed.stages[0].state = outcome::skipped;
  computed.stages[0].wanted = false;
  EXPECT_EQ(result_of(select_answer(computed, {}, nullptr, everything)).fallback_why,
            "grammar late: still running");
}

TEST(fallback, a_partial_result_of_mode_fast_is_labelled_as_partial_with_both_reasons) {
  auto computed = partial();
  computed.fallback_used = fallback::fast;
  computed.fallback_why = "predicted too much";
  const auto answer = select_answer(computed, {}, nullptr, everything);
  EXPECT_EQ(result_of(answer).fallback_used, fallback::partial);
  EXPECT_EQ(result_of(answer).fallback_why, "grammar late: still running; predicted too much");
}

TEST(fallback, the_reason_for_replacing_a_whole_result_of_mode_fast_is_why_it_ran_in_that_mode) {
  const auto cached = select_answer(in_fast(), {}, stale(), everything);
  EXPECT_EQ(result_of(cached).fallback_used, fallback::cached);
  EXPECT_EQ(result_of(cached).fallback_why, "predicted too much");
  EXPECT_EQ(result_of(select_answer(in_fast(), {}, nullptr, {fallback::partial})).fallback_why,
            "predicted too much");
}

}  // namespace
}  // namespace troupe::discovery
