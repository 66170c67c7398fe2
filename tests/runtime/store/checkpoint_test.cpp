// The race of SQLite's checkpoints is too rare to provoke, so these tests check what rules it out: no connection can write
// while a checkpoint changes the file.

#include <troupe/sql.hpp>

#include <gtest/gtest.h>
#include <sqlite3.h>
#include <sys/types.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <format>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <system_error>

#include "runtime/store/sqlite.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::store {
namespace {

using namespace std::chrono_literals;

class a_checkpoint : public testing::Test {
 protected:
  void SetUp() override {
    writer_->execute_script("CREATE TABLE notes (text BLOB)");
    current() = this;
    ASSERT_EQ(replace_write(reinterpret_cast<sqlite3_syscall_ptr>(&observed_write)), SQLITE_OK);
  }
  void TearDown() override { replace_write(nullptr); }

  [[nodiscard]] bool log_has(const std::string& text) const {
    std::ifstream log(file_ + "-wal");
    return std::string(std::istreambuf_iterator<char>(log), {}).contains(text);
  }

  test::temporary_folder folder_;
  const std::string file_ = folder_ / "store.sqlite";
  const std::unique_ptr<sql_connection> writer_ = open_sqlite(file_, 60s);
  const std::unique_ptr<sql_connection> rival_ = open_sqlite(file_, 1ms);
  int copied_pages_ = 0;
  int races_ = 0;

 private:
  static a_checkpoint*& current() {
    // NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): a system call has no context
    static a_checkpoint* test = nullptr;
    return test;
  }
  static int replace_write(sqlite3_syscall_ptr function) {
    sqlite3_vfs* const system = sqlite3_vfs_find(nullptr);
    const char* const name =
        system->xGetSystemCall(system, "pwrite") != nullptr ? "pwrite" : "pwrite64";
    return system->xSetSystemCall(system, name, function);
  }
  static ssize_t observed_write(int descriptor, const void* bytes, std::size_t size, off_t offset) {
    std::error_code unknown;
    if (std::filesystem::equivalent(std::format("/proc/self/fd/{}", descriptor), current()->file_,
                                    unknown))
      current()->try_to_race();
    return ::pwrite(descriptor, bytes, size, offset);
  }
  void try_to_race() try {
    if (++copied_pages_ % 100 != 1) return;
    rival_->execute_script("BEGIN IMMEDIATE; ROLLBACK");
    ++races_;
  } catch (const sql_error& failure) {
    EXPECT_TRUE(std::string(failure.what()).ends_with("database is locked")) << failure.what();
  }
};

TEST_F(a_checkpoint, keeps_all_writers_out_and_the_log_small) {
  for (int megabyte = 0; megabyte < 20; ++megabyte)
    writer_->execute("INSERT INTO notes VALUES (zeroblob(1000000))");
  EXPECT_GT(copied_pages_, 3000);
  EXPECT_EQ(races_, 0);
  EXPECT_LT(std::filesystem::file_size(file_ + "-wal"), 6'000'000U);
}

TEST_F(a_checkpoint, that_empties_the_log_copies_nothing_beside_a_writer) {
  writer_->execute_script(
      "INSERT INTO notes VALUES ('Ann Lee'); DELETE FROM notes; PRAGMA user_version = 7");
  rival_->execute_script("BEGIN IMMEDIATE");
  EXPECT_FALSE(empty_log(*writer_, 1ms));
  EXPECT_EQ(copied_pages_, 0);
  EXPECT_TRUE(log_has("Ann Lee"));
  rival_->execute_script("COMMIT");
  EXPECT_TRUE(empty_log(*writer_, 1ms));
  EXPECT_EQ(races_, 0);
  EXPECT_FALSE(log_has("Ann Lee"));
  EXPECT_EQ(rival_->execute("PRAGMA user_version"), sql_rows{{"7"}});
}

TEST_F(a_checkpoint, does_not_call_the_log_empty_while_a_reader_keeps_it) {
  writer_->execute_script("INSERT INTO notes VALUES ('Ann Lee'); DELETE FROM notes");
  rival_->execute_script("BEGIN; SELECT * FROM notes");
  EXPECT_FALSE(empty_log(*writer_, 1ms));
  rival_->execute_script("COMMIT");
  EXPECT_TRUE(empty_log(*writer_, 1ms));
  EXPECT_FALSE(log_has("Ann Lee"));
}

}  // namespace
}  // namespace troupe::store
