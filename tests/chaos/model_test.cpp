#include <gtest/gtest.h>

#include <functional>
#include <memory>

#include "chaos/discovery/model/answer_model.hpp"
#include "chaos/discovery/model/prediction.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

constexpr time_point start = time_point{} + 1h;

/// A complete answer to a plain request, in which each stage has run for 1 ms after the one before.
class an_answer : public ::testing::Test {
 protected:
  an_answer() {
    request.id = {7};
    request.input = std::make_shared<traffic_group>();
    answer.id = request.id;
    answer.budget = request.budget;
    answer.elapsed = 6ms;
    answer.found = {std::make_shared<traffic_statistics>(), std::make_shared<format>(),
                    std::make_shared<parse_report>(), std::make_shared<classification>(),
                    std::make_shared<validation>()};
    for (const auto stage : all_stages) {
      stage_report report;
      report.stage = stage;
      report.state = stage_report::outcome::done;
      report.started = answer.stages.size() * 1ms;
      report.elapsed = 1ms;
      answer.stages.push_back(report);
    }
  }

  [[nodiscard]] bool is_consistent() const {
    return find_contradiction(request, answer, {.latency = 6ms, .input_known_for = 1min}).empty();
  }

  discovery_request request;
  discovery_result answer;
};

TEST_F(an_answer, without_contradiction_is_accepted) {
  EXPECT_EQ(find_contradiction(request, answer, {.latency = 6ms, .input_known_for = 1min}), "");
  EXPECT_EQ(time_without_work(answer), 1ms);
}

TEST_F(an_answer, is_rejected_for_each_contradiction) {
  using change = std::function<void(discovery_result&)>;
  const std::initializer_list<std::pair<const char*, change>> changes{
      {"id", [](auto& result) { result.id = {8}; }},
      {"trace",
       [](auto& result) {
         result.trace = {1, 1};
       }},
      {"mode", [](auto& result) { result.mode = quality_mode::fast; }},
      {"group", [](auto& result) { result.group = "another"; }},
      {"budget", [](auto& result) { result.budget += 1ms; }},
      {"in time", [](auto& result) { result.in_time = false; }},
      {"too slow", [](auto& result) { result.elapsed += 1ns; }},
      {"a stage less", [](auto& result) { result.stages.pop_back(); }},
      {"another order", [](auto& result) { std::swap(result.stages[0], result.stages[1]); }},
      {"findings missing", [](auto& result) { result.found.grammar = nullptr; }},
      {"findings of no run",
       [](auto& result) {
         result.stages[4].state = stage_report::outcome::late;
         result.stages[4].reason = "late";
       }},
      {"reason of a success", [](auto& result) { result.stages[0].reason = "why not"; }},
      {"stage after the answer", [](auto& result) { result.stages[4].started = 5ms + 1ns; }},
      {"not wanted", [](auto& result) { result.stages[2].wanted = false; }},
      {"partial", [](auto& result) { result.partial = true; }},
      {"fallback without reason", [](auto& result) { result.fallback_used = fallback::fast; }},
      {"reason without fallback", [](auto& result) { result.fallback_why = "because"; }},
      {"age without cache", [](auto& result) { result.age = 1ns; }},
      {"too old",
       [](auto& result) {
         result.from_cache = true;
         result.age = 1min + 1ms + 1ns;
       }},
      {"confidence", [](auto& result) { result.confidence = 1.1; }}};
  const auto original = answer;
  for (const auto& [name, apply] : changes) {
    answer = original;
    apply(answer);
    EXPECT_FALSE(is_consistent()) << name;
  }
}

TEST_F(an_answer, may_be_partial_if_the_request_accepts_that) {
  answer.partial = true;
  answer.fallback_used = fallback::partial;
  answer.fallback_why = "validator late";
  answer.found.validity = nullptr;
  for (auto& stage : answer.stages) {
    if (stage.stage != stage_id::validator) continue;
    stage.state = stage_report::outcome::late;
    stage.reason = "late";
  }
  EXPECT_TRUE(is_consistent());
  request.fallbacks = {};
  EXPECT_FALSE(is_consistent());
}

request_record good_request(duration sent, duration latency) {
  request_record out;
  out.node = 1;
  out.sent = start + sent;
  out.answered = out.sent + latency;
  out.deadline = out.sent + 1s;
  out.answer_count = 1;
  return out;
}

TEST(a_prediction, says_when_an_answer_is_cached) {
  prediction expected(10s);
  expected.add(good_request(1s, 5ms));
  auto cached = good_request(0s, 1ms);
  cached.cached = true;
  EXPECT_NE(expected.compare(cached), "") << "nobody has computed it";
  EXPECT_EQ(expected.compare(good_request(1s, 5ms)), "");
  EXPECT_EQ(expected.compare(good_request(1s + 4ms, 5ms)), "") << "the first one was not ready";
  cached = good_request(1s - 1ms, 7ms);
  cached.cached = true;
  EXPECT_EQ(expected.compare(cached), "") << "it was overtaken on its way";
  cached = good_request(2s, 1ms);
  cached.cached = true;
  EXPECT_EQ(expected.compare(cached), "");
  EXPECT_NE(expected.compare(good_request(3s, 5ms)), "") << "it was known";
  EXPECT_EQ(expected.compare(good_request(20s, 5ms)), "") << "it was too old";
}

TEST(a_prediction, accepts_only_whole_answers_in_time) {
  prediction expected(0s);
  auto request = good_request(0s, 1ms);
  request.answer_count = 2;
  EXPECT_NE(expected.compare(request), "");
  request = good_request(0s, 1ms);
  request.code = errc::overloaded;
  EXPECT_NE(expected.compare(request), "");
  request = good_request(0s, 1ms);
  request.partial = true;
  EXPECT_NE(expected.compare(request), "");
  EXPECT_NE(expected.compare(good_request(0s, 1s + 1ns)), "");
}

}  // namespace
}  // namespace troupe::chaos
