#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/restore.hpp>
#include <troupe/sql.hpp>

#include <map>
#include <string>
#include <vector>

#include "actors/modules/models/trust.hpp"

// The tables of the registry. Nothing in them is believed: each node verifies what it reads.

namespace troupe::models {

using store::sql_connection;

[[nodiscard]] std::vector<std::string> table_names();
[[nodiscard]] std::vector<migration> migrations();
/// A key that was revoked after the backup stays so.
[[nodiscard]] restore_rules keep_revocations();

struct version_row {
  std::string name;
  std::string version;
  result<manifest> described;
  std::int64_t added_ms = 0;
  bool is_removed = false;  // The row stays, so that a version never stands for other bytes.
};

/// All of the registry but the bytes of the files.
struct catalogue {
  std::vector<version_row> versions = {};  // in the order in which they were added
  trust rules = {};
  std::map<std::string, std::string> active = {};  // only of the models that were asked for

  /// Also finds a version that was removed. Returns null if there never was one.
  [[nodiscard]] const version_row* find(const std::string& name, const std::string& version) const;
  /// Returns the manifest of a version, or why it must not be loaded.
  [[nodiscard]] result<manifest> admitted(const std::string& name,
                                          const std::string& version) const;
};

/// Adds what the store says about keys and lowest versions to `configured`. Its keys count only if that
/// has none.
[[nodiscard]] catalogue read_catalogue(sql_connection& connection, trust configured);
[[nodiscard]] std::vector<std::string> read_files(sql_connection& connection,
                                                  const manifest& described);

void write_version(sql_connection& connection, const manifest& described, const model_files& files);
void remove_version(sql_connection& connection, const std::string& name,
                    const std::string& version);
/// A key that was revoked stays so.
void write_key(sql_connection& connection, const std::string& id, const std::string& line,
               bool is_revoked);
void write_lowest_version(sql_connection& connection, const std::string& name,
                          const std::string& version);

}  // namespace troupe::models
