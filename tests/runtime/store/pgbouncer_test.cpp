// The store behind a real PgBouncer, which gives all transactions of all clients the same session.

#include <sys/wait.h>

#include <csignal>

#include "runtime/store/postgresql.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::store {
namespace {

class behind_pgbouncer : public store_fixture {
 protected:
  behind_pgbouncer() : store_fixture(true) {}

  void SetUp() override {
    if (!std::filesystem::exists("/usr/sbin/pgbouncer"))
      GTEST_SKIP() << "pgbouncer is absent (Debian package pgbouncer)";
    ASSERT_TRUE(sql("ALTER ROLE troupe SET bytea_output = escape"));
    ASSERT_TRUE(sql("ALTER ROLE troupe SET default_transaction_isolation = serializable"));
    start_pooler();
  }
  void start_pooler() {
    const std::string own = sockets_ / "";
    const bool is_root = ::geteuid() == 0;
    ASSERT_TRUE(!is_root || ::chown(own.c_str(), 65534, 65534) == 0);
    std::ofstream(own + "users") << R"("troupe" "open sesame")" << '\n';
    std::ofstream(own + "settings")
        << "[databases]\npostgres = " << server->address()
        << "\n[pgbouncer]\npool_mode = transaction\ndefault_pool_size = 1\n"
        << "auth_type = scram-sha-256\nauth_file = users\nlogfile = log\n"
        << "unix_socket_dir = " << own << '\n';
    const std::string line = concat(
        {"cd ", own, " && exec /usr/sbin/pgbouncer -q ", is_root ? "-u nobody " : "", "settings"});
    if ((process_ = ::fork()) == 0) ::_exit(::execl("/bin/sh", "sh", "-c", line.c_str(), nullptr));
    const std::string wait = concat(
        {"timeout 60 sh -c 'until pg_isready -q -p 6432 -d postgres -h ", own, "; do :; done'"});
    ASSERT_EQ(std::system(wait.c_str()), 0);
    settings.postgresql = "user=troupe dbname=postgres port=6432 host=" + own;
    store = durable_store(settings);
  }
  void TearDown() override {
    if (process_ > 0 && ::kill(process_, SIGKILL) == 0) ::waitpid(process_, nullptr, 0);
  }

  std::unique_ptr<sql_connection> connect(duration timeout) {
    store_section own = settings;
    own.timeout = timeout;
    auto connection = open_postgresql(own);
    EXPECT_TRUE(connection->begin_use(std::chrono::steady_clock::now() + 1min));
    return connection;
  }

  test::temporary_folder sockets_;
  pid_t process_ = 0;
};

TEST_F(behind_pgbouncer, each_client_has_its_own_settings_and_leaves_none_in_the_session) {
  const std::string shown =
      "SELECT current_setting('statement_timeout'), current_setting('transaction_isolation'), "
      "current_setting('idle_in_transaction_session_timeout'), current_setting('bytea_output')";
  const auto first = connect(17s);
  const auto second = connect(23s);
  EXPECT_EQ(first->execute(shown), (sql_rows{{"17s", "read committed", "17s", "hex"}}));
  second->exclusive_transaction([&] {
    EXPECT_EQ(second->execute(shown), (sql_rows{{"23s", "read committed", "23s", "hex"}}));
  });
  const std::string check = concat({"PGPASSWORD='open sesame' psql -XAt '", settings.postgresql,
                                    "' -c \"", shown, "\" | grep -qx '0|serializable|0|escape'"});
  EXPECT_EQ(std::system(check.c_str()), 0);
}

TEST_F(behind_pgbouncer, a_bound_connection_writes_nothing_after_its_server_has_restarted) {
  ASSERT_TRUE(sql("CREATE TABLE notes (text TEXT)"));
  auto bound = connect(1min);
  bind_to_run(*bound);
  bound->execute("INSERT INTO notes VALUES ('before')");
  auto second = connect(1min);
  bind_to_run(*second);
  server->crash();
  server->start();
  EXPECT_NE(run_of(*connect(1min)).generation, run_of(*bound).generation);
  EXPECT_THROW(bound->execute("INSERT INTO notes VALUES ('after')"), sql_error);
  bound.reset();  // as a pool does: it holds the only connection to the server
  EXPECT_THROW(second->execute_script("INSERT INTO notes VALUES ('after') -- a remark"), sql_error);
  second.reset();
  EXPECT_EQ(connect(1min)->execute("SELECT text FROM notes"), sql_rows{{"before"}});
}

TEST_F(behind_pgbouncer, a_promoted_server_is_taken_although_the_pooler_greets_as_a_standby) {
  ASSERT_TRUE(sql("ALTER ROLE troupe RESET default_transaction_isolation"));  // for the standby
  TearDown();
  server->restart_as_standby();
  start_pooler();
  EXPECT_THROW(connect(1min), sql_error);
  EXPECT_EQ(open_postgresql_to_read(settings)->execute("SELECT pg_is_in_recovery()"),
            sql_rows{{"t"}});
  server->promote();
  EXPECT_FALSE(store.set_setting("name", "value", "user"));
}

TEST_F(behind_pgbouncer,
       a_server_that_is_down_or_demoted_is_passed_over_although_its_pooler_greets) {
  ASSERT_FALSE(store.set_setting("name", "value", "user"));
  server->crash();
  server->keep_copy();
  static_cast<void>(server->promote_copy_beside());
  const std::string other = server->address().substr(server->address().find("host=") + 5);
  const std::string both = concat({settings.postgresql, ",", other, " port=6432,5433"});
  settings.postgresql = both;
  EXPECT_EQ(connect(2s)->execute("SHOW port"), sql_rows{{"5433"}});
  server->start();
  server->restart_as_standby();
  settings.postgresql = both + " application_name=without_memory";
  EXPECT_EQ(connect(1min)->execute("SHOW port"), sql_rows{{"5433"}});
}

TEST_F(behind_pgbouncer, leases_and_values_work_also_after_a_fenced_write) {
  const std::string bytes("\0\xff\\", 3);
  const auto former = *store.acquire("job", "a", 1h);
  EXPECT_FALSE(former.put("key", bytes));
  ASSERT_TRUE(sql("UPDATE troupe_leases SET fencing = fencing + 1"));
  EXPECT_EQ(former.put("key", "late").code, errc::fenced);
  EXPECT_EQ(store.get("job", "key")->value, bytes);
  EXPECT_FALSE(store.get("job", "key")->stale);
  EXPECT_FALSE(store.set_setting("name", "value", "user"));
  EXPECT_EQ(store.verify_audit()->records, 1U);
}

}  // namespace
}  // namespace troupe::store
