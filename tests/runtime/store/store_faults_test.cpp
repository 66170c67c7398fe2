#include <sched.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/time.h>
#include <sys/wait.h>

#include <csignal>

#include "runtime/store/leases.hpp"
#include "runtime/store/postgresql.hpp"
#include "runtime/telemetry/memory_log.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::store {
namespace {

struct write_log {
  std::atomic<std::size_t> begun = 0;
  std::array<std::atomic<bool>, 100'000> is_acknowledged = {};
};

// The size varies, so that values span pages.
std::string value_of(std::size_t number) {
  return std::string(1 + number % 7 * 997, static_cast<char>('a' + number % 26));
}

[[noreturn]] void write_until_killed(const store_section& settings, write_log& log,
                                     int lifetime_us) {
  const durable_store own(settings);
  if (!own.setting("it connects first")) std::_Exit(1);
  std::signal(SIGALRM, [](int) { std::raise(SIGKILL); });
  const itimerval timer{{}, {0, lifetime_us}};
  ::setitimer(ITIMER_REAL, &timer, nullptr);
  for (;;) {
    const auto number = log.begun++;
    log.is_acknowledged.at(number) =
        !own.set_setting(std::to_string(number), value_of(number), "writer");
  }
}

class postgresql_store : public store_fixture {
 protected:
  postgresql_store() : store_fixture(true) {}
};

class sqlite_store : public store_fixture {
 protected:
  sqlite_store() : store_fixture(false) {}
};

}  // namespace

// So it is for the second of two nodes that migrate at once.
TEST_F(postgresql_store, a_transaction_sees_the_table_that_another_has_made_since_it_last_asked) {
  const auto waiting = open_postgresql(settings);
  waiting->execute_script("BEGIN");
  ASSERT_FALSE(has_table(*waiting, "items"));
  ASSERT_TRUE(sql("CREATE TABLE items (name TEXT)"));
  EXPECT_TRUE(has_table(*waiting, "items"));
  EXPECT_FALSE(has_table(*waiting, "tables")) << "it is in a schema outside of the search path";
}

// Each write changes three tables. The file is read only at the end, so each writer has to recover it.
TEST_P(any_store, of_many_writes_with_kills_at_random_points_none_is_lost_or_half_there) {
  auto& log = *new (::mmap(nullptr, sizeof(write_log), PROT_READ | PROT_WRITE,
                           MAP_SHARED | MAP_ANONYMOUS, -1, 0)) write_log;
  rng random(1);
  const unsigned writes = secure_getenv("TROUPE_ALL_WRITES") != nullptr ? 10'000 : 1'000;
  int kills = 0;
  for (; log.begun < writes; ++kills) {
    const int lifetime_us = random.between(1, 100'000);
    const auto writer = ::fork();
    if (writer == 0) write_until_killed(settings, log, lifetime_us);
    int status = 0;
    ::waitpid(writer, &status, 0);
    ASSERT_TRUE(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    if (server && kills % 40 == 2) {
      server->crash();
      server->start();
    }
  }
  ASSERT_FALSE(store.audit({"reader", "waits for the last commit"}));
  std::uint64_t present = 0;
  for (std::size_t number = 0; number < log.begun; ++number) {
    const auto value = store.setting(std::to_string(number))->value;
    ASSERT_TRUE(value ? value == value_of(number) : !log.is_acknowledged[number]) << number;
    present += value ? 1U : 0U;
  }
  const auto acknowledged =
      std::ranges::count(log.is_acknowledged, true, [](const auto& flag) { return flag.load(); });
  EXPECT_GE(acknowledged + kills, writes);
  EXPECT_EQ(store.verify_audit()->problem, "");
  EXPECT_EQ(store.verify_audit()->records, present + 1);
  EXPECT_TRUE(
      sql("SELECT name FROM troupe_settings EXCEPT SELECT detail FROM troupe_audit")->empty());
  std::cout << log.begun << " writes, " << kills << " kills, " << acknowledged << " acknowledged, "
            << present << " present\n";
}

TEST_P(any_store, queued_writes_survive_a_restart_keep_their_order_and_are_applied_once) {
  store.implementation()->check_writing = [] { return error{errc::unavailable, "partitioned"}; };
  EXPECT_EQ(store.set_setting("name", "rejected", "user").text, "partitioned");
  for (const auto* value : {"first", "second"})
    EXPECT_FALSE(store.set_setting("name", value, "user", when_down::queue));
  EXPECT_EQ(store.status().queued_writes, 2U);
  store = durable_store(settings);
  std::filesystem::copy(folder / "outbox", folder / "copy");
  EXPECT_FALSE(store.recover());
  EXPECT_EQ(store.setting("name")->value, "second");
  EXPECT_EQ(store.status().queued_writes, 0U);
  // This is how the outbox looks after a crash between applying and removing.
  settings.outbox_file = folder / "copy";
  EXPECT_FALSE(durable_store(settings).set_setting("name", "third", "user"));
  EXPECT_EQ(store.setting("name")->value, "third");
  EXPECT_EQ(store.verify_audit()->records, 3U);
}

TEST_F(postgresql_store,
       a_server_that_dies_in_a_transaction_leaves_nothing_of_it_and_reads_are_labelled_stale) {
  const auto log = std::make_shared<telemetry::memory_log>();
  store = durable_store(settings, logger(log));
  const auto held = *store.acquire("job", "a", 1h);
  EXPECT_FALSE(held.put("key", "before"));
  const auto problem = store.implementation()->pool.run([&](sql_connection& connection) {
    connection.exclusive_transaction([&] {
      write_value(connection, {"job", held.fencing()}, "key", "half");
      server->crash();
    });
  });
  EXPECT_EQ(problem.code, errc::unavailable);
  EXPECT_TRUE(store.get("job", "key")->stale);
  EXPECT_EQ(store.get("job", "key")->value, "before");
  EXPECT_EQ(store.get("job", "never seen").error().code, errc::unavailable);
  EXPECT_EQ(held.get("key").error().code, errc::unavailable);
  EXPECT_EQ(held.put("key", "rejected").code, errc::unavailable);
  EXPECT_FALSE(store.audit({"user", "queued"}, when_down::queue));
  EXPECT_EQ(store.status().stale_reads, 2U);
  server->start();
  EXPECT_FALSE(store.recover());
  EXPECT_EQ(*held.get("key"), "before");
  EXPECT_EQ(store.audit_records(0)->at(0).entry.action, "queued");
  ASSERT_EQ(log->lines().size(), 2U);
  EXPECT_TRUE(contains(log->lines()[0], "store_down") && contains(log->lines()[1], "store_back"));
}

TEST_F(postgresql_store, a_restart_between_two_calls_fails_neither) {
  EXPECT_FALSE(store.audit({"user", "before"}));
  server->crash();
  server->start();
  EXPECT_FALSE(store.audit({"user", "after"}));
}

TEST_F(postgresql_store, a_call_to_a_server_that_hangs_ends) {
  int backend = 0;
  const auto problem = store.implementation()->pool.run([&](sql_connection& connection) {
    backend = std::stoi(connection.execute("SELECT pg_backend_pid()").at(0).at(0));
    ::kill(backend, SIGSTOP);
    ASSERT_TRUE(connection.begin_use(std::chrono::steady_clock::now() + 50ms));
    connection.execute("SELECT 1");
  });
  ASSERT_GT(backend, 0);
  ::kill(backend, SIGCONT);
  EXPECT_TRUE(contains(problem.text, "did not respond"));
  EXPECT_TRUE(store.setting("name"));
}

TEST_F(postgresql_store, a_wrong_password_is_reported_without_the_password) {
  std::ofstream(settings.password_file) << "mistaken";
  const auto text = store.setting("name").error().text;
  EXPECT_TRUE(contains(text, "authentication failed") && !contains(text, "mistaken")) << text;
}

TEST_F(sqlite_store, a_full_disk_rejects_writes_and_loses_none) {
  const auto disk = folder / "disk";
  std::filesystem::create_directory(disk);
  if (::unshare(CLONE_NEWNS) != 0 ||
      ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0 ||
      ::mount("tmpfs", disk.c_str(), "tmpfs", 0, "size=512k") != 0) {
    GTEST_SKIP() << "only root can make the small disk";
  }
  std::size_t written = 0;
  while (written < 1000 && !store.set_setting(std::to_string(written), value_of(written), "user"))
    ++written;
  EXPECT_GT(written, 0U);
  EXPECT_TRUE(contains(store.status().problem, "disk is full")) << store.status().problem;
  EXPECT_EQ(store.status().failures, 1U);
  EXPECT_EQ(store.setting("0")->value, value_of(0));
  EXPECT_EQ(::mount("tmpfs", disk.c_str(), "tmpfs", MS_REMOUNT, "size=8m"), 0);
  EXPECT_FALSE(store.audit({"user", "made room"}));
  EXPECT_EQ(store.verify_audit()->records, written + 1);
  EXPECT_EQ(store.setting(std::to_string(written))->value, std::nullopt);
  ::umount2(disk.c_str(), MNT_DETACH);
}

}  // namespace troupe::store
