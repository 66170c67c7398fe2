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

 private:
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
};

}  // namespace

void enforce_foreign_keys(sql_connection& connection) {
  dynamic_cast<sqlite_connection&>(connection).enforce_foreign_keys();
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
