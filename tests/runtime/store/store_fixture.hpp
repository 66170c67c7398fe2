#pragma once

#include <troupe/store.hpp>
#include <troupe/support/text.hpp>

#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>

#include "runtime/store/shared_state.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::store {

using namespace std::chrono_literals;

/// A server of the Debian package, which listens only on a socket in its own folder.
class real_postgresql {
 public:
  real_postgresql() {
    if (std::getenv("TROUPE_TEST_WITHOUT_SERVERS") != nullptr)
      throw std::logic_error("the first tier has no servers: put postgresql into the test's name");
    std::ofstream(password_file()) << "open sesame\n";
    if (::geteuid() == 0 && ::chown((folder_ / "").c_str(), 65534, 65534) != 0)
      throw std::runtime_error("chown has failed");
    run("initdb --no-sync --no-locale -E UTF8 --auth=scram-sha-256 --pwfile=password -U troupe "
        "data");
    start();
  }
  ~real_postgresql() {
    if (is_running_) crash();
    if (has_second_) crash_copy();
  }
  real_postgresql(const real_postgresql&) = delete;
  real_postgresql& operator=(const real_postgresql&) = delete;

  [[nodiscard]] std::string address() const {
    return concat({"user=troupe dbname=postgres host=", folder_ / ""});
  }
  [[nodiscard]] std::string password_file() const { return folder_ / "password"; }
  [[nodiscard]] std::string log_file() const { return folder_ / "log"; }

  void start() {
    run("pg_ctl -D data -l log -o \"-h '' -k $PWD\" start");
    is_running_ = true;
  }
  /// Its processes end without a checkpoint, so the next start recovers from the log.
  void crash() {
    run("pg_ctl -D data -m immediate stop");
    is_running_ = false;
  }
  /// These two are for a server that does not run.
  void keep_copy() const { shell("cp -a data copy"); }
  void promote_copy() {
    shell("rm -r data && mv copy data && touch data/standby.signal");
    start();
    run("pg_ctl -D data promote");
  }
  void restart_as_standby() {
    crash();
    shell("touch data/standby.signal");
    start();
  }
  void promote() const { run("pg_ctl -D data promote"); }
  void crash_copy() {
    run("pg_ctl -D copy -m immediate stop");
    has_second_ = false;
  }
  /// The copy becomes a second primary. Returns an address with both servers, the first one first.
  std::string promote_copy_beside() {
    shell("touch copy/standby.signal");
    run("pg_ctl -D copy -l log -o \"-h '' -k $PWD -p 5433\" start");
    has_second_ = true;
    run("pg_ctl -D copy promote");
    return concat({address(), ",", folder_ / "missing", ",", folder_ / "", " port=,5434,5433"});
  }

 private:
  void shell(std::string_view command) const {
    const auto line = concat({"cd ", folder_ / "", " && ", command});
    EXPECT_EQ(std::system(line.c_str()), 0) << line;
  }

  // PostgreSQL does not run as root.
  void run(std::string_view command) const {
    shell(concat({::geteuid() == 0 ? "setpriv --reuid=65534 --regid=65534 --clear-groups " : "",
                  "$(ls -d /usr/lib/postgresql/*/bin | tail -n 1)/", command, " >/dev/null"}));
  }

  test::temporary_folder folder_;
  bool is_running_ = false;
  bool has_second_ = false;
};

class store_fixture : public testing::Test {
 protected:
  explicit store_fixture(bool uses_postgresql)
      : server(uses_postgresql ? std::make_unique<real_postgresql>() : nullptr) {}

  /// Goes past the store, as an administrator could.
  result<sql_rows> sql(const std::string& statement) const {
    return store.implementation()->pool.query(
        [&](sql_connection& connection) { return connection.execute(statement); });
  }

  test::temporary_folder folder;
  std::unique_ptr<real_postgresql> server;
  store_section settings{.postgresql = server ? server->address() : "",
                         .password_file = server ? server->password_file() : "",
                         .file = folder / "disk/store.sqlite",
                         .outbox_file = folder / "outbox",
                         .timeout = 60s};
  durable_store store{settings};
};

/// Each test runs on both engines.
class any_store : public store_fixture, public testing::WithParamInterface<std::string> {
 protected:
  any_store() : store_fixture(GetParam() == "postgresql") {}
};

}  // namespace troupe::store
