#pragma once

#include <troupe/error.hpp>
#include <troupe/interface.hpp>
#include <troupe/sql_row.hpp>

#include <concepts>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace troupe::store {

/// Is thrown by everything that takes a connection. `durable_store::transaction` turns it into a result.
struct sql_error : std::runtime_error {
  sql_error(errc error_code, const std::string& text, bool rejects_statement = false)
      : std::runtime_error(text), code(error_code), is_rejection(rejects_statement) {}
  errc code;
  bool is_rejection;  // The database works, but the statement is wrong or breaks a constraint.
};

/// The message with which a trigger rejects a write.
inline constexpr std::string_view fenced_message = "troupe: the lease has a later fencing number";

struct blob {
  std::string_view bytes;
};
using sql_value = std::variant<std::int64_t, std::string, blob>;
/// Numbers are in decimal digits, and NULL is empty.
using sql_rows = std::vector<std::vector<std::string>>;
/// It may move from the row, and must not use the connection.
using row_visitor = std::function<void(std::vector<std::string>& row)>;

enum class dialect : std::uint8_t { sqlite, postgresql };

/// One connection to either engine. Statements are in the SQL that both share, with parameters $1, $2 and
/// so on, and with troupe_now() for the milliseconds since 1970. One thread uses it at a time.
class sql_connection : public interface {
 public:
  [[nodiscard]] virtual dialect language() const noexcept = 0;
  /// Begins a use that must end by the deadline. Returns false if the connection has broken.
  [[nodiscard]] virtual bool begin_use(time_point deadline) = 0;
  sql_rows execute(const std::string& statement, std::initializer_list<sql_value> values = {}) {
    return execute_list(statement, {values.begin(), values.size()});
  }
  /// The same for a number of values that is known only at run time, up to 32,766.
  sql_rows execute_list(const std::string& statement, std::span<const sql_value> values) {
    sql_rows rows;
    for_each_row(statement, values,
                 [&rows](std::vector<std::string>& row) { rows.push_back(std::move(row)); });
    return rows;
  }
  /// Like `execute`, with the rows of `durable_store::select`.
  template <class Row>
  std::vector<Row> select(const std::string& statement,
                          std::initializer_list<sql_value> values = {}) {
    result<std::vector<Row>> rows = troupe::detail::typed_rows<Row>(execute(statement, values));
    if (!rows) throw sql_error(rows.error().code, rows.error().text, true);
    return *std::move(rows);
  }
  /// Like `execute_list`, with one row in memory at a time. If `visit` throws, the connection must be closed.
  virtual void for_each_row(const std::string& statement, std::span<const sql_value> values,
                            const row_visitor& visit) = 0;
  /// Begins a transaction that only reads, sees one moment and holds up no writer. COMMIT ends it.
  virtual void begin_snapshot() = 0;
  /// Executes several statements without parameters.
  virtual void execute_script(const std::string& statements) = 0;

  /// Only one such transaction runs at a time in the whole database. If `work` throws, the connection
  /// must be closed, which rolls it back.
  void exclusive_transaction(const std::function<void()>& work) {
    if (language() == dialect::sqlite) {  // It keeps these statements compiled, unlike a script.
      execute("BEGIN IMMEDIATE", {});
      work();
      execute("COMMIT", {});
      return;
    }
    // The number of the lock is "troupe" in ASCII.
    execute_script("BEGIN; SELECT pg_advisory_xact_lock(128034845061221)");
    work();
    execute_script("COMMIT");
  }
};

using connector = std::function<std::unique_ptr<sql_connection>()>;

}  // namespace troupe::store
