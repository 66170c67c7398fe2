#pragma once

// How a module says where it keeps personal data and for how long. From that, `troupe privacy` exports,
// erases and expires them. docs/guides/privacy.md is the guide. Nothing here needs a library.
//
//   define_module<shop>("shop").tables({"shop_items", "shop_orders"}, steps).keeps({
//       {.name = "shop_items"},  // no personal data
//       {.name = "shop_orders",
//        .holds = "who has ordered what",
//        .key = {"id"},
//        .columns = {{"customer", data_form::user, on_erasure::remove_row}, {"note"}},
//        .time_column = "time_ms",
//        .retention = std::chrono::days(730)}});

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/result.hpp>
#include <troupe/sql.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

class personal_data_holder;
struct module_context;
struct options;

/// Whose data are exported or erased: an IP address or the name of a user. Thread-safe.
class data_subject : public interface {
 public:
  /// The name, or the address as inet_ntop writes it.
  [[nodiscard]] virtual const std::string& text() const noexcept = 0;
  /// The 4 or 16 bytes of an address in network order. Empty for a name.
  [[nodiscard]] virtual const std::string& address_bytes() const noexcept = 0;
  /// Finds a name as a whole word, and an address in any spelling or as its pseudonym.
  [[nodiscard]] virtual bool occurs_in(std::string_view text) const = 0;
  /// Also finds the bytes of the subject, as they are or in hexadecimal digits.
  [[nodiscard]] virtual bool occurs_in_bytes(std::string_view bytes) const = 0;
  /// Replaces what `occurs_in` finds by a word such as erased-12, which has the number of the erasure.
  [[nodiscard]] virtual std::string redact(std::string_view text) const = 0;

  /// The store forgets the subject when an erasure ends. A node that has missed one therefore erases
  /// everyone from its memory: a subject that occurs in every text that is not empty.
  [[nodiscard]] bool is_everyone() const noexcept { return text().empty(); }
};

enum class data_form : std::uint8_t {
  text,
  user,  // The whole value is the name of a user.
  json,  // Its strings are searched, and it stays valid JSON.
  bytes  // See `occurs_in_bytes`. An erasure always removes the row.
};

enum class on_erasure : std::uint8_t {
  redact,
  // The row is about the subject. A name may also be an ordinary word, so in `text` and `json` only an
  // address removes the row, and a name is redacted.
  remove_row
};

struct personal_column {
  std::string name;
  data_form form = data_form::text;
  on_erasure action = on_erasure::redact;
};

enum class data_medium : std::uint8_t {
  table,
  memory,       // of each node. The module is a `personal_data_holder`.
  cache,        // `files`, or a server that `clear` empties as a whole
  unreachable,  // Each export and erasure names it, with `holds` and `kept`.
  packed        // records within rows of the store, which only `read_packed` can tell apart
};

struct packed_record {
  struct value {
    data_form form = data_form::text;
    std::string content;
  };
  std::vector<std::string> key;  // one part for each name in `data_declaration::key`
  std::vector<value> values;     // that are searched and exported
};

/// One place where a module keeps data. Each of its tables needs one.
struct data_declaration {
  std::string name;  // of the table; otherwise a few words, such as "traces"
  data_medium medium = data_medium::table;
  std::string holds = {};  // which personal data; empty if there are none
  // For how long, in words, unless there is a `retention`. For what is unreachable: who can remove it.
  std::string kept = {};

  // The primary key: columns of text or numbers, without NULL. Empty for a table of one row.
  std::vector<std::string> key = {};
  std::vector<personal_column> columns = {};  // that are searched. An export has the whole row.
  // A row is deleted once this column, in milliseconds since 1970, is older than `retention`, unless a
  // legal hold covers it or a row that refers to it. `privacy.retention_days.TABLE` overrides the time.
  std::string time_column = {};
  std::chrono::days retention{0};  // 0 is for ever

  // Erases in place of the actions of `columns`, within a transaction, if they have found the subject.
  std::function<void(store::sql_connection&, const data_subject&)> erase = {};
  // Is called in each transaction that has erased or expired rows: mend counts, raise a revision.
  std::function<void(store::sql_connection&)> after_change = {};
  // Empties a `cache`, also without a node. Returns whether the settings have one. May block.
  std::function<result<bool>(const options&)> clear = {};
  // The files of a `cache`. An erasure deletes them, and so does a node that finds them older than one.
  std::function<std::vector<std::string>(const options&)> files = {};
  // For `memory` of a module whose own class is no holder. It is called once the node runs.
  std::function<std::unique_ptr<personal_data_holder>(const module_context&)> holder = {};
  // In place of `retention`, if a key of the module says it.
  std::function<duration(const options&)> configured_retention = {};
  // A column whose value stands for the row's user in the audit log, so that an export finds those records.
  std::string audit_alias = {};

  // For `packed`: the first visits each record. The second deletes those with these keys, which are sorted, within a
  // transaction, and returns how many it has found. A record that names the subject is deleted as a whole.
  // Without the second, it is work that has yet to run: it stays, and the erasure is not finished while it does.
  std::function<void(store::sql_connection&, const std::function<void(const packed_record&)>&)>
      read_packed = {};
  std::function<std::size_t(store::sql_connection&, std::span<const std::vector<std::string>>)>
      remove_packed = {};
};

/// Something that a node has in memory about a subject.
struct personal_record {
  std::string source;   // the name of its `data_declaration`
  std::string content;  // JSON or plain text
};

/// A public base of a module that keeps personal data in memory. The functions are called on a thread that
/// may block for a few seconds, while the node runs.
class personal_data_holder : public interface {
 public:
  [[nodiscard]] virtual result<std::vector<personal_record>> export_data(
      const data_subject& subject) = 0;
  /// Is called before the tables are erased, so that nothing is written back, and again afterwards, so
  /// that copies of rows are dropped. After an error it is repeated.
  [[nodiscard]] virtual error erase_data(const data_subject& subject) = 0;
};

/// Whether any legal hold is in force. A module that deletes personal data by their age itself, without a
/// `time_column`, must not do so then.
[[nodiscard]] inline bool has_legal_hold(store::sql_connection& connection) {
  const char* has_table = connection.language() == store::dialect::sqlite
                              ? "SELECT 1 FROM sqlite_master WHERE name = 'privacy_holds'"
                              : "SELECT 1 FROM pg_class WHERE relname = 'privacy_holds' "
                                "AND pg_table_is_visible(oid)";
  return !connection.execute(has_table).empty() &&
         !connection.execute("SELECT 1 FROM privacy_holds LIMIT 1").empty();
}

}  // namespace troupe
