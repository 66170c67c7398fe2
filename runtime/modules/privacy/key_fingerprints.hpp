#pragma once

#include <troupe/pseudonyms.hpp>
#include <troupe/sql.hpp>

#include <atomic>

// Which keys of pseudonyms have written to a store. Each has a row in troupe_settings, which needs no module
// and no migration, is part of each backup, and means nothing to earlier releases.

/// What the copies of one `address_pseudonyms` know about its warning.
struct troupe::address_pseudonyms::warning {
  std::function<void(const std::string&)> report = {};
  std::atomic<bool> is_reported = false;
  std::atomic<bool> has_searched = false;  // for pseudonyms of earlier releases, and found none
  std::atomic<std::int64_t> record = 0;    // in the audit log, unless that was rolled back

  /// Appends the audit record, and reports the text unless it has done so before.
  void raise(store::sql_connection& connection, const char* action, const std::string& detail,
             const std::string& text);
  void check_missing_key(store::sql_connection& connection);
};

namespace troupe::privacy {

struct recorded_keys {
  std::vector<std::string> fingerprints = {};
  bool has_older_rows = false;  // They may have pseudonyms of keys that nobody has recorded.
};

/// 16 hexadecimal digits that do not reveal the key. There must be a key.
[[nodiscard]] std::string key_fingerprint(const address_pseudonyms& pseudonyms);

[[nodiscard]] recorded_keys read_recorded_keys(store::sql_connection& connection);

}  // namespace troupe::privacy
