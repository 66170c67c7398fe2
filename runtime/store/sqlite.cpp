#include "runtime/store/sqlite.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <SQLiteCpp/Backup.h>
#include <SQLiteCpp/SQLiteCpp.h>
#include <sqlite3.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <tuple>

namespace troupe::store {
namespace {

[[noreturn]] void throw_for(const SQLite::Exception& failure, const std::string& file) {
  constexpr std::array rejections{SQLITE_ERROR, SQLITE_CONSTRAINT, SQLITE_MISMATCH, SQLITE_TOOBIG};
  if (failure.what() == fenced_message) throw sql_error(errc::fenced, failure.what());
  throw sql_error(errc::unavailable, concat({"SQLite, ", file, ": ", failure.what()}),
                  std::ranges::count(rejections, failure.getErrorCode()) > 0);
}

int whole_milliseconds(duration time) {
  return std::max(1, static_cast<int>(in_milliseconds(time)));
}

// For backups. SQLite's own conversions between a text and a real number may lose its last bit.
void text_of_real(sqlite3_context* call, int /*count*/, sqlite3_value** values) {
  const std::string text = exact_number(sqlite3_value_double(*values));
  sqlite3_result_text(call, sqlite3_mprintf("%s", text.c_str()), -1, sqlite3_free);
}

void real_of_text(sqlite3_context* call, int /*count*/, sqlite3_value** values) {
  const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(*values));
  const auto number = parse_number<double>(text == nullptr ? "" : text);
  if (!number) return sqlite3_result_error(call, "that is no real number", -1);
  sqlite3_result_double(call, *number);
}

class sqlite_connection final : public sql_connection {
 public:
  sqlite_connection(const std::string& file, duration timeout,
                    std::function<std::int64_t()> clock_ms)
      : clock_ms_(std::move(clock_ms)),
        // One thread has a connection at a time.
        database_(file, SQLite::OPEN_READWRITE | SQLite::OPEN_CREATE | SQLite::OPEN_NOMUTEX,
                  whole_milliseconds(timeout)) {
    // SQLite does not wait for a process that switches a new file to WAL at the same moment. The empty
    // transaction does.
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    while (database_.tryExec("PRAGMA journal_mode = WAL") == SQLITE_BUSY &&
           std::chrono::steady_clock::now() < deadline) {
      database_.exec("BEGIN IMMEDIATE; COMMIT");
    }
    database_.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
    // The second overwrites what is deleted, which would otherwise stay readable in the file.
    database_.exec("PRAGMA foreign_keys = ON; PRAGMA secure_delete = ON");
    // This replaces SQLite's own checkpoints, at the same size of the log.
    sqlite3_wal_hook(
        database_.getHandle(),
        [](void* self, sqlite3*, const char*, int pages) {
          constexpr int max_pages = 1000;
          // The commit has succeeded. After a checkpoint that fails or must wait, the next commit tries again.
          if (pages >= max_pages)
            std::ignore = static_cast<sqlite_connection*>(self)->checkpoint(0);
          return SQLITE_OK;
        },
        this);
    database_.createFunction("troupe_text_of_real", 1, true, nullptr, text_of_real);
    database_.createFunction("troupe_real_of_text", 1, true, nullptr, real_of_text);
    database_.createFunction(
        "troupe_now", 0, false, this, [](sqlite3_context* call, int, sqlite3_value**) {
          sqlite3_result_int64(
              call, static_cast<sqlite_connection*>(sqlite3_user_data(call))->clock_ms_());
        });
  }

  [[nodiscard]] dialect language() const noexcept override { return dialect::sqlite; }

  [[nodiscard]] bool begin_use(time_point deadline) override {
    database_.setBusyTimeout(whole_milliseconds(deadline - std::chrono::steady_clock::now()));
    return true;
  }

  void begin_snapshot() override { execute_script("BEGIN"); }

  void for_each_row(const std::string& text, std::span<const sql_value> values,
                    const row_visitor& visit) override try {
    auto& statement = compiled(text);
    statement.tryReset();  // It would only repeat the error of the last execution.
    if (statement.getBindParameterCount() != std::ssize(values))
      throw SQLite::Exception("the statement has another number of parameters", SQLITE_ERROR);
    int number = 0;
    for (const auto& value : values) {
      if (const auto* binary = std::get_if<blob>(&value)) {
        statement.bindNoCopy(++number, binary->bytes.data(),
                             static_cast<int>(binary->bytes.size()));
      } else if (const auto* integer = std::get_if<std::int64_t>(&value)) {
        statement.bind(++number, *integer);
      } else {
        statement.bindNoCopy(++number, std::get<std::string>(value));
      }
    }
    std::vector<std::string> row;
    while (statement.executeStep()) {
      row.clear();
      row.reserve(static_cast<std::size_t>(statement.getColumnCount()));
      for (int column = 0; column < statement.getColumnCount(); ++column)
        row.push_back(statement.getColumn(column).getString());
      visit(row);
    }
  } catch (const SQLite::Exception& failure) {
    throw_for(failure, database_.getFilename());
  }

  void execute_script(const std::string& statements) override try {
    database_.exec(statements);
  } catch (const SQLite::Exception& failure) {
    throw_for(failure, database_.getFilename());
  }

  void enforce_foreign_keys() {
    if (sqlite3_db_config(database_.getHandle(), SQLITE_DBCONFIG_ENABLE_FKEY, 1, nullptr) !=
        SQLITE_OK)
      throw sql_error(errc::unavailable, "SQLite cannot enforce foreign keys");
  }

  // SQLite's own way to empty the log goes on without the lock of the writers if it has waited for that in vain.
  // Instead, a commit after a complete checkpoint begins the log anew, and cuts it behind its one page.
  [[nodiscard]] bool empty_log(duration time) {
    if (!checkpoint(whole_milliseconds(time))) return false;
    exclusive_transaction([&] {
      const std::string version = execute("PRAGMA user_version").at(0).at(0);
      execute_script("PRAGMA journal_size_limit = 0; PRAGMA user_version = " + version);
    });
    std::error_code unreadable;
    const std::uintmax_t size = std::filesystem::file_size(
        sqlite3_filename_wal(sqlite3_db_filename(database_.getHandle(), "main")), unreadable);
    execute_script("PRAGMA journal_size_limit = -1");
    constexpr std::uintmax_t header_bytes = 32 + 24;  // of the log and of a page in it
    return size <= header_bytes + std::stoull(execute("PRAGMA page_size").at(0).at(0));
  }

 private:
  // Up to SQLite 3.51.2, a checkpoint can lose the commits of a connection that writes at the same moment (wal.html, "The
  // WAL-Reset Bug"). So a second connection holds the file's write lock meanwhile, which each writer of any process takes.
  // Returns whether the file has the whole log now.
  [[nodiscard]] bool checkpoint(int wait_ms) noexcept {
    if (!lock_holder_) {
      sqlite3* opened = nullptr;
      const int outcome = sqlite3_open_v2(database_.getFilename().c_str(), &opened,
                                          SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nullptr);
      lock_holder_.reset(opened);
      if (outcome != SQLITE_OK) return lock_holder_.reset(), false;
    }
    sqlite3_busy_timeout(lock_holder_.get(), wait_ms);
    if (sqlite3_exec(lock_holder_.get(), "BEGIN IMMEDIATE", nullptr, nullptr, nullptr) != SQLITE_OK)
      return false;
    int logged_pages = 0;
    int copied_pages = 0;
    const int outcome = sqlite3_wal_checkpoint_v2(
        database_.getHandle(), "main", SQLITE_CHECKPOINT_PASSIVE, &logged_pages, &copied_pages);
    if (sqlite3_exec(lock_holder_.get(), "ROLLBACK", nullptr, nullptr, nullptr) != SQLITE_OK)
      lock_holder_.reset();
    return outcome == SQLITE_OK && copied_pages == logged_pages;
  }

  SQLite::Statement& compiled(const std::string& text) {
    if (const auto found = statements_.find(text); found != statements_.end()) return found->second;
    auto numbered = text;
    char quote = 0;  // that is open
    const auto last = numbered.find_last_not_of("; \t\r\n");
    for (std::size_t offset = 0; offset < numbered.size(); ++offset) {
      char& letter = numbered[offset];
      const bool is_quoted = quote != 0;
      if (letter == quote) quote = 0;
      if (!is_quoted && (letter == '\'' || letter == '"')) quote = letter;
      if (letter == '$' && !is_quoted) letter = '?';
      if (letter == ';' && !is_quoted && offset < last)  // SQLite would ignore the rest.
        throw SQLite::Exception("pass one statement, or use execute_script", SQLITE_ERROR);
    }
    constexpr std::size_t max_statements = 256;
    if (statements_.size() >= max_statements) statements_.clear();
    return statements_.try_emplace(text, database_, numbered).first->second;
  }

  std::function<std::int64_t()> clock_ms_;
  SQLite::Database database_;
  std::map<std::string, SQLite::Statement> statements_;
  // It is closed first, so that `database_` makes the last checkpoint, for which SQLite needs to be alone in the file.
  std::unique_ptr<sqlite3, decltype(&sqlite3_close)> lock_holder_{nullptr, sqlite3_close};
};

}  // namespace

void enforce_foreign_keys(sql_connection& connection) {
  dynamic_cast<sqlite_connection&>(connection).enforce_foreign_keys();
}

bool empty_log(sql_connection& connection, duration time) {
  return dynamic_cast<sqlite_connection&>(connection).empty_log(time);
}

// Each connection to a file with a write-ahead log holds a shared lock on it until it is closed.
bool begin_as_only_connection(sql_connection& connection, std::chrono::milliseconds time) try {
  connection.execute_script(concat({"PRAGMA busy_timeout = ", std::to_string(time.count()),
                                    "; PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE"}));
  return true;
} catch (const sql_error& failure) {
  if (!std::string_view(failure.what()).ends_with("database is locked")) throw;
  return false;
}

void copy_sqlite(const std::string& source, const std::string& target) try {
  SQLite::Database from(source, SQLite::OPEN_READWRITE | SQLite::OPEN_CREATE);
  SQLite::Database to(target, SQLite::OPEN_READWRITE | SQLite::OPEN_CREATE);
  to.exec("PRAGMA synchronous = OFF");
  if (SQLite::Backup(to, from).executeStep() != SQLITE_DONE)
    throw sql_error(errc::unavailable, "SQLite cannot copy a file during a transaction");
} catch (const SQLite::Exception& failure) {
  throw_for(failure, target);
}

std::int64_t system_milliseconds() {
  return std::chrono::floor<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

std::unique_ptr<sql_connection> open_sqlite(const std::string& file, duration timeout,
                                            std::function<std::int64_t()> clock_ms) {
  if (file != ":memory:") {
    // If these two fail, SQLite says so. Opening and closing the file would drop the locks that other
    // connections of this process have on it.
    std::error_code failure;
    std::filesystem::create_directories(std::filesystem::path(file).parent_path(), failure);
    ::mknod(file.c_str(), S_IFREG | S_IRUSR | S_IWUSR, 0);
  }
  try {
    return std::make_unique<sqlite_connection>(file, timeout, std::move(clock_ms));
  } catch (const SQLite::Exception& failure) {
    throw_for(failure, file);
  }
}

}  // namespace troupe::store
