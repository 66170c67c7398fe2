#include "runtime/discovery/discover_call.hpp"

#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <deque>

#include "tests/support/contains.hpp"
#include "tests/support/packet_builder.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

struct recorded_exchange : http_exchange {
  void respond(http_response response) override { responses.push_back(std::move(response)); }
  void resume(std::function<void()> work) override { work(); }
  void expire_at(time_point time) override { deadline = time; }

  std::vector<http_response> responses;
  time_point deadline;
};

/// The test plays the server and the actors.
class discover_over_http : public testing::Test {
 protected:
  void post(std::uint16_t groups, http_fields parameters = {}) {
    test::pcap_builder capture;
    for (std::uint16_t port = 1; port <= groups; ++port) {
      capture.add(
          test::ethernet(0x0800, test::ipv4("192.0.2.1", "192.0.2.2", 17,
                                            test::udp(static_cast<std::uint16_t>(40'000 + port),
                                                      port, test::text("ping")))));
    }
    discovery_backend node;
    node.settings = [] { return std::make_shared<options>(); };
    node.discover = [this](auto request, auto done) { open_.emplace_back(request, done); };
    node.count_rejection = [this] { ++rejections_; };
    parameters.emplace_back("deadline_ms", "60000");
    handle_discover(std::make_shared<discovery_backend>(node),
                    {.parameters = parameters,
                     .headers = {{"Content-Type", "application/octet-stream"}},
                     .body = std::string(as_text(capture.done())),
                     .id = {5},
                     .trace = {6, 7},
                     .client = {8},
                     .received = received_,
                     .stop = client_.get_token()},
                    http_responder(exchange_));
  }
  void answer_first(discovery_outcome outcome = std::make_shared<const discovery_result>()) {
    open_.at(0).second(std::move(outcome));
    open_.pop_front();
  }

  time_point received_ = std::chrono::steady_clock::now();
  std::stop_source client_;
  std::shared_ptr<recorded_exchange> exchange_ = std::make_shared<recorded_exchange>();
  std::deque<std::pair<discovery_request, std::function<void(discovery_outcome)>>> open_;
  int rejections_ = 0;
};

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
  EXPECT_LE(request.budget, 50s);
  EXPECT_EQ(exchange_->deadline, received_ + 62s);
  answer_first(error{errc::rate_limited, "slow down", 3s});
  EXPECT_EQ(exchange_->responses.at(0).status, 429);
  EXPECT_EQ(exchange_->responses.at(0).retry_after, 3s);
}

TEST_F(discover_over_http, a_request_that_has_waited_for_half_of_its_time_is_rejected_and_counted) {
  received_ -= 30s;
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

}  // namespace
}  // namespace troupe::detail
