#pragma once

#include <troupe/sql.hpp>

#include <string_view>

// The partial indexes of `troupe_values` by which a cluster finds the work of its keys (actors/cluster/entities/key_rows.hpp).
// They change no result, so they have no version of the tables.
//
// Tags are indexed in one of two ways. The *value indexes* are on an expression of `value`; SQLite uses them, and so does
// PostgreSQL until it has the generated column `tag`. They rule out heap-only updates there, so an index on that column replaces them.

namespace troupe::store {

/// A statement uses an index only if it has these very words.
inline constexpr std::string_view is_letter_row = "substr(key, 1, 12) = 'dead-letter/'";
inline constexpr std::string_view is_position_row = "substr(key, 1, 14) = 'requests-from/'";
inline constexpr std::string_view is_watch_row = "substr(key, 1, 8) = 'watches/'";
struct tag_terms {
  std::string_view tag;
  std::string_view is_work_row;
  std::string_view is_vacancy_row;
};
/// Those for the indexes that the database has.
[[nodiscard]] tag_terms tag_terms_of(sql_connection& connection);

/// Until the transaction of the caller ends. PostgreSQL has no statistics for these indexes, and would otherwise read
/// and sort a whole range for one page of it.
void prefer_index_order(sql_connection& connection);

[[nodiscard]] bool has_key_indexes(sql_connection& connection);
/// These two are for a transaction of the caller. Writers wait meanwhile, and the first rewrites a table of PostgreSQL.
void add_tag_column(sql_connection& connection);
void create_key_indexes(sql_connection& connection);

/// Whether `build_key_indexes` has anything to do.
[[nodiscard]] bool needs_index_build(sql_connection& connection);
/// Also replaces the value indexes, unless the table is too large to get its column in about a second.
/// Lets writers go on if the database can. Returns false if another node is at it. The connection must be closed afterwards.
[[nodiscard]] bool build_key_indexes(sql_connection& connection);
/// Whether it is PostgreSQL without that column.
[[nodiscard]] bool lacks_tag_column(sql_connection& connection);

}  // namespace troupe::store
