#pragma once

// What a module keeps through `troupe store restore`, which otherwise takes its tables back to the backup.
// Set `module_declaration::restore`. docs/guides/store.md is the guide.

#include <troupe/module_declaration.hpp>
#include <troupe/sql.hpp>

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

namespace troupe {

struct options;

/// A restore that has loaded the backup, and is not committed yet.
///
/// The temporary table `troupe_later_records` lists the audit records that the backup lacks, and that were added to
/// its log: their `sequence`, their `action`, and their `former` number.
struct restore_context {
  store::sql_connection& connection;  // within the transaction of the restore
  const options& settings;
  std::span<const module_declaration* const> modules;  // of the program
  std::int64_t backup_time_ms = 0;
  std::int64_t last_common_record = 0;  // up to which the two audit logs were the same
  // The log of the database went on from that of the backup, so its records have kept their numbers and seals.
  bool is_log_continued = false;
  // Brings the tables of all modules to the versions of the program. Those of this module have them already.
  std::function<void()> upgrade_tables = {};
  // Call it often in long work. It throws if the user interrupts.
  std::function<void(const std::string& table)> progress = {};
};

/// The texts are printed. They must name nobody, since the notes also enter the audit log.
struct restore_outcome {
  std::vector<std::string> notes = {};
  std::vector<std::string> warnings = {};
  bool has_erased = false;  // The file of SQLite is then written anew.
};

struct restore_rules {
  // Each is copied to the temporary table `troupe_kept_NAME` before the restore, with the columns that it has then.
  // The copy is empty if the database lacks the table.
  std::vector<std::string> kept_tables;
  // Mends the restored tables. If it throws `sql_error`, the restore fails and changes nothing.
  std::function<restore_outcome(const restore_context&)> apply;
};

}  // namespace troupe
