#include <xxhash.h>

#include "actors/cluster/entities/kept_requests.hpp"
#include "actors/cluster/entities/send_history.hpp"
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
    kept.save(now_ms, false, rows);
    std::ignore = kept.confirm();
  }
  /// Each of these takes a page of its own.
  void record_pages(int first, int count) {
    for (int number = first; number < first + count; ++number)
      record(named(number), std::string(kept_requests::page_bytes, 'x'));
  }
  [[nodiscard]] key_rows read(const std::vector<std::string>& names) const {
    key_rows found;
    for (const std::string& name : names) {
      if (const auto row = rows.find(name); row != rows.end()) found.insert(*row);
    }
    return found;
  }
  [[nodiscard]] key_rows look_up(kept_requests& owner, const request_identity& identity) const {
    key_rows found = read(owner.begin_lookup(std::array{&identity}));
    found.merge(read(request_archive::pages_to_read(found)));
    return found;
  }
  /// What the next owner does with the call.
  [[nodiscard]] std::string again(const wire::Call& call) const {
    kept_requests owner = *kept_requests::read(rows);
    const request_identity identity(call);
    if (owner.needs_lookup(identity)) {
      EXPECT_FALSE(owner.end_lookup(look_up(owner, identity), now_ms));
    }
    const auto reply = owner.find(identity);
    return reply ? reply->payload() + reply->error_code() : "runs";
  }
  static wire::Call from(const std::string& caller, int number) {
    wire::Call call = named(number);
    call.set_caller(caller);
    return call;
  }

  kept_requests kept;
  key_rows rows;
  std::int64_t now_ms = 1;
};

TEST_F(remembered, an_identity_outlasts_any_number_of_later_ones_and_leaves_the_memory) {
  const std::string response(128, 'r');
  for (int number = 0; number <= 8192; ++number) {
    const request_identity identity(named(number));
    if (kept.needs_lookup(identity)) {
      ASSERT_FALSE(kept.end_lookup(look_up(kept, identity), now_ms));
    }
    record(named(number), response);
  }
  for (const int number : {0, 31, 32, 4095, 4096, 8192}) EXPECT_EQ(again(named(number)), response);
  EXPECT_EQ(again(named(0, "another request")), "bad_input");
  EXPECT_EQ(again(named(8193)), "runs");
  EXPECT_LT(kept.bytes(), 720'000U);
}

TEST_F(remembered, an_archived_identity_lasts_24_hours) {
  now_ms = request_archive::period.count() - 1;
  record(named(0), "first");
  record_pages(1, 130);
  now_ms += request_retention.count();
  EXPECT_EQ(again(named(0)), "first");
  ++now_ms;
  EXPECT_EQ(again(named(0)), "runs");
  record({}, "");
  EXPECT_FALSE(kept.needs_lookup(request_identity(named(0))));
}

TEST_F(remembered, a_page_that_is_archived_during_a_lookup_is_not_missed) {
  record_pages(0, 130);
  const request_identity identity(named(1));
  const key_rows found = look_up(kept, identity);
  EXPECT_TRUE(found.empty());
  record_pages(130, 2);
  EXPECT_FALSE(kept.end_lookup(found, now_ms));
  EXPECT_TRUE(kept.find(identity));
}

TEST_F(remembered, a_page_stays_in_memory_until_the_store_has_it_in_the_archive) {
  record_pages(0, 129);
  key_rows unwritten;
  kept.record(request_identity(named(129)), {}, now_ms, false, unwritten);
  kept.save(now_ms, false, unwritten);
  const request_identity identity(named(0));
  EXPECT_FALSE(kept.end_lookup(look_up(kept, identity), now_ms));
  EXPECT_TRUE(kept.find(identity));
}

TEST_F(remembered, a_full_archive_rejects_new_identities_until_old_ones_have_expired) {
  record_pages(0, 131);
  const request_identity fresh(named(131));
  EXPECT_FALSE(kept.check_room(fresh, 13'000, now_ms));
  EXPECT_EQ(kept.check_room(fresh, 12'000, now_ms).code, errc::overloaded);
  EXPECT_FALSE(kept.check_room(request_identity(numbered(1, 1)), 12'000, now_ms));
  const std::int64_t end_ms = (request_retention + request_archive::period).count();
  EXPECT_TRUE(kept.check_room(fresh, 12'000, end_ms - 1));
  EXPECT_FALSE(kept.check_room(fresh, 12'000, end_ms));
}

TEST_F(remembered, an_erasure_reaches_the_archive_but_no_later_response) {
  record_pages(0, 131);
  record({}, "", true);
  record(named(131), "later");
  record_pages(132, 131);
  for (const int number : {0, 1, 130}) EXPECT_EQ(again(named(number)), "bad_input") << number;
  EXPECT_EQ(again(named(131)), "later");
}

TEST_F(remembered, a_slow_trickle_does_not_keep_the_first_response_of_a_page) {
  record(named(0), "secret");
  now_ms = kept_requests::page_time.count();
  record(named(1), "later");
  now_ms = 2 + request_retention.count();
  record({}, "");
  EXPECT_EQ(again(named(1)), "later");
  for (const auto& [name, row] : rows) EXPECT_FALSE(contains(row, "secret")) << name;
}

TEST_F(remembered, all_addresses_share_a_scope_in_the_ring_and_in_the_archive) {
  record(from("192.0.2.1", 0), "first");
  for (const int pages : {0, 130}) {
    record_pages(1, pages);
    for (const char* address : {"192.0.2.1", "192.0.2.2", "2001:db8::1", "fe80::1%eth0"})
      EXPECT_EQ(again(from(address, 0)), "first") << address;
    for (const char* name : {"", "ann", "192.0.2"}) EXPECT_EQ(again(from(name, 0)), "runs") << name;
  }
}

TEST_F(remembered, an_identity_of_an_address_has_the_id_that_release_0_7_writes_and_seeks) {
  record(from("192.0.2.1", 0), "first");
  wire::KeptRequests page = *parse_kept_requests(rows.at("requests/0"));
  const XXH128_hash_t hash = XXH3_128bits("9:192.0.2.10", 12);
  EXPECT_EQ(page.requests(0).id(), hash.low64 | 1U);
  EXPECT_EQ(page.requests(0).id_high(), hash.high64);
  page.mutable_requests(0)->clear_shared_id();
  page.mutable_requests(0)->clear_shared_id_high();
  rows["requests/0"] = page.SerializeAsString();
  kept = *kept_requests::read(rows);
  EXPECT_EQ(again(from("192.0.2.1", 0)), "first");
  record_pages(1, 130);
  EXPECT_EQ(again(from("192.0.2.1", 0)), "first");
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

class the_history_of_an_outbox : public testing::Test {
 protected:
  void arrive(std::uint64_t position, std::optional<std::uint64_t> given_up, bool refuses = false) {
    wire::Identity send;
    send.set_outbox_position(position);
    if (given_up) send.set_outbox_given_up(*given_up);
    row = history_after(row, send, refuses);
  }
  [[nodiscard]] bool has_run(std::uint64_t position) const {
    wire::Identity replay;
    replay.add_outbox_former_positions(position);
    return has_run_before_replay(row, replay);
  }
  wire::KeptRequests row;
};

TEST_F(the_history_of_an_outbox, tells_the_sends_that_have_run_from_those_that_were_passed) {
  arrive(10, 0);
  arrive(11, 0);
  arrive(14, 13);
  arrive(20, 13, true);
  EXPECT_FALSE(has_run(20));
  arrive(21, 20);
  for (const std::uint64_t position : {10U, 11U, 14U, 21U}) EXPECT_TRUE(has_run(position));
  for (const std::uint64_t position : {9U, 12U, 13U, 20U, 22U}) EXPECT_FALSE(has_run(position));
}

TEST_F(the_history_of_an_outbox, takes_nothing_for_run_that_it_has_lost_track_of) {
  arrive(1, 0);
  arrive(3, std::nullopt);  // from release 0.7.0
  EXPECT_FALSE(has_run(2));
  for (std::uint64_t gap = 1; gap <= max_send_gaps; ++gap) arrive(3 + 2 * gap, 2 + 2 * gap);
  EXPECT_TRUE(has_run(3));
  arrive(1000, 999);
  EXPECT_FALSE(has_run(3));
  EXPECT_FALSE(has_run(4));
  EXPECT_TRUE(has_run(5));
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

TEST_F(a_stored_key, lets_no_later_call_pass_one_whose_commit_has_failed) {
  world.network.transit = [](std::size_t, std::size_t) { return std::optional<duration>(30ms); };
  world.max_store_latency = 1ms;
  nodes[2].max_cost = 10us;
  for (int round = 0; round < 10; ++round) {
    world.on_execution = [this, is_first = true](auto&&...) mutable {
      world.is_store_down = std::exchange(is_first, false);
      world.events.after(1500us, [this] { world.is_store_down = false; });
      return error();
    };
    const auto first = begin_call(0, request_for("store", key, 10s));
    wait(round * 8ms);
    const auto second = begin_call(0, request_for("store", key, 10s));
    wait(3s);
    EXPECT_EQ(*first, std::to_string(2 * round + 2));
    EXPECT_EQ(*second, std::to_string(2 * round + 3));
  }
}

TEST_F(a_stored_key, gets_a_send_once_however_often_its_link_is_lost) {
  world.network.transit = [](std::size_t, std::size_t) { return std::optional<duration>(5ms); };
  call_request send = request_for("store", key, 1min);
  send.call.set_one_way(true);
  std::uint64_t attempts = nodes.count(event::call_sent);
  const auto outcome = begin_call(0, send);
  for (int loss = 0; loss < 5; ++loss) {
    ASSERT_TRUE(nodes.run_until([&] { return nodes.count(event::call_sent) > attempts; }, 5s, 1ms));
    wait(6ms);
    attempts = nodes.count(event::call_sent);
    on(0, [](cluster_state& state) {
      for (const char* peer : {"node-1", "node-2"}) state.links().disconnect(peer);
    });
  }
  wait(5s);
  EXPECT_EQ(*outcome, "");
  EXPECT_EQ(call(0, "store", key), "3");
}

TEST_F(a_stored_key, has_a_send_wait_for_its_store_until_the_deadline) {
  for (const auto& [outage, outcome] : {std::pair{59s, ""}, {61s, "unavailable"}}) {
    world.is_store_down = true;
    call_request send = request_for("store", key, 1min);
    send.call.set_one_way(true);
    const auto sent = begin_call(0, send);
    wait(outage);
    world.is_store_down = false;
    wait(10s);
    EXPECT_EQ(*sent, outcome);
    if (sent->empty()) {
      EXPECT_EQ(call(0, "store", key), "3");
    }
  }
}

TEST_F(a_stored_key, rejects_a_call_of_its_own_node_that_no_link_would_take) {
  call_request large = request_for("store", key);
  large.call.mutable_payload()->assign(cluster_section().message_limit_bytes + 1, 'x');
  EXPECT_EQ(call(2, large), "too_large");
  EXPECT_FALSE(last_error.may_have_run);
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
