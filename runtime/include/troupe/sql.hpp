#pragma once

#include <troupe/error.hpp>
#include <troupe/interface.hpp>

#include <concepts>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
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

enum class dialect : std::uint8_t { sqlite, postgresql };

/// One connection to either engine. Statements are in the SQL that both share, with parameters $1, $2 and
/// so on, and with troupe_now() for the milliseconds since 1970. One thread uses it at a time.
class sql_connection : public interface {
 public:
  [[nodiscard]] virtual dialect language() const noexcept = 0;
  /// Begins a use that must end by the deadline. Returns false if the connection has broken.
  [[nodiscard]] virtual bool begin_use(time_point deadline) = 0;
  virtual sql_rows execute(const std::string& statement,
                           std::initializer_list<sql_value> values = {}) = 0;
  /// Executes several statements without parameters.
  virtual void execute_script(const std::string& statements) = 0;

  /// Only one such transaction runs at a time in the whole database. If `work` throws, the connection
  /// must be closed, which rolls it back.
  void exclusive_transaction(const std::function<void()>& work) {
    // The number of the lock is "troupe" in ASCII.
    execute_script(language() == dialect::sqlite
                       ? "BEGIN IMMEDIATE"
                       : "BEGIN; SELECT pg_advisory_xact_lock(128034845061221)");
    work();
    execute_script("COMMIT");
  }
};

using connector = std::function<std::unique_ptr<sql_connection>()>;

}  // namespace troupe::store
