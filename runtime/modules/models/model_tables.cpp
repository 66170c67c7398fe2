#include "runtime/modules/models/model_tables.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::models {

std::vector<std::string> table_names() {
  return {"model_versions", "model_files", "model_keys", "model_lowest_versions"};
}

std::vector<migration> migrations() {
  const auto files_with = [](const std::string& bytes_type) {
    return std::string("CREATE TABLE model_files (name TEXT NOT NULL, version TEXT NOT NULL, ")
        .append("position BIGINT NOT NULL, bytes ")
        .append(bytes_type)
        .append(" NOT NULL, PRIMARY KEY (name, version, position))");
  };
  return {{.sql = R"(
      CREATE TABLE model_versions (name TEXT NOT NULL, version TEXT NOT NULL, manifest TEXT NOT NULL,
                                   added_ms BIGINT NOT NULL, removed BIGINT NOT NULL,
                                   PRIMARY KEY (name, version));
      CREATE TABLE model_keys (id TEXT PRIMARY KEY, public_key TEXT NOT NULL, revoked BIGINT NOT NULL);
      CREATE TABLE model_lowest_versions (name TEXT PRIMARY KEY, version TEXT NOT NULL))",
           .sqlite = files_with("BLOB"),
           .postgresql = files_with("BYTEA")}};
}

restore_rules keep_revocations() {
  const auto revoke_again = [](const restore_context& restore) {
    const auto keys = restore.connection.execute(
        "SELECT id, public_key FROM troupe_kept_model_keys WHERE revoked <> 0 AND id NOT IN "
        "(SELECT id FROM model_keys WHERE revoked <> 0)");
    for (const auto& row : keys) write_key(restore.connection, row.at(0), row.at(1), true);
    restore_outcome out;
    if (!keys.empty()) {
      out.notes.push_back(concat(
          {"Revocations of keys since the backup: ", std::to_string(keys.size()), " kept."}));
    }
    // The backup may have no version that a later bound allows.
    for (const auto& row : restore.connection.execute(
             "SELECT name, version FROM troupe_kept_model_lowest_versions EXCEPT "
             "SELECT name, version FROM model_lowest_versions")) {
      out.notes.push_back(
          concat({"The restore has undone `models lowest ", row.at(0), " ", row.at(1), "`."}));
    }
    return out;
  };
  return {{"model_keys", "model_lowest_versions"}, revoke_again};
}

const version_row* catalogue::find(const std::string& name, const std::string& version) const {
  const auto found = std::ranges::find_if(
      versions, [&](const version_row& row) { return row.name == name && row.version == version; });
  return found == versions.end() ? nullptr : &*found;
}

result<manifest> catalogue::admitted(const std::string& name, const std::string& version) const {
  const version_row* row = find(name, version);
  if (row == nullptr || row->is_removed) {
    const std::string text = concat({"the registry has no version ", version, " of ", name});
    return error{errc::bad_input, clean_text(text.substr(0, 1000))};
  }
  if (auto problem = row->described ? rules.admit(*row->described) : error{}) return problem;
  return row->described;
}

catalogue read_catalogue(sql_connection& connection, trust configured) {
  catalogue out{.rules = std::move(configured)};
  const bool takes_keys = out.rules.keys.empty();
  for (const auto& row : connection.execute("SELECT id, public_key, revoked FROM model_keys")) {
    if (row.at(2) != "0") out.rules.revoked.insert(row[0]);
    if (const auto key = public_key::parse(row[1]); key && takes_keys)
      out.rules.keys.emplace(key_id_of(key->number), *key);
  }
  for (const auto& row : connection.execute("SELECT name, version FROM model_lowest_versions"))
    out.rules.lowest_versions.emplace(row.at(0), row.at(1));
  for (const auto& row : connection.execute("SELECT name, version, manifest, added_ms, removed "
                                            "FROM model_versions ORDER BY added_ms, version")) {
    result<manifest> described = manifest::parse(row.at(2));
    if (described && (described->name != row[0] || described->version != row[1]))
      described = error{errc::bad_input, "its manifest is that of another version"};
    out.versions.push_back(
        {row[0], row[1], std::move(described), std::stoll(row.at(3)), row.at(4) != "0"});
  }
  return out;
}

// The condition keeps a row that was made larger out of the memory.
std::vector<std::string> read_files(sql_connection& connection, const manifest& described) {
  std::vector<std::string> contents;
  for (auto& row : connection.execute(
           "SELECT bytes FROM model_files WHERE name = $1 AND version = $2 AND length(bytes) <= $3 "
           "ORDER BY position LIMIT 9",
           {described.name, described.version,
            static_cast<std::int64_t>(described.total_bytes())})) {
    contents.push_back(std::move(row.at(0)));
  }
  return contents;
}

void write_version(sql_connection& connection, const manifest& described,
                   const model_files& files) {
  remove_version(connection, described.name, described.version);
  connection.execute(
      "INSERT INTO model_versions (name, version, manifest, added_ms, removed) VALUES ($1, $2, $3, "
      "troupe_now(), 0) ON CONFLICT (name, version) DO UPDATE SET manifest = excluded.manifest, "
      "removed = 0",
      {described.name, described.version, described.text()});
  std::int64_t position = 0;
  for (const model_file& file : files) {
    connection.execute(
        "INSERT INTO model_files (name, version, position, bytes) VALUES ($1, $2, $3, $4)",
        {described.name, described.version, position++, store::blob{file.bytes}});
  }
}

void remove_version(sql_connection& connection, const std::string& name,
                    const std::string& version) {
  connection.execute("DELETE FROM model_files WHERE name = $1 AND version = $2", {name, version});
  connection.execute("UPDATE model_versions SET removed = 1 WHERE name = $1 AND version = $2",
                     {name, version});
}

void write_key(sql_connection& connection, const std::string& id, const std::string& line,
               bool is_revoked) {
  connection.execute(
      "INSERT INTO model_keys (id, public_key, revoked) VALUES ($1, $2, 0) ON CONFLICT (id) DO "
      "NOTHING",
      {id, line});
  if (is_revoked) connection.execute("UPDATE model_keys SET revoked = 1 WHERE id = $1", {id});
}

void write_lowest_version(sql_connection& connection, const std::string& name,
                          const std::string& version) {
  connection.execute(
      "INSERT INTO model_lowest_versions (name, version) VALUES ($1, $2) ON CONFLICT (name) DO "
      "UPDATE "
      "SET version = excluded.version",
      {name, version});
}

}  // namespace troupe::models
