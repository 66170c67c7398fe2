#pragma once

#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <deque>

#include "runtime/apps/discovery/discover_call.hpp"
#include "tests/runtime/discovery/recorded_exchange.hpp"
#include "tests/support/packet_builder.hpp"

namespace troupe::detail {

struct manual_clock : thread_clock {
  [[nodiscard]] time_point now() const override { return time; }

  time_point time = time_point{} + std::chrono::hours(24);
};

inline test::bytes datagram(std::uint16_t port, const std::string& payload) {
  const auto client_port = static_cast<std::uint16_t>(40'000 + port);
  return test::ethernet(0x0800, test::ipv4("192.0.2.1", "192.0.2.2", 17,
                                           test::udp(client_port, port, test::text(payload))));
}

/// The test plays the server and the actors.
class discover_over_http : public testing::Test {
 protected:
  discover_over_http() {
    node_.settings = [this] { return std::make_shared<options>(settings_); };
    node_.discover = [this](auto request, auto done) { open_.emplace_back(request, done); };
    node_.count_rejection = [this] { ++rejections_; };
    node_.clock = clock_;
  }

  void post_body(const std::string& type, std::string_view body, http_fields parameters = {}) {
    exchange_ = std::make_shared<recorded_exchange>();
    handle_discover(std::make_shared<discovery_backend>(node_),
                    {.parameters = std::move(parameters),
                     .headers = {{"Content-Type", type}, {"Accept", accept_}},
                     .body = std::string(body),
                     .id = {5},
                     .trace = {6, 7},
                     .client = {8},
                     .received = received_,
                     .stop = client_.get_token(),
                     .role = role_},
                    http_responder(exchange_));
  }
  void post_capture(const test::bytes& capture, http_fields parameters = {}) {
    post_body("application/octet-stream", as_text(capture), std::move(parameters));
  }
  void post_message(http_fields parameters = {}) {
    post_body("application/json", R"({"messages":[{"hex":"0102"}]})", std::move(parameters));
  }
  /// Posts a capture with a deadline of one minute.
  void post(std::uint16_t groups, http_fields parameters = {}) {
    test::pcap_builder capture;
    for (std::uint16_t port = 1; port <= groups; ++port) capture.add(datagram(port, "ping"));
    parameters.emplace_back("deadline_ms", "60000");
    post_capture(capture.done(), std::move(parameters));
  }
  void answer_first(discovery_outcome outcome = std::make_shared<const discovery_result>()) {
    open_.at(0).second(std::move(outcome));
    open_.pop_front();
  }

  [[nodiscard]] const http_response& response() const { return exchange_->responses.at(0); }
  /// Returns 0 while there is no response, and -1 if there are several.
  [[nodiscard]] int status() const {
    if (exchange_->responses.empty()) return 0;
    return exchange_->responses.size() == 1 ? response().status : -1;
  }
  [[nodiscard]] const discovery_request& last_request() const {
    return open_.at(open_.size() - 1).first;
  }

  options settings_;
  discovery_backend node_;
  std::shared_ptr<manual_clock> clock_ = std::make_shared<manual_clock>();
  time_point received_ = clock_->now();
  std::string accept_ = "*/*";
  http_access role_ = http_access::viewer;
  std::stop_source client_;
  std::shared_ptr<recorded_exchange> exchange_;
  std::deque<std::pair<discovery_request, std::function<void(discovery_outcome)>>> open_;
  int rejections_ = 0;
};

}  // namespace troupe::detail
