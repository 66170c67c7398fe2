#pragma once

#include <troupe/privacy.hpp>

#include "runtime/modules/privacy/catalog.hpp"

// What an erasure leaves in privacy_erasures, so that a restore can repeat it: a salted hash. It does not show the
// subject, but confirms a guess, and a restore guesses everything that the backup names. See docs/decisions/0039.

namespace troupe::privacy {

struct erasure_mark {
  std::int64_t erasure = 0;
  std::int64_t time_ms = 0;
  std::string salt = {};    // Marks share it, so that a guess is hashed once for all of them.
  std::string digest = {};  // of a name in lower case, the bytes of an address, or a pseudonym
  std::int64_t name_bytes = 0;
  std::int64_t address_bytes = 0;
  std::string capitals = {};     // of a name, readable only with the name
  std::string fingerprint = {};  // of the key, if the digest is that of the address's pseudonym
  std::int64_t is_complete = 0;  // 1 once the tables are erased and no hold has spared a row

  auto columns() {
    return std::tie(erasure, time_ms, salt, digest, name_bytes, address_bytes, capitals,
                    fingerprint, is_complete);
  }
};

/// Leaves the mark of an erasure whose audit record is in the log.
void leave_mark(sql_connection& connection, const catalog& data, const std::string& subject,
                std::int64_t erasure);
/// Replaces any mark with its number.
void write_mark(sql_connection& connection, const erasure_mark& mark);

/// Returns the subject of each mark, or an empty text if no declared column names it. It is a pseudonym if the
/// address is not there, or needs another key.
[[nodiscard]] std::vector<std::string> find_marked_subjects(
    sql_connection& connection, const catalog& data, const std::vector<erasure_mark>& marks,
    const std::function<void(const std::string& table)>& progress);

[[nodiscard]] erased_subjects subjects_of_marks(const std::vector<erasure_mark>& marks,
                                                const address_pseudonyms& pseudonyms);

}  // namespace troupe::privacy
