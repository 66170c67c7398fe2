#include <troupe/audit.hpp>
#include <troupe/store_watch.hpp>

#include <thread>

#include "runtime/store/leases.hpp"
#include "runtime/store/migrations.hpp"
#include "runtime/store/sqlite.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::store {

INSTANTIATE_TEST_SUITE_P(store, any_store, testing::Values("sqlite", "postgresql"),
                         [](const auto& engine) { return engine.param; });

TEST_P(any_store, gives_typed_rows_and_names_the_cell_that_does_not_fit) {
  using row =
      std::tuple<std::string, std::int64_t, double, bool, std::optional<int>, std::chrono::seconds>;
  EXPECT_EQ(*store.select<row>("SELECT 'tea', -9007199254740993, 2.5, 1 < 2, NULL, 7"),
            std::vector{row("tea", -9'007'199'254'740'993, 2.5, true, std::nullopt, 7s)});
  EXPECT_EQ(store.select<std::uint8_t>("SELECT 255 UNION ALL SELECT 256").error().text,
            "row 2, column 1 has a value that its type cannot hold");
  for (const char* statement :
       {"SELECT 2.5", "SELECT NULL", "SELECT -1", "SELECT '1x'", "SELECT 1, 2"}) {
    EXPECT_EQ(store.select<unsigned>(statement).error().code, errc::bad_input) << statement;
    EXPECT_EQ(
        store.read([&](sql_connection& connection) { connection.select<unsigned>(statement); })
            .code,
        errc::bad_input);
  }
}

TEST_P(any_store, a_lease_has_one_owner_and_a_former_one_can_do_nothing) {
  const auto first = *store.acquire("job", "a", 1h);
  EXPECT_EQ(store.acquire("job", "b", 1h).error().code, errc::fenced);
  EXPECT_FALSE(first.put("key", "of a"));
  EXPECT_FALSE(first.renew(-1s));
  const auto second = *store.acquire("job", "b", 1h);
  EXPECT_EQ(second.fencing(), first.fencing() + 1);
  for (const auto& problem :
       {first.put("key", "late"), first.put("new", "late"), first.renew(1h), first.release()})
    EXPECT_EQ(problem.code, errc::fenced);
  EXPECT_EQ(*second.get("key"), "of a");
  EXPECT_EQ(*second.get("new"), std::nullopt);
  EXPECT_EQ(store.status().fenced_writes, 2U);
  EXPECT_EQ(store.status().problem, "");
  EXPECT_FALSE(second.release());
  EXPECT_EQ(second.put("key", "late").code, errc::fenced);
  EXPECT_GT(store.acquire("job", "a", 1h)->fencing(), second.fencing());
}

TEST_P(any_store, has_one_leader_and_confirms_no_former_one) {
  store_leader first(store, "import", "a", 1h);
  store_leader second(store, "import", "b", 1h);
  const auto state_of = [&](const store_leader& leader) {
    std::string state;
    EXPECT_FALSE(store.transaction([&](sql_connection& connection) {
      state = concat({leader.confirm(connection) ? "confirmed " : "",
                      leader.holder(connection).value_or(lease_holder{"nobody"}).owner});
    }));
    return state;
  };
  EXPECT_FALSE(first.hold() || second.hold() || first.hold());
  EXPECT_EQ(state_of(first), "confirmed a");
  EXPECT_EQ(state_of(second), "a");
  EXPECT_FALSE(first.lease()->renew(-1s));
  EXPECT_EQ(state_of(second), "nobody");
  EXPECT_FALSE(second.hold());
  EXPECT_EQ(state_of(first), "b");
  EXPECT_FALSE(first.hold() || first.is_leader());

  store_leader heir(store, "import", "b", 1h);
  EXPECT_FALSE(heir.hold() || second.release());
  EXPECT_EQ(state_of(heir), "confirmed b");
  EXPECT_FALSE(store.transaction([&](sql_connection& connection) { first.seize(connection); }));
  EXPECT_FALSE(store.transaction([&](sql_connection& connection) { heir.release(connection); }));
  EXPECT_EQ(state_of(first), "confirmed a");
  EXPECT_FALSE(first.release());
  EXPECT_EQ(state_of(first), "nobody");
}

TEST_P(any_store, keeps_an_audit_record_only_with_its_transaction) {
  EXPECT_TRUE(store.transaction([](sql_connection& connection) {
    append_audit(connection, {"ann", "refund"});
    throw std::runtime_error("no money");
  }));
  EXPECT_FALSE(store.transaction([](sql_connection& connection) {
    EXPECT_EQ(append_audit(connection, {"bob", "refund"}, {.id = "r1"}), 1);
  }));
  EXPECT_EQ(store.audit_records(0)->at(0).id, "r1");
  EXPECT_EQ(store.verify_audit()->problem, "");
}

TEST_P(any_store, only_the_owner_writes_two_values_at_once_or_erases_all) {
  const auto code_of = [&](const std::function<void(sql_connection&)>& work) {
    return store.implementation()->pool.run(work).code;
  };
  const auto find = [&] {
    return *store.implementation()->pool.query([](sql_connection& connection) {
      return connection.execute(
          "SELECT lease, value FROM troupe_values WHERE lease = 'a:1' AND key = 'timers'");
    });
  };
  const auto write = [&](const lease_term& term, const std::string& timers) {
    return code_of([&](auto& connection) {
      write_leased_values(connection, {{term, "state", {"s"}}, {term, "timers", {timers}}});
    });
  };
  const auto erase = [&](const lease_term& term) {
    return code_of([&](auto& connection) {
      replace_values(connection, {"state", "timers"}, {{term, "requests", {"r"}}});
    });
  };
  for (const char* name : {"a:1", "a:1", "a:2", "ab:1"}) ASSERT_TRUE(store.acquire(name, "x", 0s));
  EXPECT_EQ(write({"a:1", 2}, "t"), errc::none);
  EXPECT_EQ(write({"a:2", 1}, ""), errc::none);
  EXPECT_EQ(write({"ab:1", 1}, "t"), errc::none);
  EXPECT_EQ(write({"a:1", 1}, "late"), errc::fenced);
  EXPECT_EQ(erase({"a:1", 1}), errc::fenced);
  EXPECT_EQ(find(), (sql_rows{{"a:1", "t"}}));
  for (int round = 0; round < 2; ++round) EXPECT_EQ(erase({"a:1", 2}), errc::none);
  EXPECT_EQ(find(), sql_rows{});
  EXPECT_EQ(store.get("a:1", "state")->value, std::nullopt);
  EXPECT_EQ(store.get("a:2", "state")->value, "s");
}

TEST_P(any_store, the_database_itself_rejects_a_wrong_fencing_number) {
  EXPECT_FALSE(store.acquire("job", "a", 0s)->put("key", "value"));
  EXPECT_TRUE(sql("UPDATE troupe_values SET value = 'still fine'"));
  ASSERT_TRUE(store.acquire("job", "b", 0s));
  EXPECT_EQ(sql("UPDATE troupe_values SET value = 'late'").error().code, errc::fenced);
  EXPECT_EQ(sql("INSERT INTO troupe_values VALUES ('job', 'other', 'early', 3)").error().code,
            errc::fenced);
  EXPECT_EQ(sql("INSERT INTO troupe_values VALUES ('no lease', 'key', 'value', 1)").error().code,
            errc::fenced);
}

TEST_P(any_store, values_are_any_bytes_and_names_are_short_texts) {
  const auto held = *store.acquire("it's $1; --", "a", 1h);
  for (const auto& value : {std::string(), std::string("007"), std::string("\\x41\0\xff'", 7),
                            std::string(3'000'000, '\x80')}) {
    EXPECT_FALSE(held.put("größe", value));
    EXPECT_FALSE(store.set_setting("name", value, "user"));
    EXPECT_TRUE(store.get(held.name(), "größe")->value == value);
    EXPECT_TRUE(store.setting("name")->value == value);
  }
  EXPECT_EQ(held.put("\xff", "").code, errc::bad_input);
  EXPECT_EQ(held.put(std::string(1, '\0'), "").code, errc::bad_input);
  EXPECT_FALSE(held.put(std::string(2000 - held.name().size(), 'k'), ""));
  EXPECT_EQ(held.put(std::string(2001 - held.name().size(), 'k'), "").code, errc::too_large);
}

TEST_P(any_store, clients_that_start_together_and_take_the_lease_from_each_other_lose_nothing) {
  std::atomic<int> increments = 0;
  const auto compete = [&](int client) {
    const durable_store own(settings);
    for (int round = 0; round < 50; ++round) {
      const auto held = own.acquire("counter", std::to_string(client), 0s);
      ASSERT_TRUE(held) << held.error().text;
      if (!held->put("count", std::to_string(std::stoi(held->get("count")->value_or("0")) + 1)))
        ++increments;
      EXPECT_EQ(own.audit({"client", "increment"}).text, "");
    }
  };
  {
    std::vector<std::jthread> clients;
    for (int client = 0; client < 6; ++client) clients.emplace_back(compete, client);
  }
  EXPECT_EQ(store.get("counter", "count")->value, std::to_string(increments));
  EXPECT_EQ(store.verify_audit()->records, 300U);
}

TEST_P(any_store,
       tables_go_up_and_down_and_a_newer_version_is_used_only_if_it_keeps_older_programs) {
  EXPECT_EQ(*store.schema_version(), 0U);
  EXPECT_FALSE(store.acquire("job", "a", 0s)->put("key", "value"));
  EXPECT_FALSE(store.set_setting("name", "value", "user"));
  for (const auto version : {1U, 0U}) {
    ASSERT_TRUE(store.migrate(version));
    EXPECT_EQ(*store.schema_version(), version);
    EXPECT_EQ(*store.migrate(), latest_schema);
    EXPECT_EQ(store.setting("name")->value, std::nullopt);
    EXPECT_EQ(store.get("job", "key")->value.has_value(), version == 1);
  }
  EXPECT_EQ(store.migrate(latest_schema + 1).error().code, errc::bad_input);
  ASSERT_TRUE(sql("INSERT INTO troupe_migrations VALUES (3)"));
  const auto refusal = durable_store(settings).audit({"an older node", "is refused"});
  EXPECT_EQ(refusal.code, errc::bad_config);
  EXPECT_TRUE(refusal.text.starts_with("a newer release has written")) << refusal.text;
  ASSERT_TRUE(
      sql("CREATE TABLE troupe_module_migrations AS SELECT 'store' AS module, 3 AS version, "
          "1 AS keeps_older_programs"));
  EXPECT_FALSE(durable_store(settings).audit({"an older node", "works"}));
  EXPECT_EQ(store.migrate(0).error().code, errc::bad_input);
}

TEST(an_outbox, of_a_newer_release_is_left_as_it_is) {
  const test::temporary_folder folder;
  open_sqlite(folder / "outbox", 1min)->execute_script("PRAGMA user_version = 2");
  const durable_store store({.file = folder / "store", .outbox_file = folder / "outbox"});
  EXPECT_TRUE(store.recover().text.starts_with("a newer release has written the outbox"));
  EXPECT_EQ(open_sqlite(folder / "outbox", 1min)->execute("SELECT * FROM sqlite_master"),
            sql_rows{});
}

TEST_P(any_store, verification_finds_each_edit_deletion_and_reordering_of_each_record) {
  for (int count = 0; count < 3; ++count) EXPECT_FALSE(store.audit({"user", "action", "detail"}));
  ASSERT_TRUE(sql("CREATE TABLE original AS SELECT * FROM troupe_audit"));
  const auto expect_found = [&](std::initializer_list<std::string> statements) {
    for (const auto& statement : statements) ASSERT_TRUE(sql(statement)) << statement;
    EXPECT_NE(store.verify_audit()->problem, "") << *statements.begin();
    ASSERT_TRUE(sql("DELETE FROM troupe_audit") &&
                sql("INSERT INTO troupe_audit SELECT * FROM original"));
    EXPECT_EQ(store.verify_audit()->problem, "");
  };
  for (const auto* record : {"1", "2", "3"}) {
    expect_found({concat({"DELETE FROM troupe_audit WHERE sequence = ", record})});
    expect_found({concat({"DELETE FROM troupe_audit WHERE sequence >= ", record})});
    for (const auto* edit :
         {"sequence = -1", "sequence = 9", "time_ms = time_ms + 1", "id = 'x'", "user_name = 'x'",
          "action = 'x'", "detail = 'x'", "previous_hash = 'x'", "hash = 'x'",
          "user_name = 'usera', action = 'ction'"}) {
      expect_found({concat({"UPDATE troupe_audit SET ", edit, " WHERE sequence = ", record})});
    }
  }
  expect_found({"UPDATE troupe_audit SET sequence = -sequence WHERE sequence < 3",
                "UPDATE troupe_audit SET sequence = 3 + sequence WHERE sequence < 0"});
}

TEST_P(any_store, a_log_that_was_written_anew_is_found_with_a_known_hash) {
  EXPECT_FALSE(store.audit({"user", "theft"}));
  const auto known = store.verify_audit()->last_hash;
  EXPECT_FALSE(store.audit({"user", "later"}));
  EXPECT_EQ(store.verify_audit(known)->problem, "");
  ASSERT_TRUE(store.migrate(1) && store.migrate());
  EXPECT_FALSE(store.audit({"user", "later"}));
  EXPECT_EQ(store.verify_audit()->problem, "");
  EXPECT_NE(store.verify_audit(known)->problem, "");
}

TEST(store, a_lease_ends_exactly_at_its_time_by_the_clock_of_the_database) {
  std::int64_t now_ms = 0;
  const auto connection = open_sqlite(":memory:", 1s, [&] { return now_ms; });
  upgrade(*connection);
  EXPECT_EQ(acquire_lease(*connection, "job", "a", 5s), 1U);
  now_ms = 4999;
  EXPECT_THROW(static_cast<void>(acquire_lease(*connection, "job", "b", 5s)), sql_error);
  now_ms = 5000;
  EXPECT_EQ(acquire_lease(*connection, "job", "b", 5s), 2U);
}

TEST(store, a_call_that_finds_the_connection_to_sqlite_in_use_names_the_lock) {
  database pool(
      {.connect = [] { return open_sqlite(":memory:", 1s); }, .timeout = 1ms, .system = "sqlite"});
  error problem;
  ASSERT_FALSE(pool.run([&](sql_connection&) { problem = pool.run([](sql_connection&) {}); }));
  EXPECT_EQ(problem.code, errc::unavailable);
  EXPECT_PRED2(contains, problem.text, "the lock of the store's file");
}

TEST(store, a_full_snapshot_forgets_what_it_has_not_seen_for_the_longest_time) {
  snapshot last_seen(3000);
  for (const auto* name : {"a", "b", "a", "c"})
    last_seen.remember({{}, name}, std::string(1000, 'x'), {});
  EXPECT_EQ(last_seen.find({{}, "a"}, time_point(3s))->age, 3s);
  EXPECT_FALSE(last_seen.find({{}, "b"}, {}));
  last_seen.remember({{}, "a"}, std::string(3000, 'x'), {});
  EXPECT_FALSE(last_seen.find({{}, "a"}, {}));
  EXPECT_TRUE(last_seen.find({{}, "c"}, {}));
}

TEST(store, a_password_in_the_connection_string_is_rejected_and_not_repeated) {
  for (const auto* text :
       {"postgresql://user:secret@host/db", "host=a password=secret", "secret"}) {
    try {
      const durable_store rejected({.postgresql = text});
      ADD_FAILURE() << text;
    } catch (const std::runtime_error& failure) {
      EXPECT_FALSE(contains(failure.what(), "secret"));
    }
  }
}

}  // namespace troupe::store
