#include "runtime/apps/discovery/discover_call.hpp"

#include "messages/discovery.pb.h"
#include "tests/runtime/discovery/discover_call_fixture.hpp"
#include "tests/support/contains.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

TEST_F(discover_over_http,
       at_most_32_groups_run_at_once_and_one_result_makes_the_response_a_success) {
  post(40);
  for (std::size_t left = 40; left > 1; --left) {
    ASSERT_EQ(open_.size(), std::min<std::size_t>(left, 32));
    answer_first(error{errc::overloaded, "full"});
  }
  EXPECT_TRUE(exchange_->responses.empty());
  answer_first();
  ASSERT_EQ(exchange_->responses.size(), 1U);
  EXPECT_EQ(exchange_->responses[0].status, 200);
}

TEST_F(discover_over_http, no_further_group_begins_after_the_client_has_left) {
  post(40);
  client_.request_stop();
  for (int count = 0; count < 32; ++count) answer_first();
  EXPECT_TRUE(open_.empty());
  EXPECT_EQ(exchange_.use_count(), 1)
      << "the server learns of the end by the release of the responder";
}

TEST_F(discover_over_http, a_group_gets_the_parameters_the_ids_and_the_time_that_is_left) {
  received_ -= 10s;
  post(3, {{"group", "UDP/2"},
           {"mode", "fast"},
           {"level", "strict"},
           {"seed", "9"},
           {"priority", "urgent"},
           {"use_cache", "false"}});
  ASSERT_EQ(open_.size(), 1U);
  const auto request = open_[0].first;
  EXPECT_EQ(request.input->name, "UDP/2");
  EXPECT_EQ(
      std::tie(request.mode, request.level, request.priority, request.seed, request.use_cache),
      std::tuple(quality_mode::fast, validation_level::strict, request_priority::urgent, 9U,
                 false));
  EXPECT_EQ(std::tie(request.id, request.trace, request.client),
            std::tuple(request_id{5}, trace_id{6, 7}, client_id{8}));
  EXPECT_EQ(request.budget, 50s);
  EXPECT_EQ(exchange_->deadline, received_ + 62s);
  answer_first(error{errc::rate_limited, "slow down", 3s});
  EXPECT_EQ(exchange_->responses.at(0).status, 429);
  EXPECT_EQ(exchange_->responses.at(0).retry_after, 3s);
}

TEST_F(discover_over_http, a_request_that_has_waited_for_half_of_its_time_is_rejected_and_counted) {
  received_ -= 30s + 1ns;
  post(1);
  EXPECT_EQ(exchange_->responses.at(0).status, 503);
  EXPECT_EQ(rejections_, 1);
  EXPECT_TRUE(open_.empty());
}

TEST_F(discover_over_http, a_name_that_no_group_has_is_an_error) {
  post(1, {{"group", "UDP/2"}});
  EXPECT_EQ(exchange_->responses.at(0).status, 400);
  EXPECT_TRUE(contains(exchange_->responses.at(0).body, "one of these names"));
}

TEST_F(discover_over_http, a_client_that_has_left_still_gets_its_first_32_groups_started) {
  client_.request_stop();
  post(40);
  EXPECT_EQ(open_.size(), 32U);
}

TEST_F(discover_over_http,
       only_further_groups_and_the_response_go_back_to_the_threads_of_the_route) {
  post(33);
  while (!open_.empty()) answer_first();
  EXPECT_EQ(exchange_->resumptions, 2);
  EXPECT_EQ(status(), 200);
}

TEST_F(discover_over_http, a_group_that_begins_later_has_less_time) {
  post(33);
  clock_->time += 7s;
  answer_first();
  EXPECT_EQ(last_request().budget, 53s);
}

TEST_F(discover_over_http, the_configuration_decides_what_the_request_leaves_open) {
  settings_.discovery = {.mode = "accurate", .level = "basic", .deadline = 7s};
  settings_.node.seed = 11;
  post_message();
  const auto& request = last_request();
  EXPECT_EQ(std::tie(request.mode, request.level, request.budget, request.seed, request.use_cache),
            std::tuple(quality_mode::accurate, validation_level::basic, 7s, 11U, true));
  EXPECT_EQ(request.fallbacks, discovery_request{}.fallbacks);
  post_message({{"fallback", "partial"}});
  EXPECT_EQ(last_request().fallbacks, fallback_order{fallback::partial});
}

TEST_F(discover_over_http, a_deadline_may_be_as_long_as_the_limit) {
  settings_.discovery.deadline_limit = 700ms;
  post_message({{"deadline_ms", "700"}});
  EXPECT_EQ(status(), 0);
  post_message({{"deadline_ms", "700.001"}});
  EXPECT_EQ(status(), 400);
  EXPECT_TRUE(contains(response().body, "at most 700 ms"));
  EXPECT_EQ(open_.size(), 1U);
  EXPECT_EQ(rejections_, 0);
}

TEST_F(discover_over_http, a_request_may_wait_for_half_of_its_time_or_for_the_admission_target) {
  settings_.admission.target = 30ms;
  for (const auto& [deadline_ms, max_wait] : {std::pair("100", 50ms), std::pair("40", 30ms)}) {
    clock_->time = received_ + max_wait;
    post_message({{"deadline_ms", deadline_ms}});
    EXPECT_EQ(status(), 0);
    clock_->time += 1ns;
    post_message({{"deadline_ms", deadline_ms}});
    EXPECT_EQ(status(), 503);
  }
}

TEST_F(discover_over_http, a_deadline_is_short_below_half_of_the_configured_one) {
  int short_requests = 0;
  node_.discover_with_short_deadline = [&](const auto&, const auto&) { ++short_requests; };
  post_message({{"deadline_ms", "50"}});
  EXPECT_EQ(short_requests, 0);
  post_message({{"deadline_ms", "49.999"}});
  EXPECT_EQ(short_requests, 1);
  clock_->time += 1s;
  post_message({{"deadline_ms", "1"}});
  EXPECT_EQ(status(), 503);
  EXPECT_EQ(rejections_, 0);
}

TEST_F(discover_over_http, reading_ends_at_the_deadline_unless_the_body_names_a_later_one) {
  test::pcap_builder capture;
  for (int number = 0; number < 30; ++number) capture.add(datagram(1, std::string(1000, 'a')));
  const std::string json = std::string(70'000, ' ') + R"({"messages":[{"hex":"01"}])";
  clock_->time += 1ms;
  post_capture(test::gzip(capture.done()), {{"deadline_ms", "1"}});
  EXPECT_EQ(status(), 504);
  post_body("application/json", json + "}", {{"deadline_ms", "1"}});
  EXPECT_EQ(status(), 504);
  EXPECT_TRUE(open_.empty());
  clock_->time += 1s;
  post_body("application/json", json + R"(,"deadline_ms":9000})");
  EXPECT_EQ(open_.size(), 1U);
}

TEST_F(discover_over_http, the_actors_get_two_seconds_to_reject_a_request_that_has_expired) {
  clock_->time += 10ms;
  post_message({{"deadline_ms", "1"}});
  EXPECT_EQ(last_request().budget, -9ms);
  EXPECT_EQ(exchange_->deadline, clock_->time + 2s);
}

TEST_F(discover_over_http, an_invalid_request_gets_the_status_that_says_what_to_change) {
  post_body("text/plain", "hello");
  EXPECT_EQ(status(), 415);
  post_body("application/json", "hello");
  EXPECT_EQ(status(), 400);
  post_message({{"mode", "hasty"}});
  EXPECT_EQ(status(), 400);
  post_capture({0, 1, 2});
  EXPECT_EQ(status(), 400);
  EXPECT_TRUE(response().body.starts_with(R"({"error":{"code":"bad_input")")) << response().body;
  post_capture(test::pcap_builder().add(datagram(1, "")).done());
  EXPECT_EQ(status(), 400);
  EXPECT_TRUE(contains(response().body, "the input has no message with payload"))
      << response().body;
  EXPECT_TRUE(open_.empty());
}

TEST_F(discover_over_http, a_body_is_limited_in_bytes_in_messages_and_in_the_size_of_each) {
  settings_.http.body_limit_bytes = 100;
  settings_.ingest = {.group_budget_messages = 2, .message_limit_bytes = 3};
  const auto status_of = [&](const std::string& messages, std::size_t bytes) {
    auto body = concat({R"({"messages":[)", messages, "]}"});
    body.resize(bytes, ' ');
    post_body("application/json", body);
    return status();
  };
  EXPECT_EQ(status_of(R"({"hex":"010203"},{"hex":"01"})", 100), 0);
  EXPECT_EQ(status_of(R"({"hex":"010203"},{"hex":"01"})", 101), 413);
  EXPECT_EQ(status_of(R"({"hex":"01020304"})", 100), 413);
  EXPECT_EQ(status_of(R"({"hex":"01"},{"hex":"01"},{"hex":"01"})", 100), 413);
}

TEST_F(discover_over_http, a_compressed_capture_may_expand_to_four_times_the_limit_of_a_body) {
  test::pcap_builder capture;
  capture.add(datagram(1, std::string(4000 - 82, 'a')));
  ASSERT_EQ(capture.done().size(), 4000U);
  settings_.http.body_limit_bytes = 1000;
  post_capture(test::gzip(capture.done()));
  EXPECT_EQ(status(), 0);
  settings_.http.body_limit_bytes = 999;
  post_capture(test::gzip(capture.done()));
  EXPECT_GE(status(), 400);
}

TEST_F(discover_over_http, a_capture_is_read_with_the_limits_and_the_seed_of_the_node) {
  test::pcap_builder capture;
  for (int number = 100; number < 200; ++number)
    capture.add(datagram(1, std::to_string(number) + std::string(77, '-')));
  const auto group_with = [&](const ingest_section& limits) {
    settings_.ingest = limits;
    post_capture(capture.done());
    return *last_request().input;
  };
  EXPECT_EQ(group_with({}).bytes.size(), 8000U);
  EXPECT_EQ(group_with({.message_limit_bytes = 70}).bytes.size(), 7000U);
  EXPECT_LE(group_with({.group_budget_bytes = 4000}).bytes.size(), 4000U);
  const auto sample = group_with({.group_budget_messages = 20});
  EXPECT_LE(sample.messages.size(), 20U);
  ++settings_.node.seed;
  EXPECT_NE(group_with({.group_budget_messages = 20}).bytes, sample.bytes);
}

TEST_F(discover_over_http, a_stream_waits_for_a_missing_segment_only_within_its_budget) {
  test::pcap_builder capture;
  for (const std::uint32_t sequence : {0U, 20U, 30U, 10U}) {
    const auto segment = test::tcp(40'000, 80, {.sequence = sequence}, test::text("0123456789"));
    capture.add(test::ethernet(0x0800, test::ipv4("192.0.2.1", "192.0.2.2", 6, segment)));
  }
  post_capture(capture.done());
  const auto complete = last_request().input;
  EXPECT_EQ(complete->bytes.size(), 40U);
  settings_.ingest.stream_budget_bytes = 5;
  post_capture(capture.done());
  EXPECT_NE(last_request().input->messages, complete->messages);
}

TEST_F(discover_over_http, the_response_is_json_unless_the_client_accepts_protobuf) {
  post_message();
  answer_first();
  EXPECT_EQ(response().content_type, "application/json");
  EXPECT_TRUE(response().body.starts_with(R"({"input":"request",)")) << response().body;
  EXPECT_EQ(response().headers, http_fields{});
  accept_ = "application/x-protobuf";
  post_message({{"name", "meter"}});
  answer_first();
  EXPECT_EQ(response().content_type, "application/x-protobuf");
  wire::DiscoverResponse decoded;
  ASSERT_TRUE(decoded.ParseFromString(response().body));
  EXPECT_EQ(decoded.input(), "meter");
  EXPECT_FALSE(decoded.has_error());
}

TEST_F(discover_over_http, the_response_has_details_only_on_request) {
  auto found = std::make_shared<discovery_result>();
  format definition;
  definition.types.emplace_back().name = "only";
  found->found.grammar = std::make_shared<const format>(definition);
  const auto has_details = [&](http_fields parameters) {
    post_message(std::move(parameters));
    answer_first(discovery_result_ptr(found));
    return contains(response().body, R"("details")");
  };
  EXPECT_TRUE(has_details({{"details", "true"}}));
  EXPECT_FALSE(has_details({{"details", "false"}}));
  EXPECT_FALSE(has_details({}));
}

TEST_F(discover_over_http, each_group_keeps_its_error_and_the_last_one_decides_the_status) {
  accept_ = "application/protobuf";
  post(2);
  std::swap(open_.at(0), open_.at(1));
  answer_first(error{errc::poisoned, "second"});
  answer_first(error{errc::overloaded, "first", 3s});
  EXPECT_EQ(status(), 422);
  wire::DiscoverResponse decoded;
  ASSERT_TRUE(decoded.ParseFromString(response().body));
  EXPECT_EQ(decoded.results(0).error().what(), "first");
  EXPECT_EQ(decoded.results(1).error().what(), "second");
  EXPECT_EQ(decoded.error().what(), "second");
}

TEST_F(discover_over_http, a_capture_that_breaks_off_is_analysed_and_the_response_says_so) {
  test::pcap_builder capture;
  capture.add(datagram(1, "ping")).add({1, 2, 3}).add(datagram(1, "pong"));
  auto damaged = capture.done();
  damaged.pop_back();
  accept_ = "application/protobuf";
  post_capture(damaged);
  answer_first();
  EXPECT_EQ(status(), 200);
  wire::DiscoverResponse decoded;
  ASSERT_TRUE(decoded.ParseFromString(response().body));
  EXPECT_EQ(decoded.error().code(), "bad_input");
  EXPECT_GT(decoded.unused_size(), 0);

  post_capture(damaged, {{"group", "UDP/2"}});
  EXPECT_EQ(status(), 400);
  EXPECT_TRUE(contains(response().body, decoded.error().what())) << "the damage is the first cause";
}

TEST_F(discover_over_http, the_response_says_how_a_log_was_read) {
  post_capture(test::text("Tx 01 02 03 04\nRx 05 06 07 08\n"));
  answer_first();
  EXPECT_TRUE(contains(response().body, R"("read_as":"hex log)")) << response().body;
}

// ---- in a cluster ----

class discover_in_a_cluster : public discover_over_http {
 protected:
  discover_in_a_cluster() {
    auto others = std::make_shared<discovery_cluster>();
    others->forward = [this](const auto& request, const auto& body, auto deadline, auto done) {
      forwarded_ = {request.id, body.mode, deadline};
      finish_forwarding_ = done;
    };
    others->headers = [] { return http_fields{{"Troupe-Node", "alpha"}, {"Troupe-Cluster", "x"}}; };
    node_.cluster = [others] { return others; };
  }

  std::tuple<request_id, std::optional<quality_mode>, time_point> forwarded_;
  std::function<void(std::optional<http_response>)> finish_forwarding_;
};

TEST_F(discover_in_a_cluster, the_response_of_another_node_gets_only_the_headers_that_it_lacks) {
  post(1, {{"mode", "fast"}});
  EXPECT_EQ(forwarded_, std::tuple(request_id{5}, quality_mode::fast, received_ + 60s));
  EXPECT_EQ(exchange_->deadline, received_ + 62s);
  finish_forwarding_(http_response{.status = 422, .headers = {{"Troupe-Node", "beta"}}});
  EXPECT_EQ(status(), 422);
  EXPECT_EQ(response().headers, (http_fields{{"Troupe-Node", "beta"}, {"Troupe-Cluster", "x"}}));
  EXPECT_TRUE(open_.empty());
}

TEST_F(discover_in_a_cluster, a_request_that_no_other_node_takes_runs_here_in_the_time_left) {
  post(1);
  EXPECT_TRUE(open_.empty());
  clock_->time += 40s;
  finish_forwarding_(std::nullopt);
  EXPECT_EQ(exchange_->resumptions, 1) << "the thread of the links must not read captures";
  EXPECT_EQ(last_request().budget, 20s);
  answer_first();
  EXPECT_EQ(response().headers, (http_fields{{"Troupe-Node", "alpha"}, {"Troupe-Cluster", "x"}}));
}

TEST_F(discover_in_a_cluster, an_invalid_request_is_not_forwarded) {
  post_message({{"deadline_ms", "60001"}});
  EXPECT_EQ(status(), 400);
  EXPECT_FALSE(finish_forwarding_);
}

}  // namespace
}  // namespace troupe::detail
