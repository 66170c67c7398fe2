#pragma once

#include <troupe/pseudonyms.hpp>
#include <troupe/sql.hpp>

// Which keys of pseudonyms have written to a store. Each has a row in troupe_settings, which needs no module
// and no migration, is part of each backup, and means nothing to earlier releases.

namespace troupe::privacy {

struct recorded_keys {
  std::vector<std::string> fingerprints = {};
  bool has_older_rows = false;  // They may have pseudonyms of keys that nobody has recorded.
};

/// 16 hexadecimal digits that do not reveal the key. There must be a key.
[[nodiscard]] std::string key_fingerprint(const address_pseudonyms& pseudonyms);

[[nodiscard]] recorded_keys read_recorded_keys(store::sql_connection& connection);

}  // namespace troupe::privacy
