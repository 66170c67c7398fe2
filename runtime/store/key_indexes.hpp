#pragma once

#include <troupe/sql.hpp>

#include <string_view>

// The partial indexes of `troupe_values` by which a cluster finds the work of its keys (actors/cluster/keys/key_rows.hpp).
// They change no result, so they have no version of the tables, and older releases keep them up to date unawares.

namespace troupe::store {

/// A statement uses an index only if it has these very words.
inline constexpr std::string_view tag_of_row = "substr(value, 1, 19)";
inline constexpr std::string_view is_work_row = "key = 'timers' AND length(value) > 0";
inline constexpr std::string_view is_letter_row = "substr(key, 1, 12) = 'dead-letter/'";
inline constexpr std::string_view is_position_row = "substr(key, 1, 14) = 'requests-from/'";
[[nodiscard]] std::string_view is_vacancy_row(const sql_connection& connection);

/// Until the transaction of the caller ends. PostgreSQL has no statistics for these indexes, and would otherwise read
/// and sort a whole range for one page of it.
void prefer_index_order(sql_connection& connection);

[[nodiscard]] bool has_key_indexes(sql_connection& connection);
/// Within a transaction of the caller. Writers wait meanwhile.
void create_key_indexes(sql_connection& connection);
/// Lets writers go on if the database can. Returns false if another node is at it. The connection must be closed afterwards.
[[nodiscard]] bool build_key_indexes(sql_connection& connection);

}  // namespace troupe::store
