#pragma once

#include <troupe/module/thread_clock.hpp>
#include <troupe/store.hpp>

#include "runtime/modules/privacy/row_search.hpp"

// Erases and expires rows. The search holds up no writer, and each transaction changes a few hundred rows.
// Work that breaks off is finished by doing it again.

namespace troupe::privacy {

struct changed_rows {
  std::map<std::string, std::size_t> counts;  // by table, without those that a cascade has removed
  selection held;
  std::vector<std::string> problems;  // One table that fails does not stop the others.
  bool has_missed_rows = false;       // They were gone or different by their turn.
};

[[nodiscard]] changed_rows erase_rows(const durable_store& database, const catalog& data,
                                      const thread_clock& clock, const subject_matcher& subject);
/// The same within a transaction of the caller, who is alone in the database. It throws at the first problem.
[[nodiscard]] changed_rows erase_rows_within(sql_connection& connection, const catalog& data,
                                             const subject_matcher& subject,
                                             const std::string& spared_table);
[[nodiscard]] changed_rows expire_rows(const durable_store& database, const catalog& data,
                                       const thread_clock& clock,
                                       const std::function<bool()>& should_stop);

/// Writes a SQLite database anew and empties its log, so that its files keep nothing of deleted rows.
[[nodiscard]] error scrub_files(const durable_store& database, const thread_clock& clock);

/// Blocks, for other processes, whose progress the database does not signal. Returns false if no time has passed,
/// as on a simulated node that has crashed.
bool pause_for(const thread_clock& clock, duration time);

}  // namespace troupe::privacy
