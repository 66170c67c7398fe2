#pragma once

#include "runtime/store/maintenance.hpp"

namespace troupe::store {

/// Decides which tables one attempt of a restore may change. A table that no module declares may belong to
/// another program, so it keeps its definition, and gets the rows of the backup only if it has none.
class restore_scope {
 public:
  /// Looks at the database before it is changed. It adds to `backup.skipped`, and leaves the tables alone that
  /// are there already. The arguments must outlive it.
  restore_scope(sql_connection& connection, const restore_request& request, backup_summary& backup);

  /// Drops what is not preserved, and creates it as a backup of SQLite describes it.
  void replace_sqlite_schema() const;
  /// Returns the tables that get rows of the backup. Call it once the tables are created.
  [[nodiscard]] table_set select_tables();

  [[nodiscard]] bool is_declared(const std::string& table) const {
    return request_.declared.contains(table);
  }
  /// Whether the restore can do without the table.
  [[nodiscard]] bool is_optional(const std::string& table) const;
  /// Whether nothing may be deleted from the table.
  [[nodiscard]] bool is_preserved(const std::string& table) const {
    return preserved_.contains(table);
  }

 private:
  void check_unknown_modules();
  void preserve_views();

  sql_connection& connection_;
  const restore_request& request_;
  backup_summary& backup_;
  table_set preserved_;  // tables and views
};

}  // namespace troupe::store
