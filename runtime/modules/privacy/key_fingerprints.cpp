#include "runtime/modules/privacy/key_fingerprints.hpp"

#include <troupe/audit.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>

#include "actors/modules/privacy/subject.hpp"

namespace troupe::privacy {
namespace {

// The name of a row is the prefix and a fingerprint or the mark. Its value is the version of this format.
constexpr std::string_view key_row_prefix = ":pseudonym_key_";
constexpr std::string_view older_rows_mark = "unrecorded";
constexpr std::string_view key_row_version = "1";

// Where releases without fingerprints have stored pseudonyms.
constexpr std::array tables_of_older_rows{
    "learning_findings", "learning_feedback", "alert_ledger",       "alert_outbox",
    "alert_history",     "privacy_blocked",   "privacy_audit_texts"};

// The search holds up all writers and must end within store.timeout, so it reads only the start of a large table.
bool may_hold_pseudonyms(store::sql_connection& connection, bool counts_large,
                         const std::string& table) {
  constexpr std::size_t max_rows = 10'000;
  const char* exists = connection.language() == store::dialect::sqlite
                           ? "SELECT 1 FROM sqlite_master WHERE name = $1"
                           : "SELECT 1 WHERE has_table_privilege(to_regclass($1), 'SELECT')";
  if (connection.execute(exists, {table}).empty()) return false;
  bool found = false;
  std::size_t rows = 0;
  connection.for_each_row(concat({"SELECT * FROM ", table, " LIMIT ", std::to_string(max_rows)}),
                          {}, [&](const std::vector<std::string>& row) {
                            ++rows;
                            found = found || std::ranges::any_of(row, has_pseudonym);
                          });
  return found || (counts_large && rows == max_rows);
}

bool may_have_older_rows(store::sql_connection& connection, bool counts_large) {
  return std::ranges::any_of(
      tables_of_older_rows,
      std::bind_front(may_hold_pseudonyms, std::ref(connection), counts_large));
}

std::string keys_text(const recorded_keys& keys) {
  return keys.fingerprints.empty() ? "unknown" : join(keys.fingerprints, ", ");
}

void insert_key_row(store::sql_connection& connection, std::string_view suffix) {
  connection.execute("INSERT INTO troupe_settings VALUES ($1, $2) ON CONFLICT DO NOTHING",
                     {concat({key_row_prefix, suffix}), store::blob{key_row_version}});
}

}  // namespace

// It is hashed again, so that no erasure takes it for the pseudonym of that address.
std::string key_fingerprint(const address_pseudonyms& pseudonyms) {
  return http::sha256_hex(concat({"troupe key 1:", pseudonyms.apply("192.0.2.0")})).substr(0, 16);
}

recorded_keys read_recorded_keys(store::sql_connection& connection) {
  recorded_keys keys;
  for (const auto& row : connection.execute("SELECT name, value FROM troupe_settings WHERE "
                                            "substr(name, 1, length($1)) = $1 ORDER BY name",
                                            {std::string(key_row_prefix)})) {
    std::string suffix = row.at(0).substr(key_row_prefix.size());
    if (suffix == older_rows_mark || row.at(1) != key_row_version) {
      keys.has_older_rows = true;
    } else {
      keys.fingerprints.push_back(std::move(suffix));
    }
  }
  return keys;
}

}  // namespace troupe::privacy

void troupe::address_pseudonyms::warning::raise(store::sql_connection& connection,
                                                const char* action, const std::string& detail,
                                                const std::string& text) {
  record = store::append_audit(connection, {"program", action, detail},
                               {.public_bytes = detail.size(), .seals_user = false});
  if (report && !is_reported.exchange(true)) report(text);
}

void troupe::address_pseudonyms::warning::check_missing_key(store::sql_connection& connection) {
  constexpr const char* action = "privacy missing key";
  if (record > 0 && !connection
                         .execute("SELECT 1 FROM troupe_audit WHERE sequence = $1 AND action = $2",
                                  {record.load(), action})
                         .empty())
    return;
  const privacy::recorded_keys keys = privacy::read_recorded_keys(connection);
  if (keys.fingerprints.empty() &&
      (has_searched || !privacy::may_have_older_rows(connection, false))) {
    has_searched = true;
    return;
  }
  const std::string others = privacy::keys_text(keys);
  raise(connection, action, concat({"the store has ", others}),
        concat({"privacy.pseudonym_key_file is not set, so real addresses are written to a store "
                "that has pseudonyms; set it to their key (fingerprint: ",
                others, ")"}));
}

void troupe::address_pseudonyms::record_key(store::sql_connection& connection) const {
  using namespace privacy;
  if (!warning_) return;
  if (!is_enabled()) return warning_->check_missing_key(connection);
  const std::string fingerprint = key_fingerprint(*this);
  const store::sql_rows known = connection.execute("SELECT 1 FROM troupe_settings WHERE name = $1",
                                                   {concat({key_row_prefix, fingerprint})});
  if (!known.empty()) return;
  const recorded_keys keys = read_recorded_keys(connection);
  const bool has_older_rows = keys.fingerprints.empty() && may_have_older_rows(connection, true);
  if (has_older_rows) insert_key_row(connection, older_rows_mark);
  insert_key_row(connection, fingerprint);
  if (keys.fingerprints.empty() && !has_older_rows) return;
  warning_->raise(
      connection, "privacy new key", concat({fingerprint, "; the store had ", keys_text(keys)}),
      concat({"privacy.pseudonym_key_file has the new fingerprint ", fingerprint,
              has_older_rows ? ", and the store may have pseudonyms of an unrecorded key"
                             : ", and the store has pseudonyms of " + keys_text(keys),
              "; under different keys repeats do not merge, and an erasure needs each key"}));
}
