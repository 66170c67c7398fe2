#pragma once

#include <troupe/audit.hpp>

#include "runtime/store/database.hpp"

// The audit log, and the settings whose changes it records. Each record has the hash of the one before it.
// One more row has the number and the hash of the last record, which shows a deletion at the end.
//
// In a store with the tables of the module "privacy", a record has seals in place of its user and detail: salted
// hashes of texts that stand in another table. An erasure changes such a text and destroys its salt, and a
// further record vouches for what is left. See docs/decisions/0039.

namespace troupe::store {

inline constexpr const char* sealed_texts_table = "privacy_audit_texts";

struct audited_write {
  std::string id;
  std::int64_t time_ms = 0;
  audit_entry entry;
  std::optional<std::string> setting_value = {};  // for the setting that `entry.detail` names
  std::size_t public_bytes =
      0;                   // So many at the start of the detail name nobody and are not sealed.
  bool seals_user = true;  // false if the user is a pseudonym or no person
};

/// Appends the record within a transaction of the caller.
void append_record(sql_connection& connection, const audited_write& write);

/// Appends the record and changes the setting together. Does nothing if the log has the id already.
void apply_write(sql_connection& connection, const audited_write& write);

[[nodiscard]] std::optional<std::string> read_setting(sql_connection& connection,
                                                      const std::string& name);

/// See `durable_store::audit_records` and `verify_audit`.
[[nodiscard]] std::vector<audit_record> read_audit(sql_connection& connection, std::int64_t after);
[[nodiscard]] result<audit_verdict> verify_audit(database& source, const std::string& known_hash);

}  // namespace troupe::store
