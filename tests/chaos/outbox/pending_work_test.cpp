#include <troupe/support/text.hpp>

#include "messages/cluster.pb.h"
#include "tests/chaos/outbox/outbox_fixture.hpp"

namespace troupe::outbox_tests {
namespace {

using namespace std::chrono_literals;

/// Runs the script after its cost, and keeps the requests that have succeeded. An empty request only reads.
struct working_key : diary {
  const scripted_key::script* run = nullptr;
  const duration* cost = nullptr;
  time_point* start = nullptr;

  task<note> operator()(const note& request, call_context& context) {
    if (request.text.empty()) co_return state;
    *start = context.now();
    if (*cost > 0s) co_await context.sleep(*cost);
    if (error problem = (*run)(request, this_key(context))) co_return problem;
    co_return diary::operator()(request);
  }
};

class pending_work_of_keys : public outbox_fixture {
 protected:
  void start_keys(std::size_t nodes, scripted_key::script run) {
    run_ = std::move(run);
    start(nodes,
          [this](group& /*node*/, cluster_handle& members) {
            members.add_keyed<working_key>("keys", options_, [this](const std::string& /*key*/) {
              return working_key{{}, &run_, &cost_, &start_};
            });
            members.add_keyed<diary>("diaries", {.recovery = key_recovery::store});
          },
          {.records_traces = false});
  }
  void call_at(duration time, const std::string& key, const std::string& caller,
               duration deadline) {
    world_->at(time, [=, this] {
      cluster_->service<note, note>("n1", "keys", key)
          .with_attributes({.caller = caller})
          .call({"p"}, deadline, [this, caller](const result<note>& response) {
            confirmed_[caller] += response ? 1 : 0;
          });
    });
  }
  int rows(const std::string& condition) {
    return cluster_->handle("n1")
        .store()
        .select<int>("SELECT count(*) FROM troupe_values WHERE " + condition)
        ->at(0);
  }
  int letters() { return rows("key LIKE 'dead-letter/%'"); }
  void change_store(const std::function<void(store::sql_connection&)>& work) {
    ASSERT_FALSE(cluster_->handle("n1").store().transaction(work));
  }
  void replay() {
    EXPECT_EQ(world_
                  ->request("n1", {.method = "POST",
                                   .path = "/v1/cluster/pending/replay",
                                   .parameters = {{"since", "1h"}}})
                  ->status,
              200);
    wait(5s);
  }
  /// A payment leads to a credit, and that to a receipt.
  static error trade(const note& step, const key_context& key) {
    if (step.text != "r")
      key.send("keys", key.name() == "a" ? "b" : "a", note{step.text == "p" ? "c" : "r"});
    return {};
  }
  static error send_and_erase(const note& text, const key_context& key) {
    key.send("diaries", "d", text);
    key.erase();
    return {};
  }
  long receipts() { return std::ranges::count(ask("keys", "a") + ask("keys", "b"), 'r'); }

  keyed_options options_{.recovery = key_recovery::store, .max_timers = 1, .max_outbox = 10};
  scripted_key::script run_;
  duration cost_{0};
  time_point start_;  // of the latest handler
  std::map<std::string, int> confirmed_;
};

TEST_F(pending_work_of_keys, a_cycle_of_full_outboxes_rejects_only_callers) {
  cost_ = 1ms;
  start_keys(1, trade);
  for (int number = 0; number < 60; ++number) call_at(0s, number % 2 == 0 ? "a" : "b", "", 10s);
  play(5s, [this] { EXPECT_EQ(receipts(), confirmed_[""]); });
  EXPECT_GE(confirmed_[""], 20);
  EXPECT_LT(confirmed_[""], 60);
}

TEST_F(pending_work_of_keys, a_send_has_the_deadline_of_its_receiver_if_that_is_longer) {
  options_.service.deadline = 20s;
  start_keys(1, [this](const note& step, const key_context& key) {
    cost_ = 15s;
    if (step.text == "p") key.send("keys", "b", note{"r"});
    return error{};
  });
  ask("keys", "a", "p");
  wait(20s);
  EXPECT_EQ(ask("keys", "b"), "r");
}

TEST_F(pending_work_of_keys, a_cycle_of_full_backlogs_makes_room_by_dead_letters) {
  options_.max_backlog = 0;
  cost_ = 1ms;
  start_keys(1, trade);
  for (int number = 0; number < 60; ++number) call_at(0s, number % 2 == 0 ? "a" : "b", "", 10s);
  play(60s, [this] {
    EXPECT_GT(letters(), 0);
    replay();
    EXPECT_EQ(receipts(), confirmed_[""]);
  });
}

TEST_F(pending_work_of_keys, a_chain_of_full_backlogs_waits_and_rejects_its_callers) {
  options_.max_backlog = 0;
  start_keys(1, [](const note& step, const key_context& key) {
    return key.send(key.name() == "aaa" ? "nobody" : "keys", key.name() + "a", step), error{};
  });
  for (int number = 0; number < 60; ++number) call_at(number * 1s, "a", "", 1s);
  play(61s, [this] { EXPECT_EQ(letters(), 0); });
  EXPECT_EQ(confirmed_[""], 30);
}

TEST_F(pending_work_of_keys, of_an_older_release_drains_although_this_one_has_a_smaller_outbox) {
  options_.max_outbox = 1;
  start_keys(1, trade);
  for (const std::string key : {"a", "b"}) {
    cluster::wire::KeyTimers old;
    old.set_version(2);
    for (unsigned number = 1; number <= 100; ++number) {
      auto& send = *old.add_outbox();
      send.set_service("keys");
      send.set_key(key == "a" ? "b" : "a");
      send.set_type("google.protobuf.BytesValue");
      send.set_request(detail::serialize(note{"c"}));
      send.set_position((1ULL << 32U) + number);
    }
    change_store([&](store::sql_connection& connection) {
      connection.execute("INSERT INTO troupe_leases VALUES ($1, 'old#1', 1, 0)", {"keys:" + key});
      connection.execute("INSERT INTO troupe_values VALUES ($1, 'timers', $2, 1)",
                         {"keys:" + key, store::blob{old.SerializeAsString()}});
    });
  }
  wait(35s);
  EXPECT_EQ(rows("key = 'timers' AND length(value) > 0"), 0);
  EXPECT_EQ(receipts(), 200);
}

TEST_F(pending_work_of_keys, a_backlog_with_refusals_arrives_once_and_in_order_through_crashes) {
  std::string taken;
  std::string refused;
  for (int number = 0; number < 300; ++number)
    (number % 10 == 7 ? refused : taken) += concat({" ", std::to_string(number)});
  bool refuses = true;
  start_keys(3, [&](const note& step, const key_context& key) {
    if (step.text == "p") key.set_timer("flood", 1s, note{"f"});
    for (int number = 0; step.text == "f" && number < 300; ++number)
      key.send("keys", "b", note{concat({" ", std::to_string(number)})});
    return refuses && step.text.ends_with('7') ? error{errc::bad_input, "no"} : error{};
  });
  ASSERT_EQ(ask("keys", "a", "p"), "p");
  world_->inject("store_stall", "delay: 60ms, lasts: 25s");
  for (int node = 1; node <= 3; ++node) {
    const std::string name = concat({"n", std::to_string(node)});
    world_->inject("node_crash", concat({"name: ", name, ", target: '", name,
                                         "/*', down: 1s, from: ", std::to_string(5 * node), "s"}));
  }
  play(60s, [&] {
    EXPECT_EQ(ask("keys", "b"), taken);
    refuses = false;
    replay();
    EXPECT_EQ(ask("keys", "b"), taken + refused);
    EXPECT_EQ(letters() + rows("key LIKE 'backlog/%'"), 0);
  });
}

TEST_F(pending_work_of_keys, many_sends_to_an_absent_receiver_wait_on_disk_and_arrive_in_order) {
  const char* chosen = std::getenv("TROUPE_WAITING_SENDS");
  const int batches = (chosen == nullptr ? 2000 : std::stoi(chosen)) / 1000;
  int sent = 0;
  start_keys(1, [&](const note& step, const key_context& key) {
    for (int count = 0; step.text == "t" && count < 1000; ++count)
      key.send("late", "", note{std::to_string(sent++)});
    if (sent < 1000 * batches) key.set_timer("more", 0s, note{"t"});
    return error{};
  });
  ask("keys", "a", "p");
  wait((1 + batches) * 1s);
  EXPECT_EQ(rows("key LIKE 'backlog/%'"), 1000 * batches - 64);
  EXPECT_EQ(rows("length(value) > 16384"), 0) << "the key has only its row of timers in memory";
  int arrived = 0;
  int misplaced = 0;
  world_->node("n1").add_function("late", [&](const note& number) {
    misplaced += number.text == std::to_string(arrived++) ? 0 : 1;
  });
  wait(20s);
  EXPECT_EQ(arrived, 1000 * batches);
  EXPECT_EQ(misplaced, 0);
  EXPECT_EQ(rows("key LIKE 'backlog/%'"), 0);
}

TEST_F(pending_work_of_keys, a_store_that_only_reads_confirms_nothing_and_loses_nothing) {
  start_keys(1, [](const note& step, const key_context& key) {
    if (step.text == "p") key.set_timer("t", 1s, note{"t"});
    return key.send("diaries", "d", step), error{};
  });
  ASSERT_EQ(ask("keys", "a", "p"), "p");
  change_store([](store::sql_connection& connection) {
    connection.execute_script(R"(CREATE TRIGGER full_disk BEFORE INSERT ON troupe_values
        BEGIN SELECT RAISE(ABORT, 'database or disk is full'); END)");
  });
  EXPECT_EQ(ask("keys", "a", "x"), "unavailable");
  wait(20s);
  change_store([](store::sql_connection& connection) {
    connection.execute_script("DROP TRIGGER full_disk");
  });
  wait(20s);
  EXPECT_EQ(ask("diaries", "d"), "pt");
  EXPECT_EQ(ask("keys", "a"), "pt");
  EXPECT_EQ(letters(), 0);
}

TEST_F(pending_work_of_keys, a_replayed_timer_of_an_erased_key_backs_off) {
  errc failure = errc::bad_input;
  int attempts = 0;
  start_keys(1, [&](const note& step, const key_context& key) {
    if (step.text == "p") key.set_timer("t", 0s, note{"t"});
    if (step.text == "e") key.erase();
    if (step.text != "t") return error{};
    ++attempts;
    return error{failure, "no"};
  });
  ask("keys", "a", "p");
  wait(1s);
  ask("keys", "a", "e");
  failure = errc::rate_limited;
  replay();
  wait(20s);
  EXPECT_GT(attempts, 4);
  EXPECT_LT(attempts, 12);
}

TEST_F(pending_work_of_keys, the_last_of_too_many_sends_in_a_row_can_be_replayed) {
  options_.max_sends_in_row = 3;
  start_keys(1, [](const note& step, const key_context& key) {
    return key.send("keys", "a", step), error{};
  });
  ask("keys", "a", "x");
  wait(1s);
  EXPECT_EQ(ask("keys", "a"), "xxx");
  replay();
  EXPECT_EQ(ask("keys", "a"), "xxxxx");
}

TEST_F(pending_work_of_keys, is_given_up_after_the_stated_time_and_at_once_without_a_key) {
  options_.give_up_after = 20s;
  start_keys(1, [](const note& step, const key_context& key) {
    if (step.text == "t") return error{errc::unavailable, "later"};
    key.set_timer("t", 0s, note{"t"});
    for (const char* name : {"diaries", "nobody", "nobody"}) key.send(name, "", step);
    return error{};
  });
  ask("keys", "a", "p");
  wait(19s);
  EXPECT_EQ(letters(), 1);
  wait(12s);
  EXPECT_EQ(letters(), 4);
  ASSERT_TRUE(world_->request("n1", {.method = "POST",
                                     .path = "/v1/cluster/keys/reset",
                                     .parameters = {{"service", "keys"}, {"key", "a"}}}));
  EXPECT_EQ(letters(), 0);
}

TEST_F(pending_work_of_keys, of_more_keys_than_fit_into_the_memory_arrives) {
  options_.max_keys = 8;
  start_keys(1, [](const note& step, const key_context& key) {
    return key.send("late", "d", step), error{};
  });
  for (int number = 0; number < 60; ++number)
    ASSERT_EQ(ask("keys", std::to_string(number), "x"), "x");
  wait(5s);
  cluster_->handle("n1").add_keyed<diary>("late", {.recovery = key_recovery::store});
  wait(45s);
  EXPECT_EQ(ask("late", "d"), std::string(60, 'x'));
  EXPECT_EQ(rows("key = 'timers' AND length(value) > 0"), 0);
}

TEST_F(pending_work_of_keys, arrives_after_the_numbers_of_its_key_have_begun_again) {
  start_keys(1, send_and_erase);
  for (const char* statements :
       {"UPDATE troupe_leases SET fencing = 4294967296 WHERE name = 'keys:a'",
        "DELETE FROM troupe_values WHERE lease = 'keys:a'; DELETE FROM troupe_leases WHERE name = "
        "'keys:a'",
        "SELECT 1"}) {
    ask("keys", "a", "x");
    wait(2s);
    change_store([&](store::sql_connection& connection) { connection.execute_script(statements); });
  }
  EXPECT_EQ(ask("diaries", "d"), "xxx");
}

TEST_F(pending_work_of_keys, erased_and_unknown_keys_leave_only_their_idempotency_keys) {
  start_keys(1, send_and_erase);
  const auto once =
      cluster_->service<note, note>("n1", "keys", "once").with_attributes({.idempotency_key = "i"});
  EXPECT_TRUE(once.call({"1"}, 1s));
  wait(1s);
  ask("keys", "erased", "2");
  ask("keys", "unknown");
  wait(33min);
  EXPECT_EQ(rows("lease IN ('keys:erased', 'keys:unknown')"), 0);
  EXPECT_EQ(rows("key LIKE 'requests-from/%'"), 1);
  EXPECT_FALSE(once.call({"1"}, 1s));
  for (const char* key : {"erased", "unknown"}) ask("keys", key, "3");
  wait(1s);
  EXPECT_EQ(ask("diaries", "d"), "1233");
}

TEST_F(pending_work_of_keys, a_stored_timer_rings_when_it_is_due) {
  std::vector<duration> delays{313ms, 170ms, 41ms, 20ms};
  std::vector<duration> lateness;
  std::optional<time_point> due;
  start_keys(1, [&](const note& /*step*/, const key_context& key) {
    if (due) lateness.push_back(start_ - *due);
    if (delays.empty()) return error{};
    due = start_ + delays.back();
    key.set_timer("t", delays.back(), note{"t"});
    delays.pop_back();
    return error{};
  });
  ask("keys", "a", "s");
  wait(2s);
  ASSERT_EQ(lateness.size(), 4U);
  EXPECT_GE(std::ranges::min(lateness), 0ms);
  EXPECT_LE(std::ranges::max(lateness), 10ms);
}

TEST_F(pending_work_of_keys, a_commit_leaves_out_the_rows_that_it_does_not_change) {
  start_keys(1, [](const note& step, const key_context& key) {
    if (step.text == "s") key.set_timer("t", 10s, note{"t"});
    if (step.text == "t") key.set_timer("t", 1h, note{"u"});
    return error{};
  });
  ask("keys", "a", "s");
  change_store([](store::sql_connection& connection) {
    connection.execute_script(R"(
        CREATE TABLE written (name TEXT);
        CREATE TRIGGER note_write AFTER UPDATE ON troupe_values BEGIN INSERT INTO written VALUES (NEW.key); END)");
  });
  using names = std::vector<std::string>;
  const auto written = [this] {
    return *cluster_->handle("n1").store().select<std::string>(
        "SELECT name FROM written ORDER BY name");
  };
  ask("keys", "a", "x");
  EXPECT_EQ(written(), (names{"requests", "state"}));
  wait(20s);
  EXPECT_EQ(written(), (names{"requests", "state", "state", "timers"}));
  EXPECT_EQ(ask("keys", "a"), "sxt");
}

class work_of_any_key : public pending_work_of_keys,
                        public testing::WithParamInterface<key_recovery> {
 protected:
  void SetUp() override { options_ = {.recovery = GetParam(), .max_timers = 1}; }
  void start_timers() {
    start_keys(1, [this](const note& step, const key_context& key) {
      if (step.text == "s") key.set_timer("t", 1s, note{"t"});
      return step.text == "t" && key.name() != "good" ? failure_ : error{};
    });
  }
  error failure_;
};
INSTANTIATE_TEST_SUITE_P(recoveries, work_of_any_key,
                         testing::Values(key_recovery::empty, key_recovery::store),
                         [](const auto& chosen) {
                           return chosen.param == key_recovery::store ? "store" : "memory";
                         });

TEST_P(work_of_any_key, a_timer_has_the_deadline_of_its_service_if_that_is_longer) {
  options_.service.deadline = 20s;
  cost_ = 15s;
  start_timers();
  ask("keys", "a", "s");
  wait(20s);
  EXPECT_EQ(ask("keys", "a"), "st");
}

TEST_P(work_of_any_key, a_refused_timer_runs_again_only_when_it_is_replayed) {
  failure_ = {errc::bad_input, "no"};
  start_timers();
  ask("keys", "a", "s");
  wait(2s);
  failure_ = {};
  wait(15s);
  EXPECT_EQ(ask("keys", "a"), "s");
  replay();
  EXPECT_EQ(ask("keys", "a"), "st");
}

TEST_P(work_of_any_key, timers_that_keep_failing_delay_no_other) {
  options_.service.breaker.enabled = false;
  failure_ = {errc::unavailable, "later"};
  start_timers();
  for (int number = 0; number < 200; ++number) ask("keys", std::to_string(number), "s");
  wait(5s);
  ask("keys", "good", "s");
  wait(1500ms);
  EXPECT_EQ(ask("keys", "good"), "st");
}

TEST_P(work_of_any_key, a_hot_key_sheds_the_caller_above_its_part_and_confirms_what_it_books) {
  cost_ = 20ms;
  start_timers();
  world_->inject("store_stall", "delay: 5ms");
  for (int number = 0; number < 1500; ++number)
    call_at(number * 6667us, "a", number % 15 == 0 ? "quiet" : "loud", 1s);
  play(12s, [this] {
    EXPECT_LE(std::ssize(ask("keys", "a")), confirmed_["quiet"] + confirmed_["loud"] + 2);
  });
  EXPECT_GE(confirmed_["quiet"], 98);
  EXPECT_GE(confirmed_["loud"], 300);
}

TEST_P(work_of_any_key, a_burst_that_fits_its_deadline_is_not_shed) {
  cost_ = 20ms;
  start_timers();
  for (int number = 0; number < 47; ++number) call_at(0s, "a", "", 1s);
  play(2s, [this] { EXPECT_EQ(confirmed_[""], 47); });
}

}  // namespace
}  // namespace troupe::outbox_tests
