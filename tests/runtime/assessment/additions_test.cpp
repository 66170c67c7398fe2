// Explanation, assessment and summary for callers in C++.

#include <gtest/gtest.h>

#include <troupe/assessment.hpp>
#include <troupe/discovery/capture.hpp>
#include <troupe/module.hpp>

#include <future>

#include "runtime/modules/discovery/addition_runner.hpp"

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

/// Its explanations never end, and its assessments throw.
class failing_additions : public testing::Test {
 protected:
  void TearDown() override { runner->close({}); }

  void start(discovery_request request) {
    const auto done = runner->attach(request, nullptr, [this](const discovery_outcome& outcome) {
      answer.set_value(**outcome);
    });
    (*done)(std::make_shared<const discovery_result>());
  }

  std::promise<discovery_result> answer;
  std::shared_ptr<addition_runner> runner = std::make_shared<addition_runner>(
      std::make_shared<addition_steps>(
          addition_steps{{wire::addition_kind::explanation, {[](const auto&, const auto&) {}}},
                         {wire::addition_kind::assessment,
                          {[](const auto&, const auto&) { throw std::runtime_error("broken"); }}}}),
      std::make_shared<thread_clock>());
};

TEST_F(failing_additions, the_result_does_not_wait_beyond_its_deadline) {
  start(request_to_explain(100ms));
  EXPECT_EQ(answer.get_future().get().explanation, R"({"missing":"no time was left"})");
}

TEST_F(failing_additions, a_stop_delivers_the_result) {
  start(request_to_explain());
  runner->close({});
  EXPECT_EQ(answer.get_future().get().explanation, R"({"missing":"the node is stopping"})");
}

TEST_F(failing_additions, an_exception_becomes_the_reason) {
  discovery_request request = request_to_explain();
  std::swap(request.explain, request.assess);
  start(request);
  EXPECT_EQ(answer.get_future().get().assessment, R"({"missing":"broken"})");
}

}  // namespace
}  // namespace troupe::detail
