// Explanation, assessment and summary for callers in C++, and what they use. It includes only public headers.

#include <gtest/gtest.h>

#include <troupe/assessment.hpp>
#include <troupe/discovery.hpp>
#include <troupe/discovery/additions.hpp>
#include <troupe/discovery/capture.hpp>
#include <troupe/discovery/classifier.hpp>
#include <troupe/models.hpp>
#include <troupe/module.hpp>
#include <troupe/on_demand.hpp>
#include <troupe/simulation.hpp>

#include <fstream>
#include <future>
#include <sstream>

#include "tests/support/paths.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

options options_with_shipped_models() {
  options settings;
  settings.log.level = "off";
  settings.config_folder = source_path("config");
  settings.compute.priority = "normal";
  return settings;
}

discovery_request request_to_explain(duration budget = 60s) {
  discovery_request request;
  request.input = read_capture(source_path("tests/captures/modbus_poll.pcap"))->groups.at(0);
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
  node host(options_with_shipped_models(), {discovery_module(), assessment_module()});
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
  node host(options_with_shipped_models(), {discovery_module()});
  host.find_module<addition_hook>().set_addition(
      addition_kind::assessment,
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

class own_steps : public node_module {
 public:
  explicit own_steps(const module_context& node) {
    auto& hook = node.find<addition_hook>();
    const auto rename = [](const traffic_group_ptr& group) {
      auto copy = std::make_shared<traffic_group>(*group);
      copy->name = "prepared";
      return traffic_group_ptr(copy);
    };
    const auto assess = [](const addition_request& request, const addition_callback& done) {
      const finding place = finding_in(*request.original, "shop", "rule");
      done(result_addition{"{\"" + request.input->name + "\":" + std::to_string(place.port) + "}"});
    };
    hook.set_addition(addition_kind::assessment, {assess, rename});
    hook.set_addition(addition_kind::summary,
                      {[](const auto&, const auto& done) { done(result_addition{"{half"}); }});
  }
};

TEST(additions, a_module_of_the_program_adds_its_own_members_if_they_are_json) {
  node host(options_with_shipped_models(),
            {discovery_module(), define_module<own_steps>("own").needs("discovery")});
  discovery_request request = request_to_explain();
  request.assess = request.summary = true;
  const discovery_result_ptr answer =
      *host.find_module<discovery_handle>().discover(request).wait();
  EXPECT_EQ(answer->assessment, R"({"prepared":502})");
  EXPECT_EQ(answer->summary, R"({"missing":"its step has made no JSON object"})");
  EXPECT_THROW(host.find_module<addition_hook>().set_addition(addition_kind::summary, {}),
               std::invalid_argument);
}

TEST(a_classifier, names_flows_without_a_node_as_configured_or_as_a_version) {
  options settings = options_with_shipped_models();
  const classifier_ptr configured = *configured_classifier(settings);
  std::ifstream file(source_path("config/models/classifier.model"), std::ios::binary);
  const model_files files{{"model", (std::ostringstream() << file.rdbuf()).str()}};
  const traffic_group_ptr group = request_to_explain().input;
  const flow& first = group->flows.at(0);
  const flow_start start{group->l4, first.opening, group->opening_bytes};
  const flow_namer of_version = (*classifier_version(files, configured))->namer();
  EXPECT_EQ(of_version(start).label, "Modbus");
  EXPECT_EQ(configured->namer()(start), of_version(start));
  EXPECT_THROW(of_version({group->l4, first.opening}), std::out_of_range);
  EXPECT_EQ(classifier_version({{"model", "other bytes"}}).error().code, errc::bad_input);
  EXPECT_EQ(*configured_grammar_file(settings), source_path("config/models/grammar.model"));
  settings.models.classifier = settings.models.grammar = "";
  EXPECT_EQ(*configured_classifier(settings), nullptr);
  EXPECT_EQ(configured_grammar_file(settings).error().code, errc::bad_config);
}

constexpr auto doubler = [](const int& number) { return 2 * number; };

TEST(a_service_on_demand, starts_with_its_first_calls_and_answers_all_of_them) {
  node host(options_with_shipped_models());
  for (const bool blocks : {false, true}) {
    const std::string name = blocks ? "blocking" : "shared";
    const auto twice = add_on_demand(host, name, doubler, {.blocking = blocks});
    EXPECT_THROW(host.remove(name), std::invalid_argument);
    std::vector<std::promise<int>> answers(20);
    for (std::promise<int>& answer : answers)
      twice.call(4, 60s,
                 [&](const result<int>& number) { answer.set_value(number ? *number : 0); });
    for (std::promise<int>& answer : answers) EXPECT_EQ(answer.get_future().get(), 8);
    host.remove(name);
    EXPECT_EQ(twice.call(4, 60s).error().code, errc::unavailable);
  }
}

TEST(a_service_on_demand, reports_bad_options_a_taken_name_and_a_node_that_has_ended) {
  std::optional<node> host(std::in_place, options_with_shipped_models());
  EXPECT_THROW((void)add_on_demand(*host, "a b", doubler), std::invalid_argument);
  EXPECT_THROW((void)add_on_demand(*host, "none", doubler, {.workers = 0}), std::invalid_argument);
  const auto taken = add_on_demand(*host, "taken", doubler);
  const auto late = add_on_demand(*host, "late", doubler);
  host->add_function("taken", doubler);
  EXPECT_EQ(taken.call(1, 60s).error().code, errc::bad_config);
  host.reset();
  EXPECT_EQ(late.call(1, 60s).error().code, errc::stopping);
}

class simulated_additions : public testing::Test {
 protected:
  simulated_additions() { world.node("n", {discovery_module(), assessment_module()}); }

  static simulation_options with_language_model() {
    options settings = options_with_shipped_models();
    settings.of<llm_settings>().url = "https://llm.invalid/v1";
    return {.settings = settings};
  }
  std::string ask(const std::string& addition) {
    std::ifstream file(source_path("tests/captures/modbus_poll.pcap"), std::ios::binary);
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
      addition_kind::assessment, {[&](const auto&, const addition_callback& done) {
        if (++steps <= 3) throw std::runtime_error("broken step");
        done(result_addition{R"({"mended":true})"});
      }});
  for (int crash = 0; crash < 3; ++crash)
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "[hidden]", ask("assess"));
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
}  // namespace troupe
