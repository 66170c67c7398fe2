#include "actors/cluster/keys/kept_requests.hpp"
#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

class remembered : public testing::Test {
 protected:
  static wire::Call named(int number, const std::string& payload = {}) {
    wire::Call call;
    call.set_payload(payload);
    call.mutable_identity()->set_idempotency_key(std::to_string(number));
    return call;
  }
  static wire::Call numbered(std::uint64_t sender, std::uint64_t sequence) {
    wire::Call call;
    call.mutable_identity()->set_sender(sender);
    call.mutable_identity()->set_sequence(sequence);
    return call;
  }
  void record(const wire::Call& call, const std::string& response, bool erases = false) {
    wire::Reply reply;
    reply.set_payload(response);
    kept.record(request_identity(call), reply, now_ms, erases, rows);
    kept.save(now_ms, rows);
  }
  /// What the next owner does with the call.
  [[nodiscard]] std::string again(const wire::Call& call) const {
    const auto reply = kept_requests::read(rows)->find(request_identity(call));
    return reply ? reply->payload() + reply->error_code() : "runs";
  }

  kept_requests kept;
  key_rows rows;
  std::int64_t now_ms = 1;
};

TEST_F(remembered, the_window_has_at_least_4096_identities_and_does_not_grow) {
  const std::string response(128, 'r');
  for (int number = 0; number <= 8192; ++number) record(named(number), response);
  EXPECT_EQ(again(named(4095)), "runs");
  EXPECT_EQ(again(named(4096)), response);
  EXPECT_EQ(rows.size(), 130U);
  EXPECT_LT(kept.bytes(), 700'000U);
}

TEST_F(remembered, an_identity_lasts_24_hours) {
  record(named(1), "first");
  for (const auto& [later_ms, outcome] : {std::pair{86'400'000, "first"}, {1, "runs"}}) {
    now_ms += later_ms;
    record({}, "");
    EXPECT_EQ(again(named(1)), outcome);
  }
}

TEST_F(remembered, an_identity_belongs_to_its_caller_and_its_request_in_any_order_of_a_map) {
  const std::string apple = "\n\5\n\1a\20\1";
  const std::string berry = "\n\5\n\1b\20\2";
  record(named(1, apple + berry), "first");
  EXPECT_EQ(again(named(1, berry + apple)), "first");
  record(named(2, "\n\1a\n\1b"), "a list");
  EXPECT_EQ(again(named(2, "\n\1b\n\1a")), "bad_input");
  wire::Call other = named(1, "\n\1a\n\1c");
  EXPECT_EQ(again(other), "bad_input");
  other.mutable_identity()->set_accepts_changed_request(true);
  EXPECT_EQ(again(other), "first");
  other.set_caller("another");
  EXPECT_EQ(again(other), "runs");
}

TEST_F(remembered, a_response_above_16_kib_is_not_kept_and_its_request_does_not_run_again) {
  record(named(1), std::string(16'384, 'x'));
  record(named(2), std::string(16'385, 'x'));
  record(numbered(1, 1), std::string(16'385, 'x'));
  EXPECT_EQ(again(named(1)).size(), 16'384U);
  EXPECT_EQ(again(named(2)), "too_large");
  EXPECT_EQ(again(numbered(1, 1)), "unavailable");
}

TEST_F(remembered, an_item_gets_its_large_response_again_within_the_limits_and_until_an_erasure) {
  const auto item = [](int number) {
    wire::Call call = named(number);
    call.mutable_identity()->set_accepts_changed_request(true);
    return call;
  };
  for (int number = 0; number < 140; ++number) record(item(number), std::string(16'385, 'x'));
  EXPECT_EQ(again(item(11)), "too_large");
  EXPECT_EQ(again(item(12)).size(), 16'385U);
  record(item(140), std::string(kept_requests::max_large_bytes, 'x'));
  EXPECT_EQ(again(item(139)), "too_large");
  EXPECT_EQ(again(item(140)).size(), kept_requests::max_large_bytes);
  record({}, "", true);
  for (const auto& [name, row] : rows) EXPECT_FALSE(contains(row, "xxxx")) << name;
}

TEST_F(remembered, an_erasure_leaves_no_response_and_lets_nothing_run_again) {
  for (int number = 0; number < 40; ++number) record(named(number), "secret");
  record(numbered(1, 5), "secret", true);
  for (const auto& [name, row] : rows) EXPECT_FALSE(contains(row, "secret")) << name;
  EXPECT_EQ(again(named(0)), "bad_input");
  EXPECT_EQ(again(numbered(1, 5)), "unavailable");
  EXPECT_EQ(again(numbered(1, 6)), "runs");
}

TEST_F(remembered, a_retry_of_the_runtime_is_refused_after_its_response_or_its_sender_was_evicted) {
  for (std::uint64_t sequence = 1; sequence <= 257; ++sequence)
    record(numbered(1, sequence), "kept");
  EXPECT_EQ(again(numbered(1, 1)), "unavailable");
  for (std::uint64_t sender = 2; sender <= 128; ++sender) record(numbered(sender, 300), "");
  EXPECT_EQ(again(numbered(1, 2)), "kept");
  record(numbered(129, 300), "");
  record(numbered(1, 400), "");
  EXPECT_EQ(again(numbered(1, 257)), "unavailable");
}

TEST_F(remembered, rows_of_a_newer_release_are_an_error) {
  EXPECT_EQ(kept_requests::read({{"requests/3", "\x08\x02"}}).error().code, errc::bad_config);
}

class a_stored_key : public cluster_fixture {
 protected:
  void SetUp() override {
    nodes.add_service("store", wire::Offer::KEYED_IN_STORE, true);
    start(3);
    key = key_of(2, "store");
    ASSERT_EQ(call(0, "store", key), "1");
  }
  std::string key;
};

TEST_F(a_stored_key, has_one_effect_whenever_its_node_is_killed) {
  for (int round = 0; round < 10; ++round) {
    const auto outcome = begin_call(0, request_for("store", key, 10s));
    wait(round * 1500us);
    nodes.kill(2);
    wait(5s);
    EXPECT_EQ(*outcome, std::to_string(round + 2));
    nodes.start(2, {.seeds = {0}});
    wait(2s);
  }
}

TEST_F(a_stored_key, loses_no_retry_to_a_relay_that_notices_the_kill_later) {
  world.network.cut(2, 1);
  const auto outcome = begin_call(0, request_for("store", key, 20s));
  nodes.kill(2);
  wait(50ms);
  world.network.heal();
  wait(10s);
  EXPECT_EQ(*outcome, "2");
}

TEST_F(a_stored_key, gives_no_refusal_from_a_state_that_another_node_has_changed) {
  nodes[2].pause();
  std::string outcome;
  call_request request = request_for("store", key, 30s);
  request.done = [&outcome](const wire::Reply& reply) { outcome = reply.payload(); };
  nodes[2].run([&] { nodes[2].state().outgoing().start(request); });
  wait(8s);
  EXPECT_EQ(call(0, "store", key), "2");
  world.on_execution = [executions = 0](auto&&...) mutable {
    return ++executions == 1 ? error{errc::bad_input, "too low"} : error{};
  };
  nodes[2].resume();
  wait(5s);
  EXPECT_EQ(outcome, "3");
}

TEST_F(a_stored_key, says_whether_a_failed_call_may_have_run) {
  world.is_store_down = true;
  for (const bool is_claimed : {true, false}) {
    EXPECT_EQ(call(0, "store", key), "unavailable");
    EXPECT_EQ(last_error.may_have_run, is_claimed);
  }
}

}  // namespace
}  // namespace troupe::cluster
