#include <gtest/gtest.h>

#include "chaos/check/check_report.hpp"
#include "chaos/check/fault_trial.hpp"
#include "chaos/check/standard_faults.hpp"
#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/kit/http_text.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

service_profile profile_with(double capacity, std::uint32_t nodes = 3, std::uint32_t workers = 2) {
  return {.nodes = nodes,
          .branch = "services/model",
          .options = {.workers = workers, .hang_time = 4s},
          .capacity = capacity,
          .latency = nodes * workers / capacity,
          .max_deadline = 30,
          .deadline = 30};
}

bool applies(const std::string& name, const service_profile& profile) {
  return plan_standard_fault(name, profile).obstacle.empty();
}

TEST(request_samples, keep_the_numbers_of_their_lines) {
  EXPECT_EQ(read_samples("{}\n\n [1] ", "a")->back().origin, "a:3");
  EXPECT_TRUE(read_samples("{}\n\n{", "a").error().text.starts_with("a:3: "));
  EXPECT_FALSE(read_samples(" \n", "a"));
}

TEST(request_samples, are_ten_thousand_at_most) {
  const std::string lines = join(std::vector<std::string>(10'000, "1"), "\n");
  EXPECT_TRUE(read_samples(lines, "a"));
  EXPECT_FALSE(read_samples(lines + "\n1", "a"));
}

TEST(a_standard_fault, is_a_valid_scenario_below_capacity_for_slow_and_fast_services) {
  for (const double capacity : {0.21, 3.0, 750.0}) {
    for (const std::string& name : standard_fault_names(true)) {
      const result<scenario> played =
          read_scenario(plan_standard_fault(name, profile_with(capacity)).scenario_text, name,
                        {program_workload()});
      ASSERT_TRUE(played) << played.error().text;
      if (name == "stored_state") continue;  // It has no load.
      EXPECT_LT(played->load.rate, capacity * 2 / 3) << name;
    }
  }
}

TEST(a_standard_fault, does_not_apply_to_a_service_that_it_cannot_hit) {
  EXPECT_TRUE(applies("overload", profile_with(750)));
  EXPECT_FALSE(applies("overload", profile_with(751)));
  EXPECT_TRUE(applies("sick_worker", profile_with(10, 1, 2)));
  EXPECT_FALSE(applies("sick_worker", profile_with(10, 1, 1)));
  EXPECT_TRUE(applies("killed_node", profile_with(10, 2)));
  EXPECT_FALSE(applies("killed_node", profile_with(10, 1)));
  EXPECT_TRUE(applies("sick_sole_worker", profile_with(10, 1, 1)));
  EXPECT_FALSE(applies("sick_sole_worker", profile_with(10, 1, 2)));
}

TEST(a_standard_fault, is_advisory_unless_it_is_one_of_the_first_nine) {
  const std::vector<std::string> names = standard_fault_names(true);
  for (std::size_t index = 0; index < names.size(); ++index)
    EXPECT_EQ(plan_standard_fault(names[index], profile_with(10)).is_advisory, index >= 9)
        << names[index];
}

TEST(a_client_timeout, is_shorter_than_the_deadline_of_the_service_but_leaves_time_for_four_calls) {
  const auto timeout_at = [](double capacity) {
    const standard_fault planned =
        plan_standard_fault("client_timeout", profile_with(capacity, 1, 1));
    return read_scenario(planned.scenario_text, "a", {program_workload()})->load.deadline;
  };
  EXPECT_EQ(timeout_at(10), 9s);
  EXPECT_EQ(timeout_at(0.25), 16s);
}

TEST(a_client_timeout, is_the_deadline_that_the_user_has_stated) {
  service_profile profile = profile_with(10);
  profile.is_deadline_stated = true;
  const standard_fault planned = plan_standard_fault("client_timeout", profile);
  EXPECT_EQ(read_scenario(planned.scenario_text, "a", {program_workload()})->load.deadline, 30s);
}

class a_timeout_client : public testing::Test {
 protected:
  result<http_response> call(const std::string& reply, duration timeout,
                             bool server_closes = false) {
    const std::uint16_t port = network_.listen([&](const auto& peer, std::string& unread) {
      received_ = take_request(unread);
      if (!received_) return;
      connection_ = peer;
      peer->send(reply);
      if (server_closes) peer->close();
    });
    timeout_client client(network_, timeout);
    std::optional<result<http_response>> response;
    client.request(port, {.method = "POST", .path = "/"},
                   [&](const auto& outcome) { response = outcome; });
    // The server's side of the connection ends only if the client has closed its own.
    while (!response || !connection_.expired()) network_.run_until(network_.now() + 1ms);
    return *response;
  }

  const std::string open_stream_ =
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n";
  event_loop loop_;
  loopback network_{loop_};
  std::optional<http_request> received_;
  std::weak_ptr<loopback::connection> connection_;
};

TEST_F(a_timeout_client, does_not_announce_that_it_will_close) {
  EXPECT_EQ(call(bytes_of(http_response{.body = "12"}), 1min)->body, "12");
  EXPECT_FALSE(received_.value().header("Connection"));
}

TEST_F(a_timeout_client, takes_a_stream_at_its_last_chunk) {
  EXPECT_TRUE(call(open_stream_ + "0\r\n\r\n", 1min));
}

TEST_F(a_timeout_client, closes_the_connection_if_the_response_is_not_complete_in_time) {
  EXPECT_EQ(call(open_stream_, 100ms).error().code, errc::deadline_exceeded);
}

TEST_F(a_timeout_client, reports_a_connection_that_ends_early) {
  EXPECT_EQ(call("", 1min, true).error().code, errc::unavailable);
}

TEST(an_overload, counts_only_if_it_was_sent_in_time_and_was_the_first_to_fail_a_call) {
  const scenario played = *read_scenario(
      plan_standard_fault("overload", profile_with(10)).scenario_text, "a", {program_workload()});
  run_history history;
  request_record& request = history.requests.emplace_back();
  const auto counts = [&] { return doubt_about(played, history, {}).empty(); };
  request.answer_count = 1;
  EXPECT_FALSE(counts());
  request.code = errc::overloaded;
  request.sent += 15s;
  EXPECT_TRUE(counts());
  request.sent += 1ns;
  EXPECT_FALSE(counts());
  request.sent = {};
  request.answered -= 1ns;
  EXPECT_FALSE(counts());
}

TEST(a_check, passes_only_if_it_is_whole_and_each_fault_has_passed) {
  check_report checked;
  EXPECT_EQ(checked.verdict(), run_verdict::inconclusive);
  checked.faults.emplace_back().report.verdict = run_verdict::pass;
  EXPECT_EQ(checked.verdict(), run_verdict::pass);
  checked.problem = "interrupted";
  EXPECT_EQ(checked.verdict(), run_verdict::inconclusive);
  checked.problem.clear();
  checked.faults.emplace_back();
  EXPECT_EQ(checked.verdict(), run_verdict::inconclusive);
  checked.faults.emplace_back().report.verdict = run_verdict::fail;
  EXPECT_EQ(checked.verdict(), run_verdict::fail);
}

TEST(a_check, passes_with_a_warning_but_not_if_each_fault_was_skipped) {
  check_report checked{.faults = {{.name = "a", .waiver = fault_waiver::skipped}}};
  EXPECT_EQ(checked.verdict(), run_verdict::inconclusive);
  checked.faults.push_back({.name = "b", .waiver = fault_waiver::warning});
  checked.faults.back().report.verdict = run_verdict::fail;
  EXPECT_EQ(summary_of(checked),
            "PASS: 0 of 1 passed, 1 warned (--strict counts warnings), 1 skipped");
  EXPECT_NE(to_junit(checked).find(R"(failures="0" errors="0" skipped="2")"), std::string::npos);
  EXPECT_EQ(to_junit(checked).find("<failure"), std::string::npos);
  EXPECT_NE(to_html(checked).find(">WARN<"), std::string::npos);
}

TEST(a_check, keeps_the_text_of_users_as_text) {
  const std::string text = "<script>\x1b\xff";
  const check_report checked{
      text,
      {{.name = text, .about = text, .callers_saw = text, .advice = text, .scenario_text = text}},
      text};
  const std::string reports = to_html(checked) + to_junit(checked);
  EXPECT_EQ(reports.find("<script"), std::string::npos);
  EXPECT_EQ(reports.find_first_of("\x1b\xff"), std::string::npos);
}

TEST(an_outside_server, takes_a_request_when_its_last_byte_has_come) {
  std::string bytes = bytes_of(
      http_request{.method = "PUT", .path = "/a", .parameters = {{"b", "c&d"}}, .body = "12"});
  bytes.pop_back();
  EXPECT_FALSE(take_request(bytes));
  const http_request taken = take_request(bytes += "2GET").value();
  EXPECT_EQ(concat({taken.method, taken.path, taken.parameter("b").value(), taken.body}),
            "PUT/ac&d12");
  EXPECT_EQ(bytes, "GET");
}

}  // namespace
}  // namespace troupe::chaos
