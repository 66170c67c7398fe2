#include <deque>

#include "actors/cluster/calls/incoming_calls.hpp"
#include "actors/cluster/entities/send_limits.hpp"
#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

/// An outbox with its rows, and for each receiver the requests that it should have.
class modelled_outbox {
 public:
  static constexpr key_outbox::window_size room{4, 1000};

  void add(const key_outbox::address& target) {
    const std::string text = std::to_string(++sends_);
    outbox_.add(send_to_wire({target.first, target.second, "text", text}), room);
    expected_[target].push_back(text);
    commit();
  }
  void cancel(const key_outbox::address& target) {
    outbox_.cancel(target);
    expected_.erase(target);
    commit();
  }
  void crash() {
    outbox_ = key_outbox(*decode_work(rows["timers"]), ++fencing_, 1);
    expected_ = committed_;
  }
  void keep_up() {
    EXPECT_FALSE(outbox_.refill(outbox_.rows_to_read(room), rows, room));
    commit();
  }
  void deliver_all_but(const std::string& absent_key) {
    std::vector<key_outbox::send> heads;
    for (const auto* target : outbox_.free_receivers()) heads.push_back(target->first());
    for (const key_outbox::send& head : heads) {
      if (head.key() == absent_key) continue;
      const key_outbox::address target{head.service(), head.key()};
      ASSERT_EQ(head.request(), expected_.at(target).front());
      expected_[target].pop_front();
      if (expected_[target].empty()) expected_.erase(target);
      outbox_.remove_first(target);
    }
  }
  void step(rng& random, std::uint64_t keys) {
    const key_outbox::address target{random.chance(0.5) ? "a" : "b",
                                     std::to_string(random.below(keys))};
    add(target);
    if (random.chance(0.02)) cancel(target);
    if (random.chance(0.1)) deliver_all_but("0");
    if (random.chance(0.1)) crash();
    if (random.chance(0.1)) keep_up();
  }
  /// Returns the keys for which requests are left.
  std::set<std::string> drain(const std::string& absent_key) {
    for (int round = 0; round < sends_; ++round) {
      deliver_all_but(absent_key);
      if (outbox_.is_held_up(room) || outbox_.has_changes()) keep_up();
    }
    std::set<std::string> keys;
    for (const auto& named : expected_) keys.insert(named.first.second);
    return keys;
  }

  key_rows rows;

 private:
  void commit() {
    store_request write;
    rows["timers"] = outbox_.save("senders", {}, write);
    EXPECT_LE(decode_work(rows["timers"])->outbox_size(), 16)
        << "twice the window, and the first sends of two services";
    rows.merge(write.rows);
    for (const std::string& name : write.names) rows.erase(name);
    outbox_.confirm();
    committed_ = expected_;
  }

  std::uint64_t fencing_ = 1;
  key_outbox outbox_{{}, 1, 1};
  std::map<key_outbox::address, std::deque<std::string>> expected_;
  decltype(expected_) committed_;
  int sends_ = 0;
};

TEST(an_outbox, keeps_each_order_in_a_bounded_window_and_passes_an_absent_receiver) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    rng random(seed);
    modelled_outbox model;
    for (int step = 0; step < 300; ++step) model.step(random, 1 + seed);
    model.add({"a", "0"});
    EXPECT_EQ(model.drain("0"), std::set<std::string>{"0"});
    EXPECT_TRUE(model.drain("").empty());
    EXPECT_EQ(model.rows, (key_rows{{"timers", ""}}));
  }
}

TEST(an_outbox, sends_on_only_when_the_store_has_the_dead_letter_before) {
  wire::KeyTimers stored;
  for (const unsigned position : {1U, 2U}) stored.add_outbox()->set_position(position);
  key_outbox outbox(stored, 1, 1);
  outbox.give_up_first({}, "no", 1);
  store_request write;
  EXPECT_EQ(decode_work(outbox.save("a", {}, write))->outbox_size(), 1);
  EXPECT_EQ(write.rows.size(), 1U);
  EXPECT_TRUE(outbox.free_receivers().empty());
  outbox.confirm();
  EXPECT_EQ(outbox.free_receivers().size(), 1U);
}

TEST(an_outbox, that_is_full_names_the_service_of_its_longest_queue_but_no_key) {
  key_outbox outbox({}, 1, 1);
  for (const char* service : {"audit", "mail", "mail", "stock"})
    outbox.add(send_to_wire({service, "alice", "text", ""}), {2, 1000});
  const key_limits limits{.max_outbox = 4};
  const cluster_section settings;
  key_state state{.bytes = ""};
  state.sends.push_back({"stock", "bob", "text", ""});
  const send_limits rules{.limits = limits, .settings = settings, .is_accepted = false, .depth = 0};
  EXPECT_EQ(rules.check(outbox, state).text,
            "as many requests wait in the outbox of the key as may (max_outbox); its longest queue "
            "is for the service 'mail'");
}

TEST(a_receiver, needs_no_read_only_for_a_later_send_of_a_recent_sender) {
  const auto send = [](int sender, std::uint64_t position) {
    request_identity identity;
    identity.sent.set_outbox(std::to_string(sender));
    identity.sent.set_outbox_position(position);
    return identity;
  };
  kept_requests kept;
  key_rows rows;
  kept.record(send(0, 10), {}, 1, false, rows);
  EXPECT_TRUE(kept.is_surely_new_send(send(0, 11).sent));
  EXPECT_FALSE(kept.is_surely_new_send(send(0, 10).sent));
  EXPECT_FALSE(kept.is_surely_new_send(send(1, 11).sent));
  for (int sender = 1; sender <= 16; ++sender) kept.record(send(sender, 1), {}, 1, false, rows);
  EXPECT_FALSE(kept.is_surely_new_send(send(0, 11).sent));
}

TEST(a_receiver, repeats_its_refusal_and_orders_sends_by_their_epochs_if_both_have_one) {
  const auto send = [](std::uint64_t epoch, std::uint64_t position) {
    wire::Call call;
    call.mutable_identity()->set_outbox("o");
    call.mutable_identity()->set_outbox_epoch(epoch);
    call.mutable_identity()->set_outbox_position(position);
    return request_identity(call);
  };
  key_rows rows;
  kept_requests().record(send(5, 10), failure({errc::bad_input, "no"}), 1, false, rows);
  const auto again = [&](std::uint64_t epoch, std::uint64_t position) -> std::string {
    const auto reply =
        kept_requests::find_send(send(epoch, position).sent, rows.at("requests-from/o"));
    return reply ? reply->error_code() : "runs";
  };
  EXPECT_EQ(again(5, 10), "bad_input");
  EXPECT_EQ(again(0, 10), "bad_input");
  EXPECT_EQ(again(5, 9), "");
  EXPECT_EQ(again(4, 11), "");
  EXPECT_EQ(again(0, 11), "runs");
  EXPECT_EQ(again(6, 1), "runs");
}

class keys_over_time : public cluster_fixture {
 protected:
  int count_rows() {
    return *world.tables.query([](store::sql_connection& connection) {
      return connection
          .select<int>("SELECT (SELECT count(*) FROM troupe_values) + count(*) FROM troupe_leases")
          .at(0);
    });
  }
  void use_and_erase(const std::string& key) {
    EXPECT_EQ(call(0, "carts", key), "1");
    call_request reset = request_for("carts", key);
    reset.call = order_call(wire::Order::RESET_KEY, "carts", key);
    begin_call(0, reset);
  }
  void start_slowly() {
    nodes.add_service("carts", wire::Offer::KEYED_IN_STORE, true);
    cluster_section settings;
    settings.heartbeat_interval = 1min;
    nodes.start(0, {.seeds = {0}, .settings = settings});
    wait(10min);
  }
  void offer_carts(std::size_t host, wire::Offer::Kind kind) {
    wire::Offer offer;
    offer.set_service("carts");
    offer.set_kind(kind);
    on(host, [&](cluster_state& state) { state.incoming().offer(offer); });
  }
};

TEST_F(keys_over_time, the_rows_of_short_lived_keys_level_off_over_a_week) {
  start_slowly();
  for (int number = 0; number < 7 * 24 * 6; ++number) {
    use_and_erase(std::to_string(number));
    wait(10min);
    ASSERT_LE(count_rows(), 2 * 3 + 1) << "three keys and the floor, at " << number;
  }
}

TEST_F(keys_over_time, no_change_is_lost_with_the_first_node_that_stores_them) {
  constexpr int keys = 900;
  start(3);
  for (const std::size_t host : {0U, 1U}) offer_carts(host, wire::Offer::KEYED_IN_MEMORY);
  wait(1s);
  const auto expect_all = [&](const std::string& changes) {
    std::vector<std::shared_ptr<std::string>> outcomes;
    outcomes.reserve(keys);
    for (int key = 0; key < keys; ++key)
      outcomes.push_back(begin_call(0, request_for("carts", std::to_string(key), 10s)));
    wait(10s);
    EXPECT_EQ(std::ranges::count(outcomes, changes, [](const auto& text) { return *text; }), keys);
  };
  expect_all("1");
  offer_carts(2, wire::Offer::KEYED_IN_STORE);
  ASSERT_TRUE(nodes.run_until([&] { return nodes.count(event::key_moved) > 0; }, 5s, 100us));
  ASSERT_EQ(logged("keys_follow_into_store"), 0);
  nodes.kill(2);
  wait(15s);
  expect_all("2");
  nodes.start(2, {.seeds = {0}});
  offer_carts(2, wire::Offer::KEYED_IN_STORE);
  wait(5s);
  expect_all("3");
}

}  // namespace
}  // namespace troupe::cluster
