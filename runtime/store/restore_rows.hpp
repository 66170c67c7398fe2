#pragma once

#include <istream>

#include "runtime/store/restore_scope.hpp"

namespace troupe::store {

/// An undeclared table does not take the rows of the backup. The restore begins again without it.
struct unfit_table : sql_error {
  unfit_table(const sql_error& cause, std::string table)
      : sql_error(cause), name(std::move(table)) {}
  std::string name;
};

/// Brings the rows of a backup into the tables that the scope selects. May throw `unfit_table`.
void restore_rows(sql_connection& connection, restore_scope& scope, std::istream& input,
                  const table_progress& progress);

}  // namespace troupe::store
