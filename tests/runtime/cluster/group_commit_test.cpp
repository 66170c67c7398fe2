#include "runtime/cluster/entities/group_commit.hpp"

#include <troupe/cluster.hpp>

#include <google/protobuf/wrappers.pb.h>

#include <future>

#include "runtime/cluster/entities/store_requests.hpp"
#include "runtime/store/leases.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;
using codes = std::vector<errc>;

store_request key_write(const std::string& key, const std::string& state = "new") {
  return {.kind = store_request::action::write_key, .lease = key, .fencing = 1, .value = state};
}

/// The test ends each commit. At first, that of the key "first" is open.
struct held_commits {
  held_commits() {
    writes.submit(key_write("first"), 4s, [](const auto&) {});
  }

  void submit(store_request request) {
    writes.submit(std::move(request), 4s, [this](const result<store_response>& response) {
      responses.push_back(response ? errc::none : response.error().code);
    });
  }
  void finish(const result<store_response>& response = store_response{}) {
    open.at(0).second(response);
    open.pop_front();
  }
  [[nodiscard]] const std::vector<store_request>& running() const { return open.at(0).first; }

  time_point now;
  std::size_t max_stalled = 0;
  codes responses;
  std::deque<std::pair<std::vector<store_request>, lease_store::callback>> open;
  group_commit writes{{.commit = [this](const auto& requests,
                                        const auto& done) { open.emplace_back(*requests, done); },
                       .now = [this] { return now; },
                       .max_stalled = [this] { return max_stalled; }}};
};

class commit_groups : public testing::Test, protected held_commits {};

TEST_F(commit_groups, many_small_writes_share_a_commit_and_respond_only_after_it) {
  for (int key = 0; key < 200; ++key) submit(key_write(std::to_string(key)));
  EXPECT_EQ(open.size(), 1U);
  finish();
  EXPECT_EQ(running().size(), 200U);
  EXPECT_EQ(responses, codes{});
  finish();
  EXPECT_EQ(responses, codes(200, errc::none));
}

TEST_F(commit_groups, up_to_64_claims_share_a_commit) {
  for (int key = 0; key < 65; ++key)
    submit({.kind = store_request::action::claim_key, .lease = std::to_string(key)});
  finish();
  EXPECT_EQ(running().size(), 64U);
}

TEST_F(commit_groups, only_so_many_stalled_commits_are_passed) {
  max_stalled = 1;
  now += 99ms;
  submit(key_write("a"));
  EXPECT_EQ(open.size(), 1U);
  now += 1ms;
  writes.advance();
  ASSERT_EQ(open.size(), 2U);
  now += 1s;
  submit(key_write("b"));
  ASSERT_EQ(open.size(), 2U);
  std::swap(open[0], open[1]);
  finish();
  EXPECT_EQ(responses, codes{errc::none});
  EXPECT_EQ(open.at(1).first.at(0).lease, "b");
}

TEST_F(commit_groups, a_fenced_key_among_1024_takes_two_commits_for_each_halving) {
  for (int key = 0; key < 1024; ++key) submit(key_write(std::to_string(key)));
  finish();
  int commits = 0;
  for (; !open.empty(); ++commits) {
    const bool is_fenced = std::ranges::count(running(), "700", &store_request::lease) > 0;
    is_fenced ? finish(error{errc::fenced, "moved"}) : finish();
  }
  EXPECT_EQ(commits, 21);
  EXPECT_EQ(std::ranges::count(responses, errc::none), 1023);
  EXPECT_EQ(std::ranges::count(responses, errc::fenced), 1);
}

TEST_F(commit_groups, a_large_group_begins_before_the_responses_of_the_one_before) {
  std::string latest;
  writes.submit(key_write("a"), 4s, [&](const auto&) { latest = open.back().first.at(0).lease; });
  finish();
  for (int key = 0; key < 64; ++key) submit(key_write(std::to_string(key)));
  finish();
  EXPECT_EQ(latest, "0");
}

TEST_F(commit_groups, a_group_has_up_to_256_kib_and_each_of_its_writes_up_to_64_kib) {
  store_request large = key_write("a", std::string(65'536, 'x'));
  // A write counts 1 KiB and its name more.
  for (const char* key : {"a", "b", "c", "d"}) submit(key_write(key, large.value.substr(1025)));
  submit(key_write("e", "x"));
  finish();
  EXPECT_EQ(running().size(), 4U);
  EXPECT_TRUE(group_commit::accepts(large));
  large.timers = "x";
  EXPECT_FALSE(group_commit::accepts(large));
}

TEST_F(commit_groups, two_writes_of_a_key_commit_in_their_order) {
  for (const char* state : {"1", "2"}) submit(key_write("a", state));
  for (const char* state : {"1", "2"}) {
    finish();
    ASSERT_EQ(running().size(), 1U);
    EXPECT_EQ(running()[0].value, state);
  }
}

TEST_F(commit_groups, a_group_with_an_unknown_outcome_fails_whole_and_is_not_repeated) {
  for (const char* key : {"a", "b"}) submit(key_write(key));
  finish();
  finish(error{errc::unavailable, "the response was lost"});
  EXPECT_EQ(responses, codes(2, errc::unavailable));
  EXPECT_TRUE(open.empty());
}

TEST_F(commit_groups, a_write_that_has_waited_for_its_limit_is_not_begun) {
  submit(key_write("a"));
  now += 1ms;
  submit(key_write("b"));
  now += 3999ms;
  finish();
  EXPECT_EQ(responses, codes{errc::unavailable});
  EXPECT_EQ(running().at(0).lease, "b");
}

class stored_groups : public store::any_store, protected held_commits {
 protected:
  /// Returns the number of statements.
  int write_three_keys(const std::string& state) {
    store_request timed = key_write("c", state);
    timed.timers = "at " + state;
    for (const auto& request : {timed, key_write("b", state), key_write("a", state)})
      submit(request);
    finish();
    int statements = 0;
    for (; !open.empty(); ++statements) finish(write(running()));
    return statements;
  }
  result<store_response> write(std::vector<store_request> group) {
    troupe::store::database& pool = store.implementation()->pool;
    const auto run =
        pool.query([&](troupe::store::sql_connection& link) { return pool.run_of(link); });
    for (store_request& each : group) each.generation = run->generation;
    return write_keys_in(pool, group);
  }
  [[nodiscard]] std::string values() const {
    return join(*sql("SELECT value FROM troupe_values ORDER BY lease, key"), ", ",
                [](const auto& row) { return row.at(0); });
  }
};

TEST_P(stored_groups, a_group_is_one_statement_and_a_fenced_key_in_it_fails_alone) {
  for (const char* key : {"a", "b", "c"}) ASSERT_TRUE(store.acquire(key, "node", 1h));
  EXPECT_EQ(write_three_keys("1"), 1);
  EXPECT_EQ(std::exchange(responses, {}), codes(3, errc::none));
  EXPECT_EQ(values(), "1, 1, 1, at 1");

  ASSERT_TRUE(store.acquire("b", "node", 1h));
  EXPECT_FALSE(write({key_write("a"), key_write("b")}));
  EXPECT_EQ(values(), "1, 1, 1, at 1");

  writes.submit(key_write("first"), 4s, [](const auto&) {});
  EXPECT_EQ(write_three_keys("2"), 5);
  EXPECT_EQ(responses, (codes{errc::none, errc::fenced, errc::none}));
  EXPECT_EQ(values(), "2, 1, 2, at 2");
  EXPECT_EQ(store.status().fenced_writes, 1U);
}

TEST_P(stored_groups, a_large_group_keeps_each_byte_or_is_not_written) {
  std::vector<store_request> group;
  for (int number = 0; number < 256; ++number) {
    const std::string key = concat({R"( "{NULL},\')", std::to_string(number)});
    ASSERT_TRUE(store.acquire(key, "node", 1h));
    group.push_back(key_write(
        key, std::string(static_cast<std::size_t>(number % 3), static_cast<char>(number))));
  }
  group[99].fencing = 2;  // Its name is the last.
  EXPECT_EQ(write(group).error().code, errc::fenced);
  EXPECT_EQ(values(), "");
  group[99].fencing = 1;
  ASSERT_TRUE(write(group));
  for (const store_request& each : group)
    EXPECT_EQ(store.get(each.lease, "state")->value, each.value);
}

struct stored_echo {
  using text = google::protobuf::StringValue;
  text last;

  text operator()(const text& request) { return last = request; }
  [[nodiscard]] text save() const { return last; }
  void restore(const text& saved) { last = saved; }
};

class keys_in_postgresql : public store::store_fixture {
 protected:
  keys_in_postgresql() : store_fixture(true) {}
};

TEST_F(keys_in_postgresql, pass_the_trigger_of_the_fence_only_outside_of_a_group) {
  std::vector<troupe::store::leased_value> values;
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    ASSERT_TRUE(store.acquire(key, "node", 1h));
    values.push_back({{key, 1}, "state", {"1"}});
  }
  const auto fence_calls = [](troupe::store::sql_connection& link) {
    return link
        .select<int>("SELECT coalesce(pg_stat_get_xact_function_calls('troupe_fence'::regproc), 0)")
        .at(0);
  };
  ASSERT_FALSE(store.transaction([&](troupe::store::sql_connection& link) {
    link.execute_script("SET LOCAL track_functions = 'pl'");
    troupe::store::write_leased_values(link, values);
    EXPECT_EQ(fence_calls(link), 5);
    troupe::store::replace_values(link, {}, values);
    EXPECT_EQ(fence_calls(link), 5);
  }));
  EXPECT_EQ(sql("UPDATE troupe_values SET fencing = 2").error().code, errc::fenced);
}

TEST_F(keys_in_postgresql, go_on_while_the_commit_of_another_waits_for_a_lock) {
  options chosen;
  chosen.log.level = "error";
  chosen.store = settings;
  cluster_node node(chosen);
  const auto echoes = node.add_keyed<stored_echo>("echoes", {.recovery = key_recovery::store});
  stored_echo::text request;
  request.set_value("first");
  for (const char* key : {"locked", "free"}) ASSERT_TRUE(echoes.for_key(key).call(request, 1min));
  request.set_value("second");
  std::promise<bool> outcome;
  ASSERT_FALSE(store.transaction([&](troupe::store::sql_connection& link) {
    link.execute("SELECT 1 FROM troupe_leases WHERE name = 'echoes:locked' FOR UPDATE");
    echoes.for_key("locked").call(request, 1min, [&](const result<stored_echo::text>& response) {
      outcome.set_value(static_cast<bool>(response));
    });
    link.execute(R"(DO $$ BEGIN
        WHILE NOT EXISTS (SELECT 1 FROM pg_locks WHERE NOT granted AND locktype = 'transactionid') LOOP
          PERFORM pg_sleep(0.01);
        END LOOP; END $$)");
    EXPECT_TRUE(echoes.for_key("free").call(request, 30s));
  }));
  EXPECT_TRUE(outcome.get_future().get());
}

INSTANTIATE_TEST_SUITE_P(engines, stored_groups, testing::Values("sqlite", "postgresql"),
                         [](const auto& engine) { return engine.param; });

}  // namespace
}  // namespace troupe::cluster
