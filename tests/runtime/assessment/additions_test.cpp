// Explanation, assessment and summary for callers in C++.

#include <gtest/gtest.h>

#include <troupe/assessment.hpp>
#include <troupe/discovery.hpp>
#include <troupe/discovery/capture.hpp>
#include <troupe/module.hpp>
#include <troupe/simulation.hpp>

#include <fstream>
#include <future>
#include <sstream>

#include "runtime/modules/discovery/additions.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

options options_with_shipped_models() {
  options settings;
  settings.log.level = "off";
  settings.config_folder = TROUPE_SOURCE_DIR "/config";
  settings.compute.priority = "normal";
  return settings;
}

discovery_request request_to_explain(duration budget = 60s) {
  discovery_request request;
  request.input = read_capture(TROUPE_SOURCE_DIR "/tests/captures/modbus_poll.pcap")->groups.at(0);
  request.budget = budget;
  request.explain = true;
  return request;
}

TEST(additions, an_explanation_changes_neither_the_result_nor_what_is_cached) {
  discovery_node host(options_with_shipped_models());
  discovery_request request = request_to_explain();
  const discovery_result_ptr explained = *host.discover(request).wait();
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "The flow is Modbus", explained->explanation);
  EXPECT_EQ((*host.discover(request).wait())->explanation, explained->explanation);
  request.explain = false;
  const discovery_result_ptr plain = *host.discover(request).wait();
  EXPECT_TRUE(plain->from_cache);
  EXPECT_EQ(plain->confidence, explained->confidence);
  EXPECT_EQ(plain->explanation, "");
  request.assess = true;
  EXPECT_EQ(host.discover(request).wait().error().code, errc::bad_input);
}

TEST(additions, a_node_with_the_module_assesses_and_summarizes) {
  node host(options_with_shipped_models(), {troupe::discovery_module(), assessment_module()});
  auto& discovery = host.find_module<discovery_handle>();
  discovery_request request = request_to_explain();
  request.assess = request.summary = true;
  const discovery_result_ptr answer = *discovery.discover(request).wait();
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "no_encryption", answer->assessment);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "Modbus", answer->summary);
  request.input = nullptr;
  EXPECT_EQ(discovery.discover(request).wait().error().code, errc::bad_input);
}

TEST(additions, a_late_step_is_missing_and_a_node_has_no_service_before_its_first_step) {
  std::promise<void> end_of_test;
  node host(options_with_shipped_models(), {troupe::discovery_module()});
  host.find_module<addition_hook>().set_addition(
      wire::addition_kind::assessment,
      {[ended = end_of_test.get_future().share()](const auto&, const auto&) { ended.wait(); }});
  auto& discovery = host.find_module<discovery_handle>();
  const auto has_service = [&] {
    return host.metrics_text().find("discovery_assessment") != std::string::npos;
  };
  discovery_request request = request_to_explain();
  request.explain = false;
  ASSERT_TRUE(discovery.discover(request).wait());
  EXPECT_FALSE(has_service());
  request.assess = true;
  request.budget = 200ms;
  std::promise<discovery_outcome> answer;
  discovery.discover(request, [&](const discovery_outcome& outcome) { answer.set_value(outcome); });
  EXPECT_EQ((*answer.get_future().get())->assessment, R"({"missing":"no time was left"})");
  EXPECT_TRUE(has_service());
  end_of_test.set_value();
}

TEST(additions, the_first_request_may_come_from_a_worker_that_must_not_block) {
  discovery_node host(options_with_shipped_models());
  const auto ask = host.add_function("asker", [&](const int&, const reply<std::string>& respond) {
    host.discover(request_to_explain(), [respond](const discovery_outcome& outcome) {
      respond((*outcome)->explanation);
    });
  });
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "The flow is Modbus", *ask.call(0, 60s));
}

class simulated_additions : public testing::Test {
 protected:
  simulated_additions() { world.node("n", {troupe::discovery_module(), assessment_module()}); }

  static simulation_options with_language_model() {
    options settings = options_with_shipped_models();
    settings.of<llm_settings>().url = "https://llm.invalid/v1";
    return {.settings = settings};
  }
  std::string ask(const std::string& addition) {
    std::ifstream file(TROUPE_SOURCE_DIR "/tests/captures/modbus_poll.pcap", std::ios::binary);
    const auto response = world.request(
        "n", {.method = "POST",
              .path = "/v1/discover",
              .parameters = {{addition, "true"}, {"mode", "fast"}, {"deadline_ms", "20000"}},
              .headers = {{"Content-Type", "application/vnd.tcpdump.pcap"}},
              .body = (std::ostringstream() << file.rdbuf()).str()});
    return response ? response->body : response.error().text;
  }

  simulation world{with_language_model()};
};

TEST_F(simulated_additions, a_crash_becomes_the_reason_and_a_new_worker_takes_the_next_step) {
  int steps = 0;
  world.find_module<addition_hook>("n").set_addition(
      wire::addition_kind::assessment, {[&](const auto&, const addition_callback& done) {
        if (++steps <= 3) throw std::runtime_error("broken step");
        done(wire::addition{R"({"mended":true})"});
      }});
  for (int crash = 0; crash < 3; ++crash)
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "broken step", ask("assess"));
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "mended", ask("assess"));
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "The flow is Modbus", ask("explain"));
}

TEST_F(simulated_additions, the_template_answers_for_a_model_that_fails_and_then_is_too_slow) {
  int attempts = 0;
  world.serve("https://llm.invalid/v1", [&](const http_request&, rng&) {
    return simulated_response{http_response{.status = 503}, ++attempts == 1 ? 1s : 1h};
  });
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "no response within llm.timeout", ask("summary"));
  EXPECT_EQ(attempts, 2);
  world.require("both attempts are counted", [&] {
    return world.request("n", {.path = "/metrics"})
               ->body.find(R"(troupe_llm_requests_total{outcome="failed"} 2)") != std::string::npos;
  });
  const simulation_report report = world.run(1s);
  EXPECT_TRUE(report.passed()) << report;
}

}  // namespace
}  // namespace troupe::detail
