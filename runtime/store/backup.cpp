// `back_up` of maintenance.hpp.

#include <troupe/support/text.hpp>

#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "runtime/store/backup_file.hpp"
#include "runtime/store/maintenance.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::store {
namespace {

/// A file that only its owner can read, and that gets its name when all of it is on the disk.
class durable_file : public interface {
 public:
  explicit durable_file(const std::string& name)
      : name_(std::filesystem::weakly_canonical(std::filesystem::absolute(name))),
        temporary_(concat({name_.native(), ".part-XXXXXX"})),
        descriptor_(::mkostemp(temporary_.data(), O_CLOEXEC)) {
    check(descriptor_);
  }
  ~durable_file() override {
    ::close(descriptor_);
    ::unlink(temporary_.c_str());
  }

  void write(std::string_view bytes) const {
    while (!bytes.empty()) {
      const ssize_t written = ::write(descriptor_, bytes.data(), bytes.size());
      check(written);
      bytes.remove_prefix(static_cast<std::size_t>(written));
    }
  }

  void commit() {
    check(::fsync(descriptor_));
    check(::rename(temporary_.c_str(), name_.c_str()));
    ::close(descriptor_);
    descriptor_ = ::open(name_.parent_path().c_str(), O_RDONLY | O_CLOEXEC);
    if (descriptor_ >= 0 && ::fsync(descriptor_) != 0 && errno != EINVAL) check(-1);
  }

 private:
  void check(ssize_t outcome) const {
    if (outcome >= 0) return;
    throw sql_error(errc::unavailable, fmt::format("cannot write {}: {}", name_.native(),
                                                   std::generic_category().message(errno)));
  }

  std::filesystem::path name_;
  std::string temporary_;
  int descriptor_;
};

bool may_replace(const std::string& file, const std::string& database_file) {
  std::error_code failure;
  for (const char* suffix : {"", "-wal", "-shm", ".outbox"}) {
    if (std::filesystem::weakly_canonical(std::filesystem::absolute(file, failure), failure) ==
        std::filesystem::weakly_canonical(database_file + suffix, failure))
      return false;
  }
  if (!std::filesystem::exists(file, failure)) return !file.empty();
  if (!std::filesystem::is_regular_file(file, failure)) return false;
  std::string start(backup_signature.size(), ' ');
  std::ifstream(file).read(start.data(), std::ssize(start));
  return start == backup_signature || std::filesystem::is_empty(file, failure);
}

// Two expressions: the type of a value, and the value with all its digits.
std::string typed_column(bool is_sqlite, bool converts, const std::vector<std::string>& column) {
  const std::string name = quoted_name(column[0]);
  const std::string& type = column[1];
  if (is_sqlite)
    return fmt::format("typeof({0}), iif(typeof({0}) = 'real', troupe_text_of_real({0}), {0})",
                       name);
  char letter = type == "bytea" ? 'b' : 't';
  if (type == "double precision") letter = 'r';
  if (type == "bigint" || type == "integer" || type == "boolean") letter = 'i';
  std::string value = type == "boolean" ? name + "::integer" : name;
  if (converts && letter == 't') value = fmt::format("convert_to(format('%s', {}), 'UTF8')", name);
  return fmt::format("CASE num_nulls({}) WHEN 1 THEN 'n' ELSE '{}' END, {}", name, letter, value);
}

std::uint64_t copy_table(sql_connection& connection, const std::string& table, bool converts,
                         backup_writer& writer, const table_progress& progress) {
  const bool is_sqlite = uses_sqlite(connection);
  const sql_rows columns = columns_of(connection, table);
  backup_record record{record_kind::table, {{table}}};
  for (const auto& column : columns) record.fields.push_back({column[0]});
  writer.add(record);

  record.kind = record_kind::row;
  std::uint64_t rows = 0;
  const std::string statement =
      fmt::format("SELECT {} FROM {}{}",
                  join(columns, ", ", std::bind_front(typed_column, is_sqlite, converts)),
                  is_sqlite ? "" : "ONLY ", quoted_name(table));
  connection.for_each_row(statement, {}, [&](std::vector<std::string>& row) {
    record.fields.clear();
    for (std::size_t index = 0; index < row.size(); index += 2)
      record.fields.push_back({std::move(row[index + 1]), static_cast<field_type>(row[index][0])});
    writer.add(record);
    if (rows++ % 1000 == 0) progress(table);
  });
  return rows;
}

void copy_sqlite_schema(sql_connection& connection, backup_writer& writer) {
  for (const auto& row : connection.execute(R"(
      SELECT name, sql FROM sqlite_master WHERE name NOT GLOB 'sqlite_*' ORDER BY type <> 'table', rowid)")) {
    if (row[1].starts_with("CREATE VIRTUAL")) {
      throw sql_error(errc::bad_input,
                      fmt::format("{} is a virtual table; use `.backup` of sqlite3", row[0]));
    }
    writer.add({record_kind::schema, {{row[1]}}});
  }
}

table_set readable_tables(sql_connection& connection) {
  table_set tables;
  for (const std::string& table : table_names(connection)) {
    if (may_read_table(connection, table)) tables.insert(table);
  }
  return tables;
}

// In PostgreSQL, a table that is truncated or rewritten looks empty to older snapshots. So all are locked against that
// before the first query takes the snapshot. Returns false if a table has come or gone since they were listed.
bool begin_locked_snapshot(sql_connection& connection) try {
  const table_set tables = readable_tables(connection);
  connection.begin_snapshot();
  for (const std::string& table : tables)
    connection.execute_script(
        fmt::format("LOCK TABLE ONLY {} IN ACCESS SHARE MODE", quoted_name(table)));
  return readable_tables(connection) == tables;
} catch (const sql_error& failure) {
  if (!failure.is_rejection) throw;
  return false;
}

void begin_backup(sql_connection& connection) {
  if (uses_sqlite(connection)) return connection.begin_snapshot();
  for (int attempt = 0; attempt < 10; ++attempt) {
    if (begin_locked_snapshot(connection)) return;
    connection.execute("ROLLBACK");
  }
  throw sql_error(errc::unavailable,
                  "the tables could not be locked in 10 attempts, as when they are created and "
                  "dropped all the time; back up at a quieter time");
}

backup_summary copy_store(sql_connection& connection, backup_writer& writer,
                          const table_set& declared, const table_progress& progress) {
  begin_backup(connection);
  const bool converts = has_other_encoding(connection);
  backup_summary out{.time_ms = database_time_ms(connection)};
  writer.add({record_kind::head,
              {{std::to_string(out.time_ms)},
               {store_id(connection)},
               {std::to_string(schema_version(connection))}}});
  for (const auto& [module, version] : read_module_versions(connection))
    writer.add({record_kind::module, {{module}, {std::to_string(version)}}});
  std::vector<std::string> tables = table_names(connection);
  if (uses_sqlite(connection)) {
    copy_sqlite_schema(connection, writer);
    // It comes last, because rows of the others change it.
    if (has_table(connection, "sqlite_sequence")) tables.emplace_back("sqlite_sequence");
  } else {
    // Without row security, a policy that hides rows is an error.
    connection.execute_script(
        "SET LOCAL DateStyle = ISO; SET LOCAL extra_float_digits = 3; SET LOCAL row_security = "
        "off");
  }
  for (const std::string& table : tables) {
    if (declared.contains(table) || may_read_table(connection, table)) {
      out.rows_by_table[table] =
          copy_table(connection, table, converts && !declared.contains(table), writer, progress);
    } else {
      out.skipped.emplace(table, unreadable_reason);
    }
  }
  connection.execute_script("COMMIT");
  writer.finish();
  return out;
}

}  // namespace

result<backup_summary> back_up(const durable_store& source, const std::string& file,
                               const table_set& declared, const table_progress& progress) {
  if (auto problem = require_store(source)) return problem;
  const store_section& settings = source.implementation()->settings;
  if (!may_replace(file, settings.file)) {
    return error{errc::bad_config,
                 fmt::format("'{}' is not replaced: name a new file or an earlier backup", file)};
  }
  return database_to_read(settings, maintenance_time).query([&](sql_connection& connection) {
    durable_file output(file);
    backup_writer writer([&output](std::string_view bytes) { output.write(bytes); });
    backup_summary summary = copy_store(connection, writer, declared, progress);
    output.commit();
    return summary;
  });
}

}  // namespace troupe::store
