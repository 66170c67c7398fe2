#include "runtime/store/key_indexes.hpp"

#include <troupe/support/text.hpp>

#include <map>

#include "runtime/store/catalog.hpp"
#include "runtime/store/postgresql.hpp"

namespace troupe::store {
namespace {

constexpr const char* tag_index = "troupe_tagged_rows";
constexpr const char* work_index = "troupe_pending_work";
constexpr const char* vacancy_index = "troupe_vacant_keys";

struct key_index {
  std::string name;
  std::string_view first_column;
  std::string_view condition;
};

struct index_plan {
  bool adds_column = false;
  std::vector<key_index> missing = {};
  std::vector<std::string> obsolete = {};
};

tag_terms terms_of_values(const sql_connection& connection) {
  return {"substr(value, 1, 19)", "key = 'timers' AND length(value) > 0",
          uses_sqlite(connection) ? "key = 'requests' AND substr(value, 1, 1) = x'7a'"
                                  : "key = 'requests' AND substr(value, 1, 1) = 'z'"};
}

// Says of each whether it is valid. In PostgreSQL, a build that was interrupted leaves one that is not.
std::map<std::string, bool> indexes_of_values(sql_connection& connection) {
  std::map<std::string, bool> indexes;
  for (const auto& row : connection.execute(
           uses_sqlite(connection)
               ? "SELECT name, 1 FROM sqlite_master WHERE tbl_name = 'troupe_values'"
               : "SELECT relname, indisvalid::int FROM pg_index JOIN pg_class c ON c.oid = "
                 "indexrelid WHERE indrelid = to_regclass('troupe_values')"))
    indexes[row.at(0)] = row.at(1) == "1";
  return indexes;
}

bool table_meets(sql_connection& connection, std::string_view condition) {
  return !uses_sqlite(connection) &&
         !connection
              .execute(
                  concat({"SELECT 1 FROM pg_class WHERE oid = to_regclass('troupe_values') AND ",
                          condition}))
              .empty();
}

index_plan plan_indexes(sql_connection& connection, bool may_convert) {
  std::map<std::string, bool> present = indexes_of_values(connection);
  const bool converts = may_convert && table_meets(connection, "pg_has_role(relowner, 'USAGE')");
  const bool has_column = !uses_sqlite(connection) && !lacks_tag_column(connection);
  index_plan plan{.adds_column = converts && !has_column &&
                                 table_meets(connection, "pg_total_relation_size(oid) < 32000000"),
                  .missing = {{"troupe_dead_sends", "key", is_letter_row},
                              {"troupe_send_positions", "key", is_position_row},
                              {"troupe_key_watches", "key", is_watch_row}}};
  const bool has_value_indexes = present.contains(work_index) && present.contains(vacancy_index) &&
                                 present[work_index] && present[vacancy_index];
  if (present[tag_index] || plan.adds_column || (has_column && (converts || !has_value_indexes))) {
    plan.missing.push_back({tag_index, "tag", "tag IS NOT NULL"});
    for (const char* name : {work_index, vacancy_index}) {
      if (converts && present.contains(name)) plan.obsolete.emplace_back(name);
    }
  } else {
    const tag_terms terms = terms_of_values(connection);
    plan.missing.push_back({work_index, terms.tag, terms.is_work_row});
    plan.missing.push_back({vacancy_index, terms.tag, terms.is_vacancy_row});
  }
  std::erase_if(plan.missing, [&](const key_index& index) { return present[index.name]; });
  return plan;
}

void apply_plan(sql_connection& connection, const index_plan& plan, std::string_view manner) {
  if (plan.adds_column) add_tag_column(connection);
  for (const key_index& index : plan.missing) {
    connection.execute_script(concat({"DROP INDEX ", manner, "IF EXISTS ", index.name}));
    connection.execute_script(concat({"CREATE INDEX ", manner, index.name, " ON troupe_values (",
                                      index.first_column, ", lease) WHERE ", index.condition}));
  }
  if (!plan.obsolete.empty() && manner.empty())
    connection.execute_script("SET LOCAL lock_timeout = '500ms'");
  for (const std::string& name : plan.obsolete)
    connection.execute_script(concat({"DROP INDEX ", manner, "IF EXISTS ", name}));
}

}  // namespace

tag_terms tag_terms_of(sql_connection& connection) {
  if (uses_sqlite(connection) || !indexes_of_values(connection)[tag_index])
    return terms_of_values(connection);
  return {"tag", "key = 'timers' AND tag IS NOT NULL", "key = 'requests' AND tag IS NOT NULL"};
}

void prefer_index_order(sql_connection& connection) {
  if (uses_sqlite(connection)) return;
  connection.execute(
      "SELECT set_config(name, 'off', true) FROM unnest(ARRAY['enable_bitmapscan', "
      "'enable_seqscan', 'jit']) name");
}

bool has_key_indexes(sql_connection& connection) {
  std::map<std::string, bool> present = indexes_of_values(connection);
  return present["troupe_dead_sends"] && present["troupe_send_positions"] &&
         (present[tag_index] || (present[work_index] && present[vacancy_index]));
}

bool lacks_tag_column(sql_connection& connection) {
  return table_meets(
      connection,
      "NOT EXISTS (SELECT 1 FROM pg_attribute WHERE attrelid = oid AND attname = 'tag')");
}

// The database computes the column, so it is right after each release's writes and restores, and no backup has it.
// All other users of the table would queue behind a lock that waits.
void add_tag_column(sql_connection& connection) {
  if (uses_sqlite(connection)) return;
  const tag_terms terms = terms_of_values(connection);
  connection.execute_script(
      concat({"SET LOCAL lock_timeout = '500ms'; ALTER TABLE troupe_values SET (fillfactor = 90), ",
              "ADD COLUMN IF NOT EXISTS tag BYTEA GENERATED ALWAYS AS (CASE WHEN ",
              terms.is_work_row, " OR ", terms.is_vacancy_row, " THEN ", terms.tag,
              " END) STORED; SET LOCAL lock_timeout TO DEFAULT"}));
}

// It converts nothing, since that would lock the table for as long as the caller's transaction lasts.
void create_key_indexes(sql_connection& connection) {
  apply_plan(connection, plan_indexes(connection, false), "");
}

bool needs_index_build(sql_connection& connection) {
  const index_plan plan = plan_indexes(connection, true);
  return !plan.missing.empty() || !plan.obsolete.empty();
}

bool build_key_indexes(sql_connection& connection) {
  if (uses_sqlite(connection) || is_pooled(connection)) {
    connection.exclusive_transaction(
        [&] { apply_plan(connection, plan_indexes(connection, true), ""); });
    return true;
  }
  // The number of the lock is "troupei" in ASCII.
  if (connection.execute("SELECT 1 WHERE pg_try_advisory_lock(32776920335672681)").empty())
    return false;
  apply_plan(connection, plan_indexes(connection, true), "CONCURRENTLY ");
  return true;
}

}  // namespace troupe::store
