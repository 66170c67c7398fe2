#include "runtime/store/key_indexes.hpp"

#include <troupe/support/text.hpp>

#include "runtime/store/catalog.hpp"
#include "runtime/store/postgresql.hpp"

namespace troupe::store {
namespace {

struct key_index {
  std::string name;
  std::string_view first_column;
  std::string_view condition;
};

// In PostgreSQL, a build that was interrupted leaves an index that is not valid.
std::vector<key_index> missing_key_indexes(sql_connection& connection) {
  std::vector<key_index> indexes{{"troupe_pending_work", tag_of_row, is_work_row},
                                 {"troupe_dead_sends", "key", is_letter_row},
                                 {"troupe_send_positions", "key", is_position_row},
                                 {"troupe_vacant_keys", tag_of_row, is_vacancy_row(connection)}};
  const char* statement = uses_sqlite(connection)
                              ? "SELECT 1 FROM sqlite_master WHERE name = $1"
                              : "SELECT 1 FROM pg_index JOIN pg_class c ON c.oid = indexrelid "
                                "WHERE relname = $1 AND indisvalid AND pg_table_is_visible(c.oid)";
  std::erase_if(indexes, [&](const key_index& index) {
    return !connection.execute(statement, {index.name}).empty();
  });
  return indexes;
}

void create_missing_indexes(sql_connection& connection, std::string_view manner) {
  for (const key_index& index : missing_key_indexes(connection)) {
    connection.execute_script(concat({"DROP INDEX ", manner, "IF EXISTS ", index.name}));
    connection.execute_script(concat({"CREATE INDEX ", manner, index.name, " ON troupe_values (",
                                      index.first_column, ", lease) WHERE ", index.condition}));
  }
}

}  // namespace

std::string_view is_vacancy_row(const sql_connection& connection) {
  return uses_sqlite(connection) ? "key = 'requests' AND substr(value, 1, 1) = x'7a'"
                                 : "key = 'requests' AND substr(value, 1, 1) = 'z'";
}

void prefer_index_order(sql_connection& connection) {
  if (uses_sqlite(connection)) return;
  connection.execute(
      "SELECT set_config(name, 'off', true) FROM unnest(ARRAY['enable_bitmapscan', "
      "'enable_seqscan', 'jit']) name");
}

bool has_key_indexes(sql_connection& connection) { return missing_key_indexes(connection).empty(); }

void create_key_indexes(sql_connection& connection) { create_missing_indexes(connection, ""); }

bool build_key_indexes(sql_connection& connection) {
  if (uses_sqlite(connection) || is_pooled(connection)) {
    connection.exclusive_transaction([&] { create_key_indexes(connection); });
    return true;
  }
  // The number of the lock is "troupei" in ASCII.
  if (connection.execute("SELECT 1 WHERE pg_try_advisory_lock(32776920335672681)").empty())
    return false;
  create_missing_indexes(connection, "CONCURRENTLY ");
  return true;
}

}  // namespace troupe::store
