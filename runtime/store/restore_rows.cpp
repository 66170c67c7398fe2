#include "runtime/store/restore_rows.hpp"

#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <algorithm>
#include <deque>

#include "runtime/store/backup_file.hpp"

namespace troupe::store {
namespace {

// Backups of earlier releases have texts in the encoding of their database.
bool is_utf8_beyond_ascii(const std::string& text) {
  std::size_t characters = 0;
  for (std::size_t offset = 0; offset < text.size(); ++characters) {
    const std::size_t size = utf8_size(text, offset);
    if (size == 0) return false;
    offset += size;
  }
  return characters < text.size();
}

/// Inserts the rows of one table, many in each statement. It first deletes the others, unless they are preserved.
class table_loader {
 public:
  table_loader(sql_connection& connection, const backup_record& table, bool is_preserved,
               bool converts)
      : connection_(connection), name_(table.fields[0].bytes), converts_(converts) {
    const sql_rows columns = columns_of(connection, name_);
    if (columns.empty() && name_ == "sqlite_sequence") return;
    for (const backup_field& field : std::span(table.fields).subspan(1)) {
      const auto found =
          std::ranges::find_if(columns, [&](const auto& each) { return each[0] == field.bytes; });
      if (found == columns.end()) {
        throw sql_error(errc::bad_input,
                        fmt::format("no module of this program creates the table {} with the "
                                    "column {}; create it first",
                                    name_, field.bytes));
      }
      columns_.push_back(*found);
    }
    if (is_preserved) return;
    connection.execute_script(
        concat({uses_sqlite(connection) ? "DELETE FROM " : "TRUNCATE ONLY ", quoted_name(name_)}));
  }

  [[nodiscard]] const std::string& name() const noexcept { return name_; }

  void add(backup_record& row) {
    if (columns_.empty()) return;
    rows_ += rows_.empty() ? "(" : ", (";
    for (std::size_t index = 0; index < columns_.size(); ++index) {
      if (index > 0) rows_ += ", ";
      rows_ += expression_for(row.fields.at(index), columns_[index][1]);
    }
    rows_ += ')';
    constexpr std::size_t batch_bytes = 1U << 20U;
    // SQLite has no round trips to save, and compiles a statement for one row only once.
    if (uses_sqlite(connection_) || values_.size() >= 2000 || bytes_ + rows_.size() >= batch_bytes)
      insert();
  }

  void finish() {
    insert();
    if (uses_sqlite(connection_)) return;
    for (const auto& column : columns_) continue_sequence(column[0]);
  }

 private:
  std::string expression_for(backup_field& field, const std::string& column_type) {
    if (field.type == field_type::null) return "NULL";
    const bool is_sqlite = uses_sqlite(connection_);
    const bool is_real = is_sqlite && field.type == field_type::real;
    bytes_ += field.bytes.size();
    if (is_sqlite ? field.type == field_type::bytes : column_type == "bytea") {
      values_.emplace_back(blob{blobs_.emplace_back(std::move(field.bytes))});
    } else if (field.type == field_type::integer) {
      values_.emplace_back(number_in<std::int64_t>(field));
    } else if (converts_ && is_utf8_beyond_ascii(field.bytes)) {
      values_.emplace_back(
          connection_.select<std::string>("SELECT convert_from($1, 'UTF8')", {blob{field.bytes}})
              .at(0));
    } else {
      values_.emplace_back(std::move(field.bytes));
    }
    return is_real ? fmt::format("troupe_real_of_text(${})", values_.size())
                   : fmt::format("${}", values_.size());
  }

  void insert() {
    if (rows_.empty()) return;
    if (insert_.empty()) {
      insert_ = fmt::format(
          "INSERT INTO {} ({}) {} VALUES ", quoted_name(name_),
          join(columns_, ", ", [](const auto& column) { return quoted_name(column[0]); }),
          uses_sqlite(connection_) ? "" : "OVERRIDING SYSTEM VALUE");
    }
    connection_.execute_list(concat({insert_, rows_}), values_);
    rows_.clear();
    values_.clear();
    blobs_.clear();
    bytes_ = 0;
  }

  // A rollback does not undo this, so it never lowers a sequence.
  void continue_sequence(const std::string& column) {
    const std::string sequence =
        connection_.execute("SELECT pg_get_serial_sequence($1, $2)", {quoted_name(name_), column})
            .at(0)
            .at(0);
    if (sequence.empty()) return;
    connection_.execute(
        fmt::format("SELECT setval($1, max({0})) FROM {1} HAVING max({0}) >= (SELECT last_value "
                    "FROM {2})",
                    quoted_name(column), quoted_name(name_), sequence),
        {sequence});
  }

  sql_connection& connection_;
  std::string name_;
  bool converts_;     // from UTF-8 to the encoding of the connection
  sql_rows columns_;  // in the order of the backup
  std::string insert_;
  std::string rows_;
  std::vector<sql_value> values_;
  std::deque<std::string> blobs_;  // to which `values_` refer
  std::size_t bytes_ = 0;
};

// Rows arrive in any order, and what triggers have done is among them. So triggers and foreign keys are off
// meanwhile. Each row has the statement that turns one off, and the one that brings it back.
// PostgreSQL also empties no table to which a foreign key refers.
sql_rows rule_switches(sql_connection& connection, const std::string& table, bool is_preserved) {
  constexpr const char* sqlite = R"(
      SELECT format('DROP TRIGGER "%w"', name), sql FROM sqlite_master
      WHERE type = 'trigger' AND tbl_name = $1 COLLATE NOCASE)";
  constexpr const char* postgresql = R"(
      WITH own AS (SELECT to_regclass($1) AS name UNION SELECT pg_partition_ancestors(to_regclass($1)))
      SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname),
        format('ALTER TABLE %s ADD CONSTRAINT %I %s', conrelid::regclass, conname, pg_get_constraintdef(oid))
      FROM pg_constraint JOIN own ON name = conrelid OR (name = confrelid AND $2 = 0)
      WHERE contype = 'f' AND conparentid = 0
      UNION
      SELECT format('ALTER TABLE %s DISABLE TRIGGER %I', name, tgname),
        format('ALTER TABLE %s ENABLE TRIGGER %I', name, tgname)
      FROM pg_trigger JOIN own ON name = tgrelid WHERE NOT tgisinternal AND tgenabled = 'O')";
  if (uses_sqlite(connection)) return connection.execute(sqlite, {table});
  return connection.execute(postgresql, {quoted_name(table), std::int64_t{is_preserved ? 1 : 0}});
}

/// One run of `restore_rows`.
class content_loader {
 public:
  content_loader(sql_connection& connection, restore_scope& scope)
      : connection_(connection), scope_(scope), tables_(scope.select_tables()) {}

  void load(std::istream& input, const table_progress& progress) try {
    std::map<std::string, sql_rows> switches;
    for (const std::string& table : tables_) {
      current_ = table;
      switches[table] = rule_switches(connection_, table, scope_.is_preserved(table));
      for (const auto& statements : switches[table]) connection_.execute_script(statements[0]);
    }
    const sql_rows counters = uses_sqlite(connection_) && has_table(connection_, "sqlite_sequence")
                                  ? connection_.execute("SELECT name, seq FROM sqlite_sequence")
                                  : sql_rows();
    load_rows(input, progress);
    for (const auto& counter : counters) keep_sqlite_counter(counter[0], std::stoll(counter[1]));
    for (const std::string& table : tables_) {
      current_ = table;
      for (const auto& statements : switches[table]) connection_.execute_script(statements[1]);
    }
    if (uses_sqlite(connection_)) check_sqlite_references();
  } catch (const sql_error& failure) {
    if ((failure.is_rejection || failure.code == errc::bad_input) && tables_.contains(current_) &&
        scope_.is_optional(current_))
      throw unfit_table(failure, current_);
    throw;
  }

 private:
  void load_rows(std::istream& input, const table_progress& progress) {
    std::unique_ptr<table_loader> loader;
    std::uint64_t rows = 0;
    input.clear();
    input.seekg(0);
    read_backup(input, [&](backup_record& record) {
      if (record.kind == record_kind::table) {
        if (loader) loader->finish();
        loader = begin_table(record);
      } else if (record.kind == record_kind::row) {
        if (loader) loader->add(record);
        if (rows++ % 1000 == 0) progress(current_);
      }
    });
    if (loader) loader->finish();
  }

  std::unique_ptr<table_loader> begin_table(const backup_record& record) {
    current_ = record.fields[0].bytes;
    if (!tables_.contains(current_)) return nullptr;
    return std::make_unique<table_loader>(
        connection_, record, scope_.is_preserved(current_),
        !scope_.is_declared(current_) && has_other_encoding(connection_));
  }

  // The counters of AUTOINCREMENT share one table, which the backup has replaced.
  void keep_sqlite_counter(const std::string& table, std::int64_t value) {
    if (!scope_.is_preserved(table)) return;
    connection_.execute("DELETE FROM sqlite_sequence WHERE name = $1 AND seq < $2", {table, value});
    connection_.execute(R"(
        INSERT INTO sqlite_sequence SELECT $1, $2 WHERE $1 NOT IN (SELECT name FROM sqlite_sequence))",
                        {table, value});
  }

  // Rows of the backup and rows of today must fit together. PostgreSQL checks that when a key comes back.
  void check_sqlite_references() {
    for (const auto& key : connection_.execute(R"(
        SELECT DISTINCT c.name, p.name FROM sqlite_master c, pragma_foreign_key_list(c.name) k, sqlite_master p
        WHERE c.type = 'table' AND p.name = k."table" COLLATE NOCASE)")) {
      current_ = key[0];
      const bool is_parent_restored = tables_.contains(key[1]);
      const bool is_mixed = tables_.contains(current_)
                                ? !is_parent_restored
                                : is_parent_restored && !scope_.is_optional(key[1]);
      const char* orphans =
          "SELECT 1 FROM pragma_foreign_key_check($1) WHERE parent = $2 COLLATE NOCASE LIMIT 1";
      if (!is_mixed || connection_.execute(orphans, {key[0], key[1]}).empty()) continue;
      throw sql_error(
          errc::bad_input,
          fmt::format("rows of {} would violate their foreign key to {}", key[0], key[1]));
    }
  }

  sql_connection& connection_;
  const restore_scope& scope_;
  table_set tables_;
  std::string current_;  // the table to which a failure is attributed
};

}  // namespace

void restore_rows(sql_connection& connection, restore_scope& scope, std::istream& input,
                  const table_progress& progress) {
  content_loader(connection, scope).load(input, progress);
}

}  // namespace troupe::store
