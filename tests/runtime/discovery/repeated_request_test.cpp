// What a repeated request over HTTP saves, and that its response is the one it would get without that.

#include <google/protobuf/util/json_util.h>

#include "messages/discovery.pb.h"
#include "runtime/apps/discovery/accept_header.hpp"
#include "runtime/apps/discovery/request_memo.hpp"
#include "tests/runtime/discovery/discover_call_fixture.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

TEST(accept_header, the_higher_q_value_decides_between_json_and_protobuf) {
  for (const char* header :
       {"application/x-protobuf", "Application/Protobuf ; proto=x", "*/*, application/x-protobuf",
        "application/json, application/x-protobuf",
        "application/json;q=0.5, application/x-protobuf;Q=0.6", "application/json;q=0, */*",
        "*/*;q=0.1, application/x-protobuf;q=0.2", "text/html, application/x-protobuf;q=0.001"}) {
    EXPECT_TRUE(prefers_protobuf(header)) << header;
  }
  for (const char* header :
       {"", "*/*", "application/*", "text/html", "application/x-protobuf;q=0",
        "application/json, application/x-protobuf;q=0",
        "application/json, application/x-protobuf; q=0.1",
        "*/*;q=0.1, application/*, application/x-protobuf;q=0.9",
        "application/x-protobuf;a=\"b,c\";q=0.000",
        "application/json;note=\"a,application/protobuf,\\\"\"", "application/json;a=\"\\"}) {
    EXPECT_FALSE(prefers_protobuf(header)) << header;
  }
}

class repeated_request : public discover_over_http {
 protected:
  repeated_request() {
    node_.memo = std::make_shared<request_memo>(1U << 20U, 1min);
    held_.from_cache = true;
    held_.found.stats = std::make_shared<traffic_statistics>();
    held_.stages.push_back({.state = stage_report::outcome::done, .reason = {}, .elapsed = 3ms});
  }

  /// Posts three groups, which each get `held_` with the ids and times of this number. Returns the first
  /// input, which is another object whenever the capture was read anew.
  traffic_group_ptr ask(std::uint64_t number, const http_fields& parameters = {}) {
    post(3, parameters);
    traffic_group_ptr input = open_.at(0).first.input;
    for (duration time = 1ns * number; !open_.empty(); time *= 7) {
      auto own = std::make_shared<discovery_result>(held_);
      own->id = {number};
      own->trace = {number, 1};
      own->elapsed = time;
      own->budget = time + 5s;
      own->age = 100 * time;
      answer_first(discovery_result_ptr(own));
    }
    return input;
  }
  /// The response in one form, whatever its encoding and the order of its fields were.
  [[nodiscard]] std::string content() const {
    wire::DiscoverResponse proto;
    EXPECT_TRUE(response().content_type == "application/json"
                    ? google::protobuf::util::JsonStringToMessage(response().body, &proto).ok()
                    : proto.ParseFromString(response().body));
    return concat({std::to_string(status()), response().content_type, proto.DebugString()});
  }
  void expect_ordinary_response(std::uint64_t number, const http_fields& parameters = {}) {
    ask(number, parameters);
    const std::string actual = content();
    auto memo = std::exchange(node_.memo, nullptr);
    ask(number, parameters);
    EXPECT_EQ(actual, content());
    node_.memo = std::move(memo);
  }

  discovery_result held_;
};

TEST_F(repeated_request, has_its_own_ids_and_times_in_either_encoding) {
  const http_fields misleading{{"name", R"("result":{"request_id":"1","took_ms":2})"},
                               {"details", "true"}};
  for (const char* type : {"application/json", "application/x-protobuf"}) {
    accept_ = type;
    const traffic_group_ptr input = ask(1, misleading);
    for (const std::uint64_t number : {0ULL, 9ULL, 1'000'000ULL, 123'456'789'012ULL})
      expect_ordinary_response(number, misleading);
    EXPECT_EQ(ask(1, misleading), input);
  }
}

TEST_F(repeated_request, gets_whatever_the_node_answers_now) {
  const std::vector<std::function<void()>> changes{[&] {
                                                     auto other =
                                                         std::make_shared<traffic_statistics>();
                                                     other->messages = 5;
                                                     held_.found.stats = other;
                                                   },
                                                   [&] { held_.stages.clear(); },
                                                   [&] { held_.confidence = 0.5; },
                                                   [&] { held_.from_cache = false; },
                                                   [&] { held_.in_time = false; },
                                                   [&] { held_.partial = true; },
                                                   [&] { held_.fallback_used = fallback::cached; }};
  for (const auto& change : changes) {
    ask(1);
    const discovery_result before = held_;
    change();
    expect_ordinary_response(2);
    held_ = before;
  }
  post(3);
  while (!open_.empty()) answer_first(error{errc::rate_limited, "slow down"});
  EXPECT_EQ(status(), 429);
}

TEST_F(repeated_request, is_read_anew_if_it_differs_or_its_entry_has_gone) {
  const std::vector<std::function<void()>> changes{
      [&] { accept_ = "application/x-protobuf"; }, [&] { settings_.http.body_limit_bytes /= 2; },
      [&] { node_.memo->clear(); }, [&] { received_ = clock_->time += 1min; }};
  for (const auto& change : changes) {
    const traffic_group_ptr input = ask(1);
    EXPECT_EQ(ask(2), input);
    EXPECT_NE(ask(3, {{"seed", "1"}}), input);
    change();
    EXPECT_NE(ask(4), input);
  }
}

TEST_F(repeated_request, has_its_own_deadline) {
  post_message({{"deadline_ms", "50"}});
  const traffic_group_ptr input = last_request().input;
  answer_first(std::make_shared<const discovery_result>(held_));
  post_message({{"deadline_ms", "70"}});
  EXPECT_EQ(last_request().input, input);
  EXPECT_EQ(last_request().budget, 70ms);
  post_message();
  EXPECT_EQ(last_request().budget, settings_.discovery.deadline);
  post_message({{"deadline_ms", "soon"}});
  EXPECT_EQ(status(), 400);
}

TEST_F(repeated_request, leaves_nothing_behind_unless_the_cache_has_answered_it) {
  EXPECT_EQ(ask(1, {{"use_cache", "false"}}).use_count(), 1);
  held_.from_cache = false;
  const std::weak_ptr input = ask(1);
  EXPECT_TRUE(input.expired());
}

TEST_F(repeated_request, is_forgotten_when_others_need_the_memory) {
  node_.memo = std::make_shared<request_memo>(64U << 10U, 1min);
  const std::weak_ptr input = ask(1);
  EXPECT_FALSE(input.expired());
  for (int seed = 0; seed < 64; ++seed) ask(1, {{"seed", std::to_string(seed)}});
  EXPECT_TRUE(input.expired());
}

}  // namespace
}  // namespace troupe::detail
