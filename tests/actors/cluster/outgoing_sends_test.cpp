#include "actors/cluster/calls/outgoing_sends.hpp"

#include "actors/cluster/transport/link_stream.hpp"
#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

/// The ids of its sends count from `first`.
class numbered_sends final : public send_group {
 public:
  numbered_sends(std::uint64_t first, std::size_t count, std::size_t bytes) {
    for (std::size_t index = 0; index < count; ++index) {
      queued_send& send = sends_.emplace_back();
      send.request_id = first + index;
      send.payload.assign(bytes, 'x');
    }
  }
  [[nodiscard]] send_queue& sends() override { return sends_; }
  void end(std::size_t count, const error& problem) override {
    if (count > 0) outcomes[problem.code] += count;
    ++ends;
    sends_.erase(sends_.begin(), sends_.begin() + static_cast<std::ptrdiff_t>(count));
  }

  std::map<errc, std::size_t> outcomes;
  int ends = 0;

 private:
  send_queue sends_;
};

class send_batches : public cluster_fixture {
 protected:
  using outcomes = std::map<errc, std::size_t>;

  void SetUp() override {
    nodes.add_service("memory", wire::Offer::KEYED_IN_MEMORY);
    nodes.add_service("single", wire::Offer::SINGLETON, true);
    start(3, {.message_limit_bytes = 1U << 20U});
    key = key_of(1, "memory");
    for (const std::size_t host : nodes.hosts()) nodes[host].max_cost = 10us;
    world.on_execution = [this](std::size_t /*host*/, const wire::Call& call) {
      executed.push_back(call.request_id());
      return fail(call);
    };
  }
  std::shared_ptr<numbered_sends> send(std::size_t count, std::size_t bytes = 0) {
    const auto group = std::make_shared<numbered_sends>(sent + 1, count, bytes);
    sent += count;
    call_request request = request_for(service, key);
    request.call.set_one_way(true);
    request.call.set_remaining_ns(duration(1min).count());
    request.done = [](const wire::Reply&) {};
    request.sends = group;
    on(0, [&](cluster_state& state) { state.sends().start(std::move(request)); });
    return group;
  }
  [[nodiscard]] bool has_each_once_in_order() const {
    std::vector<std::uint64_t> all(sent);
    std::iota(all.begin(), all.end(), 1);
    return executed == all;
  }
  void end_link() {
    on(0, [](cluster_state& state) { state.links().disconnect("node-1"); });
  }

  std::string service = "memory";
  std::string key;  // of node-1
  std::uint64_t sent = 0;
  std::vector<std::uint64_t> executed;
  std::function<error(const wire::Call&)> fail = [](const wire::Call&) { return error(); };
};

TEST_F(send_batches, bring_a_thousand_sends_in_one_round_trip) {
  world.network.transit = [](std::size_t, std::size_t) { return std::optional<duration>(50ms); };
  const auto group = send(1000);
  wait(120ms);
  EXPECT_EQ(group->outcomes, (outcomes{{errc::none, 1000}}));
  EXPECT_TRUE(has_each_once_in_order());
}

TEST_F(send_batches, take_sends_of_any_size_and_fail_only_one_that_is_too_large) {
  const auto large = send(5, 900'000);
  const auto too_large = send(1, (1U << 20U) + max_envelope_bytes);
  const auto largest = send(1, 1U << 20U);
  const auto small = send(300, 1000);
  wait(2s);
  EXPECT_EQ(large->outcomes, (outcomes{{errc::none, 5}}));
  EXPECT_EQ(too_large->outcomes, (outcomes{{errc::too_large, 1}}));
  EXPECT_EQ(largest->outcomes, (outcomes{{errc::none, 1}}));
  EXPECT_EQ(small->outcomes, (outcomes{{errc::none, 300}}));
}

TEST_F(send_batches, count_a_failure_once_and_go_on_behind_it) {
  fail = [](const wire::Call& call) {
    return call.request_id() % 10 == 0 ? error{errc::bad_input, "no"} : error();
  };
  const auto group = send(100);
  wait(1s);
  EXPECT_EQ(group->outcomes, (outcomes{{errc::none, 90}, {errc::bad_input, 10}}));
  EXPECT_TRUE(has_each_once_in_order());
}

TEST_F(send_batches, wait_in_their_order_for_a_receiver_that_is_full) {
  int refusals = 0;
  fail = [&](const wire::Call& call) {
    if (call.request_id() != 50 || ++refusals > 5) return error();
    executed.pop_back();
    return detail::not_run({errc::overloaded, "full"});
  };
  const auto group = send(100);
  wait(1s);
  EXPECT_EQ(group->outcomes, (outcomes{{errc::none, 100}}));
  EXPECT_TRUE(has_each_once_in_order());
}

TEST_F(send_batches, give_each_send_a_minute_from_its_turn_on) {
  nodes[1].max_cost = 50s;
  const auto group = send(4);
  wait(4min);
  EXPECT_EQ(group->outcomes, (outcomes{{errc::none, 4}}));
}

TEST_F(send_batches, have_one_effect_whenever_the_link_ends_or_the_key_moves) {
  const auto seed = static_cast<std::uint64_t>(testing::UnitTest::GetInstance()->random_seed());
  SCOPED_TRACE(seed);
  rng random(seed);
  std::vector<std::shared_ptr<numbered_sends>> groups;
  for (int round = 0; round < 60; ++round) {
    groups.push_back(send(1 + random.below(100)));
    wait(random.between(0us, 2ms));
    end_link();
    if (random.chance(0.3))
      on(1, [&](cluster_state& state) { state.set_draining(random.chance(0.5)); });
    wait(random.between(0ms, 600ms));
  }
  wait(10s);
  for (const auto& group : groups) EXPECT_EQ(group->outcomes.size(), group->outcomes.count({}));
  EXPECT_TRUE(has_each_once_in_order());
  EXPECT_GT(nodes.count(event::retry), 0U);
}

TEST_F(send_batches, lose_only_the_one_under_way_with_its_receiver) {
  const auto first = send(10);
  nodes.kill(1);
  const auto second = send(10);
  wait(10s);
  EXPECT_EQ(first->outcomes, (outcomes{{errc::unavailable, 10}}));
  EXPECT_EQ(second->outcomes, (outcomes{{errc::none, 10}}));
  EXPECT_EQ(executed.size(), 10U);
}

TEST_F(send_batches, for_a_singleton_go_to_its_successor_if_it_allows_a_second_attempt) {
  service = "single";
  key.clear();
  std::size_t owner = 0;
  while (!nodes[owner].runs_singleton()) ++owner;
  on(owner, [&](cluster_state& state) { state.set_draining(owner == 0); });
  wait(2s);
  for (owner = 1; !nodes[owner].runs_singleton();) ++owner;
  const auto before = send(500);
  wait(20ms);
  EXPECT_EQ(before->outcomes, (outcomes{{errc::none, 500}}));
  const auto lost = send(10);
  nodes.kill(owner);
  wait(20s);
  EXPECT_EQ(lost->outcomes, (outcomes{{errc::none, 10}}));
  EXPECT_TRUE(has_each_once_in_order());
}

TEST_F(send_batches, have_the_signature_of_no_service) {
  std::set<std::string> signatures;
  world.on_frame = [&](const wire::Frame& frame) {
    if (frame.call().has_batch()) signatures.insert(frame.call().signature());
  };
  send(10);
  wait(100ms);
  world.on_frame = nullptr;
  EXPECT_EQ(signatures, std::set<std::string>{"sends"});
}

TEST_F(send_batches, fail_together_when_their_node_has_left) {
  on(0, [](cluster_state& state) { state.leave(state.context().now); });
  wait(10ms);
  const auto group = send(1000);
  wait(1ms);
  EXPECT_EQ(group->outcomes, (outcomes{{errc::unavailable, 1000}}));
  EXPECT_EQ(group->ends, 1);
}

TEST_F(send_batches, count_as_lost_if_the_member_confirms_what_it_never_got) {
  fail = [&](const wire::Call& call) {
    wire::Frame frame;
    frame.mutable_reply()->set_id(call.id());
    frame.mutable_reply()->mutable_batch()->set_succeeded(4);
    return nodes[1].state().links().send("node-0", frame);
  };
  const auto group = send(3);
  wait(1s);
  EXPECT_EQ(group->outcomes, (outcomes{{errc::internal, 3}}));
}

}  // namespace
}  // namespace troupe::cluster
