#pragma once

#include <set>

#include "runtime/modules/privacy/catalog.hpp"

// Finds rows by the declarations of their tables. It only reads.

namespace troupe::privacy {

using row_key = std::vector<std::string>;
using selection = std::map<std::string, std::set<row_key>>;  // by table

/// Executes the statement for one row. `values` stand for the parameters that it has already.
store::sql_rows execute_on_row(sql_connection& connection, std::string statement,
                               const data_declaration& table, const row_key& key,
                               std::vector<store::sql_value> values = {});

[[nodiscard]] selection rows_naming(sql_connection& connection, const catalog& data,
                                    const std::vector<std::string>& subjects);
/// See `data_declaration::remove_packed`.
[[nodiscard]] inline bool outlasts_erasure(const data_declaration& place) {
  return place.read_packed && !place.remove_packed;
}
/// For a packed place.
[[nodiscard]] std::size_t count_records_naming(sql_connection& connection,
                                               const data_declaration& place,
                                               const subject_matcher& subject);
/// The rows whose time was over `delay` ago.
[[nodiscard]] selection expired_rows(sql_connection& connection, const catalog& data,
                                     duration delay = {});
/// Adds the rows that refer to them by a foreign key of one column, such as the feedback on a finding.
void add_dependents(sql_connection& connection, const catalog& data, selection& rows);

struct key_coverage {
  // The fingerprints of the keys under which the subject is not searched, and "unknown" for older rows.
  std::vector<std::string> other_keys = {};
  bool needs_record =
      false;  // Rows of the subject prove that this key has written without a record.
};

/// Throws if the subject is an address, and the settings have no key for the store's pseudonyms or a wrong one.
key_coverage require_pseudonym_key(sql_connection& connection, const catalog& data,
                                   const std::string& subject);

/// The subjects of the legal holds and their pseudonyms, sorted. An empty one stands for everything.
[[nodiscard]] std::vector<std::string> held_subjects(sql_connection& connection);
/// Takes out the rows that name a held subject, their dependents, and those that either depends on. Returns them.
selection withhold(sql_connection& connection, const catalog& data, selection& rows);

/// All tables of the database that can be read, declared or not, with their columns.
[[nodiscard]] std::map<std::string, std::vector<std::string>> stored_tables(
    sql_connection& connection);
/// Searches all columns, whatever was declared.
void search_table(sql_connection& connection, const std::string& table,
                  const subject_matcher& subject, const store::row_visitor& visit);

}  // namespace troupe::privacy
