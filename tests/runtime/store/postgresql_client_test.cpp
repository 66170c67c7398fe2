// What the store owes to the other users of its server.

#include <future>

#include "runtime/store/postgresql.hpp"
#include "runtime/store/server_choice.hpp"
#include "runtime/store/server_list.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::store {
namespace {

class a_client_of_postgresql : public store_fixture {
 protected:
  a_client_of_postgresql() : store_fixture(true) {}

  [[nodiscard]] std::string value_of(const std::string& statement) const {
    return sql(statement)->at(0).at(0);
  }
  /// It waits in the server, for a minute at most.
  void wait_until(const std::string& condition) const {
    ASSERT_TRUE(
        sql(concat({"DO $$ BEGIN WHILE NOT (", condition,
                    ") LOOP PERFORM pg_sleep(0.02), pg_stat_clear_snapshot(); END LOOP; END $$"})));
  }
};

TEST_F(a_client_of_postgresql,
       gives_the_tables_of_an_older_release_primary_keys_for_a_publication) {
  ASSERT_TRUE(sql("ALTER TABLE troupe_identity DROP CONSTRAINT troupe_identity_pkey"));
  ASSERT_TRUE(sql("ALTER TABLE troupe_audit_head DROP CONSTRAINT troupe_audit_head_pkey"));
  ASSERT_TRUE(sql("CREATE PUBLICATION changes FOR ALL TABLES"));
  EXPECT_TRUE(store.audit({"ann", "test", ""}));
  EXPECT_FALSE(durable_store(settings).audit({"ann", "test", ""}));
  EXPECT_EQ(value_of("SELECT count(*) FROM pg_tables WHERE schemaname = 'public' AND tablename || "
                     "'_pkey' NOT IN (SELECT conname FROM pg_constraint)"),
            "0");
}

TEST_F(a_client_of_postgresql, leaves_no_session_behind_while_the_synchronous_standby_is_away) {
  ASSERT_FALSE(store.set_setting("a", "1", "ann"));
  ASSERT_TRUE(sql("ALTER SYSTEM SET synchronous_standby_names = 'away'"));
  server->crash();
  server->start();
  const durable_store hasty = store.with_timeout(1s);
  for (const char* name : {"a", "b"}) EXPECT_FALSE(hasty.acquire(name, "ann", 1s));
  wait_until("SELECT count(*) = 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
}

TEST_F(a_client_of_postgresql, sees_a_new_generation_after_a_recovery_without_a_new_postmaster) {
  const std::uint64_t first = run_of(*open_postgresql(settings)).generation;
  EXPECT_EQ(run_of(*open_postgresql(settings)).generation, first);
  EXPECT_FALSE(sql(
      concat({"COPY (SELECT) TO PROGRAM 'kill -9 ", value_of("SELECT pg_backend_pid()"), "'"})));
  const std::string wait = concat({"timeout 60 sh -c 'until grep -c \"ready to accept\" ",
                                   server->log_file(), " | grep -qx 2; do :; done'"});
  ASSERT_EQ(std::system(wait.c_str()), 0);
  EXPECT_NE(run_of(*open_postgresql(settings)).generation, first);
}

TEST_F(a_client_of_postgresql, passes_over_a_former_primary_that_accepts_writes_again) {
  server->crash();
  server->keep_copy();
  settings.postgresql = server->promote_copy_beside();
  server->start();
  for (int connection = 0; connection < 2; ++connection)
    EXPECT_EQ(open_postgresql(settings)->execute("SHOW port"), sql_rows{{"5433"}});
  server->crash_copy();
  EXPECT_THROW(std::ignore = open_postgresql(settings), sql_error);
}

TEST(a_choice_of_servers, takes_a_former_primary_only_after_30_seconds_without_the_newer_one) {
  server_choice choice;
  const time_point start;
  const server_history former{"system", "00000009"};
  EXPECT_TRUE(choice.take(2, {"system", "0000000A"}, start));
  EXPECT_FALSE(choice.take(1, former, start));
  EXPECT_FALSE(choice.take(1, former, start + 1h));  // The newer one has served meanwhile.
  EXPECT_FALSE(choice.take(1, former, start + 1h + 29'999ms));
  EXPECT_TRUE(choice.has_taken(2));
  EXPECT_TRUE(choice.take(1, former, start + 1h + 30s));
  EXPECT_TRUE(choice.take(3, {"another system", "00000001"}, start + 2h));
}

TEST_F(a_client_of_postgresql, makes_the_tables_of_a_module_again_that_a_failover_has_lost) {
  server->crash();
  server->keep_copy();
  server->start();
  store.implementation()->modules = {
      {.name = "notes", .migrations = {{.sql = "CREATE TABLE notes (text TEXT)"}}}};
  const auto write = [this] {
    return store.transaction(
        [](sql_connection& link) { link.execute("INSERT INTO notes VALUES ('a')"); });
  };
  EXPECT_FALSE(write());
  server->crash();
  server->promote_copy();
  EXPECT_FALSE(write());
}

TEST_F(a_client_of_postgresql, works_without_the_functions_about_recovery) {
  ASSERT_TRUE(sql("CREATE ROLE plain LOGIN PASSWORD 'open sesame'"));
  ASSERT_TRUE(sql("REVOKE ALL ON FUNCTION pg_last_wal_replay_lsn FROM PUBLIC"));
  settings.postgresql += " user=plain";
  EXPECT_NE(run_of(*open_postgresql(settings)).generation, 0U);
}

TEST_F(a_client_of_postgresql, takes_one_of_several_servers_whose_history_it_cannot_read) {
  open_postgresql(settings)->execute_script(R"(
      SET allow_system_table_mods = on; ALTER FUNCTION pg_current_wal_lsn RENAME TO hidden;
      CREATE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql
        AS $$ BEGIN RAISE 'as in Aurora' USING ERRCODE = '55000'; END $$)");
  settings.postgresql += "," + folder / "missing";
  EXPECT_FALSE(durable_store(settings).set_setting("a", "1", "ann"));
}

TEST_F(a_client_of_postgresql, confirms_no_commit_whose_wait_for_the_standby_was_cancelled) {
  ASSERT_TRUE(sql("ALTER ROLE troupe SET client_min_messages = error"));
  ASSERT_TRUE(sql("ALTER SYSTEM SET synchronous_standby_names = 'away'"));
  server->crash();
  server->start();
  auto written = std::async(std::launch::async,
                            [this] { return durable_store(settings).acquire("a", "ann", 1s); });
  wait_until(
      "SELECT count(pg_cancel_backend(pid)) = 1 FROM pg_stat_activity WHERE wait_event = "
      "'SyncRep'");
  const result<lease> outcome = written.get();
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, errc::unavailable);
  EXPECT_PRED2(contains, outcome.error().text, "a failover may undo");
  EXPECT_TRUE(sql("COMMIT")) << "another warning is no error";
}

TEST_F(a_client_of_postgresql, names_the_remedy_for_an_unpublished_generated_column) {
  const std::string as_in_version_18 =
      R"(DO $$ BEGIN RAISE 'cannot update table "troupe_values"' USING ERRCODE = '42P10',
      DETAIL = 'Replica identity must not contain unpublished generated columns.'; END $$)";
  EXPECT_PRED2(contains, sql(as_in_version_18).error().text, "publish_generated_columns = stored");
  EXPECT_FALSE(
      contains(sql("INSERT INTO troupe_settings VALUES ('a', '') ON CONFLICT (value) DO NOTHING")
                   .error()
                   .text,
               "publish"));
}

TEST(a_list_of_servers, demands_tls_wherever_a_password_would_leave_the_machine) {
  const auto modes = [](const std::string& text, bool has_password) {
    return join(servers_in(text, has_password), ",",
                [](const server_address& server) { return server.sslmode; });
  };
  EXPECT_EQ(modes("host=db.invalid,127.0.0.1,/run/postgresql,localhost,::1", true), "require,,,,");
  EXPECT_EQ(modes("postgresql://db.invalid/troupe?sslmode=allow", true), "require");
  EXPECT_EQ(modes("host=db.invalid sslmode=verify-full", true), "");
  EXPECT_EQ(modes("host=db.invalid hostaddr=127.0.0.1 sslmode=disable", true), "");
  EXPECT_EQ(modes("host=db.invalid sslmode=disable", false), "");
  EXPECT_THROW(modes("host=db.invalid sslmode=disable", true), sql_error);

  const test::temporary_folder folder;
  std::ofstream(folder / "passwords") << "second.invalid:*:*:*:sesame\n";
  std::filesystem::permissions(folder / "passwords", std::filesystem::perms::owner_read);
  EXPECT_EQ(
      modes("host=second.invalid,first.invalid user=ann passfile=" + folder / "passwords", false),
      "require,");
}

TEST_F(a_client_of_postgresql, names_a_missing_password_file_only_in_its_status) {
  settings.password_file = folder / "secret-place";
  const durable_store other(settings);
  other.implementation()->pool.hide_address(settings.file);
  EXPECT_EQ(other.query("SELECT 1", {}).error().text,
            "PostgreSQL: the password cannot be read: see the log of the node");
  EXPECT_TRUE(contains(other.status().problem, "secret-place"));
}

}  // namespace
}  // namespace troupe::store
