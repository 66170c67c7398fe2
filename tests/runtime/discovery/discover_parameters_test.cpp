// Who decides a value of a discovery over HTTP: the parameter, else the body, else the node.

#include <set>

#include "messages/discovery.pb.h"
#include "tests/runtime/discovery/discover_call_fixture.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

class discover_parameters : public discover_over_http {
 protected:
  using names = std::vector<std::string>;

  void post_encoded(wire::discover_body body, http_fields parameters = {}) {
    body.messages = {{.bytes = "hello"}};
    post_body("application/x-protobuf", wire::encode_body(body), std::move(parameters));
  }
  names take_groups() {
    names out;
    for (const auto& call : std::exchange(open_, {})) out.push_back(call.first.input->name);
    std::ranges::sort(out);
    return out;
  }
  [[nodiscard]] wire::DiscoverResponse decoded_response() const {
    wire::DiscoverResponse out;
    EXPECT_TRUE(out.ParseFromString(response().body));
    return out;
  }
};

TEST_F(discover_parameters, each_mode_overrides_each_mode_of_the_body_and_of_the_node) {
  const names modes{"fast", "balanced", "accurate"};
  for (const auto& configured : modes) {
    settings_.discovery.mode = configured;
    post_message({{"level", "strict"}, {"priority", "urgent"}});
    EXPECT_EQ(last_request().mode, wire::mode_named(configured));
    for (const auto& wanted : modes) {
      wire::discover_body body;
      body.mode = wire::mode_named(wanted);
      post_encoded(body);
      EXPECT_EQ(last_request().mode, body.mode);
      post_encoded(body, {{"mode", configured}});
      EXPECT_EQ(last_request().mode, wire::mode_named(configured));
    }
  }
}

TEST_F(discover_parameters, each_level_overrides_each_level_of_the_body_and_of_the_node) {
  const names levels{"basic", "standard", "strict", "enterprise"};
  for (const auto& configured : levels) {
    settings_.discovery.level = configured;
    post_message({{"mode", "fast"}});
    EXPECT_EQ(last_request().level, wire::level_named(configured));
    for (const auto& wanted : levels) {
      wire::discover_body body;
      body.level = wire::level_named(wanted);
      post_encoded(body);
      EXPECT_EQ(last_request().level, body.level);
      post_encoded(body, {{"level", configured}});
      EXPECT_EQ(last_request().level, wire::level_named(configured));
    }
  }
}

TEST_F(discover_parameters, that_name_a_default_value_still_override_the_body_and_the_node) {
  settings_.node.seed = 11;
  settings_.discovery.deadline = 7s;
  wire::discover_body body;
  body.seed = 1ULL << 40U;
  body.deadline = 9s;
  body.use_cache = false;
  body.priority = request_priority::background;
  body.fallbacks = fallback_order{fallback::partial, fallback::cached};
  const auto values = [&] {
    const auto& request = last_request();
    return std::tuple(request.seed, request.budget, request.use_cache, request.priority,
                      request.fallbacks);
  };
  post_encoded(body);
  EXPECT_EQ(values(), std::tuple(*body.seed, 9s, false, body.priority, *body.fallbacks));
  post_encoded(body, {{"seed", "0"},
                      {"deadline_ms", "100"},
                      {"use_cache", "true"},
                      {"priority", "normal"},
                      {"fallback", "none"}});
  EXPECT_EQ(values(), std::tuple(0U, 100ms, true, request_priority::normal, fallback_order{}));
}

TEST_F(discover_parameters, behind_details_are_applied_and_checked) {
  post_message({{"details", "true"}, {"seed", "9"}});
  EXPECT_EQ(last_request().seed, 9U);
  post_message({{"details", "true"}, {"mode", "hasty"}, {"seed", "9"}});
  EXPECT_EQ(status(), 400);
}

TEST_F(discover_parameters, the_priority_urgent_needs_a_token) {
  role_ = http_access::anybody;
  post_message({{"priority", "urgent"}});
  EXPECT_EQ(status(), 401);
  EXPECT_TRUE(open_.empty());
}

TEST_F(discover_parameters, no_priority_lifts_the_limits_of_time) {
  for (const auto* priority : {"background", "normal", "urgent"}) {
    clock_->time = received_;
    wire::discover_body body;
    body.deadline = 61s;
    post_encoded(body, {{"priority", priority}});
    EXPECT_EQ(status(), 400);
    clock_->time += 51ms;
    post_message({{"priority", priority}});
    EXPECT_EQ(status(), 503);
  }
  EXPECT_EQ(rejections_, 3);
}

TEST_F(discover_parameters, apply_to_every_group_also_to_those_that_begin_after_a_reload) {
  settings_.discovery.mode = "accurate";
  post(40, {{"seed", "9"}, {"priority", "urgent"}, {"fallback", "fast"}, {"use_cache", "false"}});
  settings_.discovery.mode = "fast";
  std::set<std::string> groups;
  while (!open_.empty()) {
    const auto request = open_.front().first;
    EXPECT_EQ(std::tie(request.mode, request.seed, request.priority, request.use_cache),
              std::tuple(quality_mode::accurate, 9U, request_priority::urgent, false));
    EXPECT_EQ(
        std::tie(request.id, request.trace, request.client, request.fallbacks, request.budget),
        std::tuple(request_id{5}, trace_id{6, 7}, client_id{8}, fallback_order{fallback::fast},
                   60s));
    groups.insert(request.input->name);
    answer_first();
  }
  EXPECT_EQ(groups.size(), 40U);
}

TEST_F(discover_parameters, select_each_named_group_once_and_by_its_whole_name) {
  post(12, {{"group", "UDP/3"}, {"group", "UDP/1"}, {"group", "UDP/3"}, {"group", "UDP/99"}});
  EXPECT_EQ(take_groups(), (names{"UDP/1", "UDP/3"}));
  post(12, {{"group", "UDP/12"}});
  EXPECT_EQ(take_groups(), names{"UDP/12"});
}

TEST_F(discover_parameters, do_not_select_a_group_without_payload) {
  const auto capture = test::pcap_builder().add(datagram(1, "")).add(datagram(2, "ping")).done();
  post_capture(capture);
  EXPECT_EQ(take_groups(), names{"UDP/2"});
  post_capture(capture, {{"group", "UDP/1"}});
  EXPECT_EQ(status(), 400);
}

TEST_F(discover_over_http, one_result_in_any_position_makes_a_success_without_error_or_retry_time) {
  accept_ = "text/html, application/x-protobuf;q=0.9";
  auto partial = std::make_shared<discovery_result>();
  partial->partial = true;
  partial->in_time = false;
  for (int position = 0; position < 3; ++position) {
    post(3);
    for (int index = 0; index < 3; ++index) {
      index == position ? answer_first(discovery_result_ptr(partial))
                        : answer_first(error{errc::overloaded, "full", 3s});
    }
    EXPECT_EQ(std::pair(status(), response().retry_after), std::pair(200, 0ns));
    wire::DiscoverResponse decoded;
    ASSERT_TRUE(decoded.ParseFromString(response().body));
    EXPECT_FALSE(decoded.has_error());
    EXPECT_EQ(decoded.results_size(), 3);
  }
  EXPECT_EQ(rejections_, 0) << "the ingress has counted them";
}

TEST_F(discover_parameters, the_groups_of_a_damaged_capture_decide_the_status_if_all_fail) {
  auto damaged = test::pcap_builder().add(datagram(1, "ping")).add(datagram(1, "pong")).done();
  damaged.pop_back();
  accept_ = "application/x-protobuf";
  post_capture(damaged, {{"name", "meter"}});
  answer_first(error{errc::overloaded, "full", 3s});
  EXPECT_EQ(std::pair(status(), response().retry_after), std::pair(503, duration(3s)));
  EXPECT_EQ(decoded_response().error().code(), "bad_input");
  EXPECT_EQ(decoded_response().input(), "meter");
}

TEST_F(discover_over_http, groups_that_are_answered_at_once_give_exactly_one_response) {
  for (const auto groups : std::initializer_list<std::uint16_t>{1, 2, 32, 33, 70}) {
    int calls = 0;
    node_.discover = [&](auto, auto done) {
      ++calls;
      done(std::make_shared<const discovery_result>());
    };
    post(groups);
    EXPECT_EQ(std::pair(status(), calls), std::pair(200, int{groups}));
  }
}

TEST_F(discover_over_http, groups_whose_turn_comes_after_the_deadline_still_get_their_error) {
  post(40);
  clock_->time += 61s;
  for (int count = 0; count < 40; ++count) answer_first(error{errc::deadline_exceeded, "late"});
  EXPECT_EQ(status(), 504);
}

TEST_F(discover_parameters, do_not_keep_a_request_from_being_forwarded) {
  int forwarded = 0;
  auto others = std::make_shared<discovery_cluster>();
  others->forward = [&](const auto&, const auto&, auto deadline, auto done) {
    ++forwarded;
    EXPECT_EQ(deadline, received_ + 100ms);
    done(http_response{.status = 429, .body = "slow down", .retry_after = 3s});
  };
  others->headers = [] { return http_fields{}; };
  node_.cluster = [others] { return others; };
  clock_->time += 10ms;
  for (const auto& parameter : http_fields{{"use_cache", "false"},
                                           {"priority", "urgent"},
                                           {"priority", "background"},
                                           {"details", "true"}}) {
    post_message({parameter});
    EXPECT_EQ(std::tie(response().status, response().body, response().retry_after),
              std::tuple(429, "slow down", 3s));
  }
  EXPECT_EQ(forwarded, 4);
  EXPECT_TRUE(open_.empty());
}

}  // namespace
}  // namespace troupe::detail
