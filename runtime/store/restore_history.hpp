#pragma once

#include "runtime/store/maintenance.hpp"

namespace troupe::store {

/// Carries what came after a backup through its restore: the audit log, and what the `restore_rules` of modules keep.
/// It works within the transaction of the restore, so no backup is ever visible without them.
///
///   continued   backup 1 2 3       database 1 2 3 4 5   gives 1 2 3 4 5, with the same hashes
///   parted      backup 1 2 3 4     database 1 2 a b     gives 1 2 3 4 a b, where a and b are chained anew
class restore_history {
 public:
  /// Copies from the database before it is changed. The arguments must outlive it.
  restore_history(sql_connection& connection, const restore_request& request);

  /// Call it once the rows of the backup are loaded. It ends with the audit record of the restore.
  /// That names the `log_damage` from before it, since a mended or newly chained log no longer shows it.
  [[nodiscard]] restore_outcome carry_over(const backup_summary& backup, bool is_same_store,
                                           const std::string& log_damage);

 private:
  void keep(const std::string& table);
  void upgrade_tables(bool of_all_modules);
  [[nodiscard]] bool is_log_continued() const;
  void continue_log(std::int64_t last_common);
  void append_parted_log(std::int64_t last_common);
  void mend_head(bool prefers_kept);
  void apply_rules(const restore_context& context, restore_outcome& out);

  sql_connection& connection_;
  const restore_request& request_;
  table_set kept_;
};

}  // namespace troupe::store
