#include "actors/cluster/entities/key_rows.hpp"

#include "actors/cluster/entities/kept_requests.hpp"
#include "actors/cluster/entities/key_outbox.hpp"
#include "actors/cluster/entities/outbox_call.hpp"
#include "runtime/cluster/entities/pending_queries.hpp"
#include "runtime/cluster/entities/store_requests.hpp"
#include "runtime/store/key_indexes.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

class rows_of_keys : public store::any_store {
 protected:
  using action = store_request::action;
  using connection = troupe::store::sql_connection;

  template <class Work>
  auto must(const Work& work) {
    auto outcome = store.implementation()->pool.query(work);
    if (!outcome) throw std::runtime_error(outcome.error().text);
    return *std::move(outcome);
  }
  store_response execute(store_request request) {
    if (!is_stale_) request.generation = generation();
    auto response = execute_in(store.implementation()->pool, request, "node#1", {});
    if (!response) throw std::runtime_error(response.error().text);
    return *std::move(response);
  }
  std::uint64_t generation() {
    return must(
        [this](connection& link) { return store.implementation()->pool.run_of(link).generation; });
  }
  void build_indexes() {
    ASSERT_TRUE(
        build_indexes_in(store.implementation()->pool, settings, {.kind = action::build_indexes}));
  }
  /// As in a store of release 0.6.0.
  void use_value_indexes() {
    if (server) {
      ASSERT_TRUE(sql("ALTER TABLE troupe_values DROP COLUMN tag"));
    }
    ASSERT_FALSE(store.transaction(troupe::store::create_key_indexes));
  }
  std::string indexes_on_tags() {
    return sql("SELECT string_agg(indexname, ' ' ORDER BY indexname) FROM pg_indexes WHERE "
               "tablename = 'troupe_values' AND indexdef ~ '\\(tag|substr\\(value'")
        ->at(0)
        .at(0);
  }
  std::uint64_t write(const std::string& lease, key_rows rows) {
    const std::uint64_t fencing = execute({.kind = action::claim_key, .lease = lease}).fencing;
    execute({.kind = action::write_key,
             .lease = lease,
             .fencing = fencing,
             .rows = std::move(rows),
             .keeps_state = true});
    return fencing;
  }
  static key_rows with_sends(int count, int dead = 0) {
    key_outbox outbox({}, 1, 1);
    const auto send = send_to_wire({"a", "receiver", "text", "hello"});
    for (int number = 0; number < count; ++number) outbox.add(send, {10, 1000});
    for (int number = 1; number <= dead; ++number)
      outbox.add_dead_letter(encode_parked(send), number);
    store_request request;
    request.rows["timers"] = outbox.save("a", {}, request);
    return request.rows;
  }
  /// The rows of a key with a state after so many requests at the time 1, whose responses are full of "secret".
  static key_rows with_requests(int count, std::size_t repeats = 1, bool erases = false) {
    kept_requests kept;
    key_rows rows{{"state", "s"}};
    wire::Reply reply;
    for (std::size_t index = 0; index < repeats; ++index) *reply.mutable_payload() += "secret";
    for (int number = 1; number <= count; ++number) {
      wire::Call call;
      call.mutable_identity()->set_idempotency_key(std::to_string(number));
      call.mutable_identity()->set_accepts_changed_request(true);
      kept.record(request_identity(call), reply, 1, erases && number == count, rows);
    }
    kept.save(1, false, rows);
    return rows;
  }
  std::ptrdiff_t rows_with_secrets() {
    return std::ranges::count_if(*sql("SELECT value FROM troupe_values"),
                                 [](const auto& row) { return row.at(0).contains("secret"); });
  }
  std::size_t all_rows() { return sql("SELECT 1 FROM troupe_values")->size(); }
  static key_rows with_timer(std::int64_t due_ms) {
    wire::KeyTimers work;
    work.add_timers()->set_due_ms(due_ms);
    return {{"timers", encode_work("a", work)}, {"state", "s"}};
  }
  void copy_key(const std::string& lease, int first, int last) {
    const std::string numbers = concat({"WITH RECURSIVE n(i) AS (SELECT ", std::to_string(first),
                                        " UNION ALL SELECT i + 1 FROM n WHERE i < ",
                                        std::to_string(last), ") INSERT INTO "});
    ASSERT_FALSE(store.with_timeout(20min).transaction([&](connection& link) {
      link.execute(numbers +
                       "troupe_leases SELECT name || i, owner, fencing, 0 FROM n CROSS JOIN "
                       "troupe_leases WHERE name = $1",
                   {lease});
      link.execute(numbers +
                       "troupe_values SELECT lease || i, key, value, fencing FROM n CROSS JOIN "
                       "troupe_values WHERE lease = $1",
                   {lease});
    }));
  }
  /// In blocks for PostgreSQL, and in bytes for SQLite.
  std::int64_t amount_read(connection& link) const {
    if (server)
      return link
          .select<std::int64_t>(
              "SELECT sum(pg_stat_get_xact_blocks_fetched(oid)) FROM pg_class WHERE relname LIKE "
              "'troupe%'")
          .at(0);
    std::string name;
    std::int64_t bytes = 0;
    std::ifstream("/proc/thread-self/io") >> name >> bytes;
    return bytes;
  }
  std::int64_t cost_of_search() {
    return must([this](connection& link) {
      link.execute_script(server ? "BEGIN" : "PRAGMA shrink_memory; BEGIN");
      const std::int64_t before = amount_read(link);
      EXPECT_EQ(find_due_keys(link, {.lease = "a:", .time_ms = 100}).due_keys.size(), 2U);
      EXPECT_EQ(count_pending_work(link, 100).pending.size(), 2U);
      const std::int64_t cost = amount_read(link) - before;
      link.execute_script("COMMIT");
      return cost;
    });
  }
  /// Returns the leases that are left.
  std::string sweep_at(std::chrono::milliseconds time) {
    for (const auto each : {time, time + 1min})
      execute({.kind = action::sweep_keys, .names = {"a"}, .time_ms = each.count()});
    return join(*sql("SELECT name FROM troupe_leases WHERE name <> ':floor' ORDER BY name"), " ",
                [](const auto& row) { return row.at(0); });
  }
  std::vector<pending_entry> list_all(decltype(list_pending_work)& list,
                                      const pending_filter& filter) {
    std::vector<pending_entry> all;
    pending_page page;
    for (bool is_first = true; is_first || !page.next.empty(); is_first = false) {
      page = must([&](connection& link) { return list(link, filter, page.next); });
      EXPECT_LE(page.entries.size(), filter.limit);
      all.insert(all.end(), page.entries.begin(), page.entries.end());
    }
    return all;
  }

  bool is_stale_ = false;  // Requests keep the generation that they have.
};

TEST_P(rows_of_keys, a_search_reads_at_most_twice_as_much_beside_ten_times_the_idle_keys) {
  const char* chosen = std::getenv("TROUPE_IDLE_KEYS");
  const int half = (chosen == nullptr ? 20'000 : std::stoi(chosen)) / 2;
  write("a:due", with_timer(50));
  write("a:sender", with_sends(1));
  write("a:idle", {{"state", "s"}, {"timers", ""}});
  write("a:later", with_timer(1000));
  for (const char* lease : {"a:idle", "a:later"}) copy_key(lease, 1, half / 10);
  const std::int64_t few = cost_of_search();
  for (const char* lease : {"a:idle", "a:later"}) copy_key(lease, half / 10 + 1, half);
  const std::int64_t many = cost_of_search();
  RecordProperty("read", concat({std::to_string(few), " and ", std::to_string(many)}));
  EXPECT_GT(few, 0);
  EXPECT_LE(many, 2 * few);
  ASSERT_TRUE(sql("ANALYZE"));
  EXPECT_LE(cost_of_search(), 2 * few);
}

TEST_P(rows_of_keys, a_missing_index_is_built_and_finds_each_row_of_an_older_release_once) {
  ASSERT_TRUE(sql(server ? "DROP INDEX troupe_tagged_rows" : "DROP INDEX troupe_pending_work"));
  for (const char* lease : {"a:old", "ab:old"})
    write(lease, {{"timers", std::string(without_index_tag(with_sends(1)["timers"]))}});
  copy_key("a:old", 1, 599);
  write("a:new", with_timer(1));
  const auto has_indexes = [](connection& link) { return troupe::store::has_key_indexes(link); };
  EXPECT_FALSE(must(has_indexes));
  build_indexes();
  EXPECT_TRUE(must(has_indexes));
  std::set<std::string> found;
  for (store_response page{.value = ""}; page.value;) {
    page =
        execute({.kind = action::find_due_keys, .lease = "a:", .value = *page.value, .time_ms = 2});
    for (const due_key& key : page.due_keys) EXPECT_TRUE(found.insert(key.lease).second);
  }
  EXPECT_EQ(found.size(), 601U);
}

TEST_P(rows_of_keys, pages_of_any_limit_have_each_entry_once) {
  write("a:one", with_sends(25, 4));
  write("a:three", with_timer(1));
  write("a:two", with_sends(3, 1));
  const auto ids = [this](decltype(list_pending_work)& list, const pending_filter& filter) {
    return join(list_all(list, filter), " ",
                [](const pending_entry& entry) { return entry.key + entry.id; });
  };
  for (std::size_t limit = 1; limit <= 30; ++limit) {
    for (const auto list : {list_pending_work, list_dead_letters}) {
      EXPECT_EQ(ids(*list, {.limit = limit}), ids(*list, {})) << limit;
      EXPECT_EQ(ids(*list, {.service = "a", .key = "one", .limit = limit}),
                ids(*list, {"a", "one"}))
          << limit;
    }
  }
}

TEST_P(rows_of_keys, a_backlog_and_dead_letters_are_listed_and_counted_but_not_claimed) {
  write("a:one", with_sends(4100, 300));
  write("a:two", with_sends(1, 1));
  EXPECT_EQ(execute({.kind = action::claim_key, .lease = "a:one"}).rows.size(), 1U);
  EXPECT_EQ(list_all(list_pending_work, {}).size(), 4101U);
  EXPECT_EQ(list_all(list_dead_letters, {.from_ms = 1, .to_ms = 290}).size(), 291U);
  const auto entries = list_all(list_pending_work, {"a", "one"});
  for (const pending_entry& entry :
       {entries.at(0), entries.at(4099), list_all(list_dead_letters, {"a", "two"}).at(0)}) {
    for (const bool is_there : {true, false})
      EXPECT_EQ(must([&](connection& link) { return drop_without_owner(link, entry); }), is_there);
  }
  const pending_census census = must([](connection& link) { return count_pending_work(link, 1); });
  EXPECT_EQ(census.pending.at(0).count, 4099U);
  EXPECT_EQ(census.dead_letters.at("a"), 300U);
}

TEST_P(rows_of_keys,
       a_vacant_key_goes_when_nothing_can_come_again_and_returns_with_a_higher_number) {
  const std::string position = concat({"requests-from/", outbox_name_of("a:gone")});
  const std::uint64_t fencing = write("a:gone", {{"requests", ""}});
  write("a:kept", {{"requests/0", with_requests(1).at("requests/0")}});
  write("a:letter", with_sends(0, 1));
  write("a:receiver", {{"requests-from/sender", "1"}});
  write("a:sender", with_sends(1));
  write("a:used", {{"state", ""}, {position, "1"}});
  ASSERT_TRUE(store.acquire("a:x", "a program", 0s));
  const std::string all = "a:gone a:kept a:letter a:receiver a:sender a:used a:x";
  EXPECT_EQ(sweep_at(0min), all);
  EXPECT_EQ(sweep_at(28min), all);
  EXPECT_EQ(sweep_at(30min), "a:kept a:letter a:receiver a:sender a:used a:x");
  EXPECT_TRUE(
      execute({.kind = action::read_rows, .lease = "a:used", .names = {position}}).rows.empty());
  write("a:sender", with_timer(1));
  EXPECT_EQ(sweep_at(23h), "a:kept a:letter a:sender a:used a:x");
  EXPECT_EQ(sweep_at(24h), "a:kept a:letter a:sender a:used a:x");
  EXPECT_EQ(sweep_at(24h + 31min), "a:letter a:sender a:used a:x");
  EXPECT_GT(write("a:gone", {{"state", ""}}), fencing);
}

TEST_P(rows_of_keys, an_idle_key_loses_its_kept_responses_after_24_hours_also_without_a_tag) {
  write("a:large", with_requests(2, 3000));
  write("a:hot", with_requests(140, 1100));
  key_rows older = with_requests(1);
  older["requests"] = without_index_tag(older["requests"]);
  write("a:older", older);
  const std::ptrdiff_t secrets = rows_with_secrets();
  EXPECT_EQ(secrets, 2 + 140 + 1);
  sweep_at(0min);
  sweep_at(24h - 1min);
  EXPECT_EQ(rows_with_secrets(), secrets);
  sweep_at(24h + 1min);
  EXPECT_EQ(rows_with_secrets(), 0);
  sweep_at(28h);
  EXPECT_EQ(sweep_at(29h), "a:hot a:large a:older");
  EXPECT_EQ(all_rows(), 6U) << "each has its state, and the row for all senders";
}

TEST_P(rows_of_keys, an_idle_key_loses_the_responses_for_retries_of_the_runtime_and_refuses_those) {
  wire::Call call;
  call.mutable_identity()->set_sender(7);
  call.mutable_identity()->set_sequence(1000);
  wire::Reply reply;
  reply.set_payload("secret");
  kept_requests kept;
  key_rows rows{{"state", "s"}};
  kept.record(request_identity(call), reply, 1, false, rows);
  kept.save(1, false, rows);
  write("a:k", rows);
  sweep_at(24h - 1min);
  EXPECT_EQ(rows_with_secrets(), 1);
  sweep_at(24h);
  EXPECT_EQ(rows_with_secrets(), 0);
  const key_rows claimed = execute({.kind = action::claim_key, .lease = "a:k"}).rows;
  EXPECT_TRUE(kept_requests::read(claimed)->find(request_identity(call)).value().misrouted());
}

TEST_P(rows_of_keys, a_large_archive_is_not_claimed_and_is_swept_in_parts) {
  write("a:k", with_requests(129 * 32 + 5024, 1, true));
  EXPECT_EQ(execute({.kind = action::claim_key, .lease = "a:k"}).rows.size(), 130U);
  store_request sweep{.kind = action::sweep_keys, .lease = "a:k", .time_ms = 2};
  EXPECT_GT(rows_with_secrets(), 0);
  EXPECT_FALSE(execute(sweep).has_more);
  EXPECT_EQ(rows_with_secrets(), 0) << "the last request has erased them";
  EXPECT_EQ(all_rows(), 131U + 5024);
  sweep.time_ms = (request_retention + request_archive::period).count();
  EXPECT_TRUE(execute(sweep).has_more);
  EXPECT_FALSE(execute(sweep).has_more);
  EXPECT_EQ(all_rows(), 131U);
}

TEST_P(rows_of_keys, a_lease_without_rows_as_a_restore_leaves_it_expires) {
  execute({.kind = action::claim_key, .lease = "a:bare"});
  EXPECT_EQ(sweep_at(0min), "a:bare");
  EXPECT_EQ(sweep_at(30min), "");
}

TEST_P(rows_of_keys, an_interrupted_build_of_the_indexes_is_repeated) {
  use_value_indexes();
  ASSERT_TRUE(sql("DROP INDEX troupe_vacant_keys"));
  if (server) {  // This is what a killed CREATE INDEX CONCURRENTLY leaves.
    ASSERT_TRUE(sql(
        "UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'troupe_dead_sends'::regclass"));
  }
  ASSERT_TRUE(store.implementation()->pool.run([](connection& link) {
    link.execute_script("BEGIN");
    troupe::store::create_key_indexes(link);
    throw std::runtime_error("the connection ends before its commit");
  }));
  const auto has_indexes = [](connection& link) { return troupe::store::has_key_indexes(link); };
  EXPECT_FALSE(must(has_indexes));
  build_indexes();
  EXPECT_TRUE(must(has_indexes));
}

TEST_P(rows_of_keys, a_sweep_hurries_only_while_its_keys_can_go) {
  write("a:r", {{"requests", index_tag(tag_kind::vacancy, {}, 1)}, {"requests-from/s", "1"}});
  copy_key("a:r", 1, 600);
  const store_request sweep{.kind = action::sweep_keys, .time_ms = 2};
  EXPECT_TRUE(execute(sweep).has_more);
  wire::KeyTimers work;
  for (int number = 1; number <= 600; ++number)
    *work.add_outbox() = send_to_wire({"a", concat({"r", std::to_string(number)}), "text", ""});
  write("a:s", {{"timers", encode_work("a", work)}});
  EXPECT_FALSE(execute(sweep).has_more);
}

class rows_in_a_server : public rows_of_keys {
 protected:
  std::size_t due_keys() {
    return execute({.kind = action::find_due_keys, .lease = "a:", .time_ms = 9}).due_keys.size();
  }
};

TEST_P(rows_in_a_server, a_request_of_an_earlier_generation_is_not_executed) {
  const std::uint64_t fencing = write("a:k", {{"state", "old"}});
  const std::uint64_t earlier = generation();
  server->crash();
  server->start();
  is_stale_ = true;
  const store_response response = execute({.kind = action::write_key,
                                           .lease = "a:k",
                                           .fencing = fencing,
                                           .value = "new",
                                           .generation = earlier});
  EXPECT_NE(response.generation, earlier);
  EXPECT_EQ(store.get("a:k", "state")->value, "old");
}

TEST_P(rows_in_a_server, the_update_of_a_key_without_pending_work_is_heap_only) {
  write("a:k", {{"state", "0"}, {"requests", "0"}, {"timers", ""}});
  const auto counts = must([](connection& link) {
    link.execute_script("BEGIN");
    const std::string count =
        "SELECT pg_stat_get_xact_tuples_hot_updated('troupe_values'::regclass)";
    const std::int64_t before = link.select<std::int64_t>(count).at(0);
    link.execute("UPDATE troupe_values SET value = '1' WHERE key <> 'timers'");
    const std::int64_t after = link.select<std::int64_t>(count).at(0);
    link.execute_script("COMMIT");
    return after - before;
  });
  EXPECT_EQ(counts, 2);
}

TEST_P(rows_in_a_server, a_store_without_the_column_tag_gets_it_and_all_work_is_found) {
  use_value_indexes();
  write("a:timer", with_timer(1));
  write("a:send", with_sends(1));
  EXPECT_EQ(indexes_on_tags(), "troupe_pending_work troupe_vacant_keys");
  EXPECT_EQ(due_keys(), 2U);
  build_indexes();
  EXPECT_EQ(indexes_on_tags(), "troupe_tagged_rows");
  EXPECT_EQ(due_keys(), 2U);
}

TEST_P(rows_in_a_server, a_large_table_is_not_rewritten_unless_an_operator_adds_the_column) {
  use_value_indexes();
  write("a:timer", with_timer(1));
  ASSERT_TRUE(sql("ALTER TABLE troupe_values ALTER value SET STORAGE EXTERNAL"));
  write("a:large", {{"state", std::string(1'000'000, 'x')}});
  copy_key("a:large", 1, 32);
  const auto advice =
      build_indexes_in(store.implementation()->pool, settings, {.kind = action::build_indexes});
  EXPECT_TRUE(advice && advice->value);
  EXPECT_EQ(indexes_on_tags(), "troupe_pending_work troupe_vacant_keys");
  ASSERT_FALSE(store.transaction(troupe::store::add_tag_column));
  build_indexes();
  EXPECT_EQ(indexes_on_tags(), "troupe_tagged_rows");
  EXPECT_EQ(due_keys(), 1U);
}

INSTANTIATE_TEST_SUITE_P(engines, rows_in_a_server, testing::Values("postgresql"),
                         [](const auto& engine) { return engine.param; });
INSTANTIATE_TEST_SUITE_P(engines, rows_of_keys, testing::Values("sqlite", "postgresql"),
                         [](const auto& engine) { return engine.param; });

}  // namespace
}  // namespace troupe::cluster
