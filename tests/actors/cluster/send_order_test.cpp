#include "runtime/cluster/calls/send_order.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::cluster {
namespace {

using payloads = std::vector<std::string>;
using losses = std::map<errc, std::size_t>;

struct noting_link final : send_link {
  explicit noting_link(std::uint64_t id) : name{.id = id, .member = "peer"} {}

  [[nodiscard]] const stream_name& own_stream() const override { return name; }
  [[nodiscard]] bool takes_send(std::size_t /*payload_bytes*/) const override { return is_open; }
  void add_send(const std::shared_ptr<const send_kind>& /*kind*/, const streamed_send& send,
                position /*place*/) override {
    sent.emplace_back(send.content.payload);
  }
  void flush_soon(bool /*is_alone*/, std::size_t /*bytes*/) override {}

  stream_name name;
  bool is_open = true;
  payloads sent;
};

struct one_route final : send_routes {
  explicit one_route(stream_route only) : route(std::move(only)) {}

  [[nodiscard]] const stream_route* find_stream(const wire::Call& /*call*/,
                                                const std::string& /*key*/) const override {
    return &route;
  }
  [[nodiscard]] bool is_balanced(const std::string& /*service*/) const override { return false; }

  stream_route route;
};

struct noting_node final : sending_node {
  [[nodiscard]] time_point now() const override { return {}; }
  void wake_actor() override { ++wakes; }
  void count_losses(const std::string& /*service*/, const error& reason,
                    std::size_t count) override {
    lost[reason.code] += count;
  }
  void begin_sending() override { ++sending; }
  void end_sending() override { --sending; }

  int wakes = 0;
  int sending = 0;
  losses lost;
};

class the_order_of_sends : public testing::Test {
 protected:
  void SetUp() override {
    order_->attach(node_);
    connect(1);
  }
  void TearDown() override {
    order_->detach();
    EXPECT_EQ(node_->sending, 0);
  }

  void connect(std::uint64_t id, bool repeats_lost_sends = false) {
    link_ = std::make_shared<noting_link>(id);
    order_->set_routes(
        std::make_shared<one_route>(send_routes::stream_route{link_, repeats_lost_sends}));
  }
  void close() {
    link_->is_open = false;
    order_->close_stream(link_->name.id);
  }
  static wire::Call call_to(const std::string& key) {
    wire::Call call;
    call.set_service("service");
    call.set_key(key);
    return call;
  }
  error try_send(const std::string& key, std::string payload,
                 detail::send_mode mode = detail::send_mode::plain,
                 const std::string& service = "service") {
    wire::Call call = call_to({});
    call.set_service(service);
    call.set_one_way(true);
    return order_->add(std::make_shared<const send_kind>(call), key, {std::move(payload)}, mode);
  }
  /// The key of each is its first letter.
  void send(const payloads& all) {
    for (const std::string& each : all) ASSERT_FALSE(try_send(each.substr(0, 1), each));
  }
  wire::SendOutcomes outcomes(const std::vector<std::uint64_t>& succeeded,
                              const std::vector<std::uint64_t>& returned = {}) {
    wire::SendOutcomes message;
    message.set_index(++index_);
    message.mutable_succeeded()->Add(succeeded.begin(), succeeded.end());
    message.mutable_returned()->Add(returned.begin(), returned.end());
    return message;
  }
  /// Delivers the next group as the actor would.
  payloads deliver() {
    std::optional<send_order::work> next = order_->take_work(1);
    if (!next) return {};
    const call_request& request = std::get<call_request>(*next);
    payloads all;
    for (const queued_send& each : request.sends->sends()) all.push_back(each.payload);
    request.sends->end(all.size(), {});
    request.done({});
    return all;
  }

  std::shared_ptr<send_order> order_ = std::make_shared<send_order>(64U << 20U);
  std::shared_ptr<noting_node> node_ = std::make_shared<noting_node>();
  std::shared_ptr<noting_link> link_;
  std::uint64_t index_ = 0;
};

TEST_F(the_order_of_sends, gives_all_receivers_one_stream_without_the_actor) {
  send({"a1", "b1", "a2"});
  EXPECT_EQ(link_->sent, (payloads{"a1", "b1", "a2"}));
  EXPECT_TRUE(order_->receive(1, outcomes({2, 3})));
  EXPECT_FALSE(order_->has_any("service", "b"));
  EXPECT_TRUE(order_->has_any("service", "a"));
  EXPECT_TRUE(order_->receive(1, outcomes({1, 2, 3, 4})));
  EXPECT_FALSE(order_->has_entries());
  EXPECT_EQ(node_->wakes, 0);
}

TEST_F(the_order_of_sends, lets_a_slow_receiver_use_up_only_its_own_credit) {
  send(payloads(send_order::credit_sends + 2, "a"));
  send({"b"});
  ASSERT_EQ(link_->sent.size(), send_order::credit_sends + 1);
  EXPECT_EQ(link_->sent.back(), "b");
  EXPECT_TRUE(order_->receive(1, outcomes({1, 2})));
  EXPECT_EQ(link_->sent.size(), send_order::credit_sends + 2);
}

TEST_F(the_order_of_sends, leaves_returned_sends_to_the_actor_once_none_is_under_way) {
  send({"a1", "a2", "b1", "a3"});
  EXPECT_TRUE(order_->receive(1, outcomes({}, {2, 3})));
  send({"a4", "b2"});
  EXPECT_EQ(deliver(), payloads());
  EXPECT_TRUE(order_->receive(1, outcomes({1, 2}, {4, 5})));
  EXPECT_EQ(node_->wakes, 1);
  EXPECT_EQ(deliver(), (payloads{"a2", "a3", "a4"}));
  send({"a5"});
  EXPECT_EQ(link_->sent, (payloads{"a1", "a2", "b1", "a3", "b2", "a5"}));
}

TEST_F(the_order_of_sends, puts_a_call_between_the_sends_before_and_behind_it) {
  send({"a1"});
  call_request request{.call = call_to("a"), .deadline = {}, .done = {}};
  request.order_mark = order_->add_mark("service", "a", {}, send_order::mark_kind::lasting);
  send({"a2"});
  order_->place(request, true);
  EXPECT_NE(request.after_send, 0U);
  EXPECT_EQ(deliver(), payloads());
  EXPECT_TRUE(order_->receive(1, outcomes({1, 2})));
  EXPECT_EQ(std::get<std::uint64_t>(order_->take_work(1).value()), request.after_send);
  EXPECT_EQ(deliver(), payloads{"a2"});
  request.order_mark.reset();
  send({"a3"});
  EXPECT_EQ(link_->sent, (payloads{"a1", "a3"}));
}

TEST_F(the_order_of_sends, sends_again_only_what_has_not_arrived_over_a_link_that_has_ended) {
  send({"a1", "a2", "a3", "b1"});
  close();
  connect(2);
  send({"a4", "c1"});
  wire::StreamReport report;
  report.set_received(2);
  *report.add_outcomes() = outcomes({1, 2});
  order_->settle(1, report);
  EXPECT_EQ(link_->sent, (payloads{"c1", "b1"}));
  *report.add_outcomes() = outcomes({2, 3});
  order_->settle(1, report);
  EXPECT_EQ(link_->sent, (payloads{"c1", "b1", "a3", "a4"}));
  EXPECT_FALSE(order_->find_unsettled(1));
  EXPECT_EQ(node_->lost, losses());
}

TEST_F(the_order_of_sends, loses_those_under_way_with_their_process_unless_they_may_run_twice) {
  send({"a1", "a2"});
  close();
  order_->give_up(1, {errc::unavailable, "gone"}, true);
  connect(2, true);
  send({"a3"});
  close();
  order_->give_up(2, {errc::unavailable, "gone"}, true);
  EXPECT_EQ(deliver(), payloads{"a3"});
  EXPECT_EQ(node_->lost, (losses{{errc::unavailable, 2}}));
}

TEST_F(the_order_of_sends, counts_all_as_lost_if_the_peer_confirms_what_it_never_got) {
  for (const auto& ranges :
       std::vector<std::vector<std::uint64_t>>{{1, 100}, {1}, {0, 1}, {2, 1}}) {
    connect(link_->name.id + 1);
    send({"a1", "b1"});
    index_ = 0;
    EXPECT_FALSE(order_->receive(link_->name.id, outcomes(ranges)));
  }
  EXPECT_FALSE(order_->receive(9, outcomes({})));
  EXPECT_EQ(node_->lost, (losses{{errc::internal, 8}}));
}

TEST_F(the_order_of_sends, gives_no_further_send_to_a_peer_that_has_confirmed_too_many) {
  send(payloads(send_order::credit_sends + 2, "a"));
  const wire::SendOutcomes too_many = outcomes({1, send_order::credit_sends + 2});
  EXPECT_FALSE(order_->receive(1, too_many));
  EXPECT_FALSE(order_->receive(1, too_many));
  EXPECT_EQ(link_->sent.size(), send_order::credit_sends);
  EXPECT_EQ(deliver(), (payloads{"a", "a"}));
}

TEST_F(the_order_of_sends, leaves_room_for_others_beside_receivers_that_take_all_they_can) {
  while (!try_send("a", "x")) {
  }
  EXPECT_FALSE(try_send("idle", "x", detail::send_mode::if_room));
  while (!try_send("b", "x")) {
  }
  EXPECT_EQ(order_->sends(), (max_open_sends / 4 * 3) + 1);
  EXPECT_FALSE(try_send("idle", "x"));
}

TEST_F(the_order_of_sends, gives_the_actor_the_sends_to_a_service_although_another_has_all_places) {
  close();
  send({"a", "b", "c"});
  const std::vector taken{order_->take_work(2), order_->take_work(2)};
  EXPECT_FALSE(order_->take_work(2));
  ASSERT_FALSE(try_send("a", "x", detail::send_mode::plain, "other"));
  EXPECT_EQ(deliver(), payloads{"x"});
}

TEST_F(the_order_of_sends, bounds_and_counts_the_sends_to_a_peer_that_gives_no_credit) {
  using namespace std::chrono_literals;
  std::size_t taken = 0;
  while (!try_send("a", "x")) ++taken;
  EXPECT_EQ(taken, max_open_sends / 2);
  time_point now;
  const auto wait = [&](duration time) {
    for (const time_point end = now + time; now < end;) order_->tick(now += 1s);
  };
  wait(send_order::max_silence - 1s);
  EXPECT_TRUE(order_->receive(1, wire::SendOutcomes()));
  wait(send_order::max_silence - 1s);
  EXPECT_EQ(node_->lost, losses());
  wait(1s);
  EXPECT_EQ(node_->lost, (losses{{errc::deadline_exceeded, send_order::credit_sends}}));
}

TEST_F(the_order_of_sends, counts_all_as_lost_when_the_actor_ends) {
  send(payloads(send_order::credit_sends + 1, "a"));
  order_->detach();
  EXPECT_EQ(node_->lost, (losses{{errc::unavailable, send_order::credit_sends + 1}}));
  EXPECT_EQ(try_send("a", "x").code, errc::unavailable);
}

TEST_F(the_order_of_sends, knows_whether_a_send_from_before_a_round_is_open) {
  EXPECT_EQ(order_->end_round(), 0U);
  send({"a1"});
  const std::uint64_t round = order_->end_round();
  send({"a2"});
  const std::uint64_t receiver = send_order::receiver_hash("service", "a");
  EXPECT_TRUE(order_->has_sends_before(round, receiver));
  EXPECT_TRUE(order_->receive(1, outcomes({1, 2})));
  EXPECT_FALSE(order_->has_sends_before(round, receiver));
}

}  // namespace
}  // namespace troupe::cluster
