// What the store owes to the other users of its server.

#include "runtime/store/postgresql.hpp"
#include "runtime/store/server_choice.hpp"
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
