#include "runtime/cluster/keys/vacant_keys.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/cluster/keys/kept_requests.hpp"
#include "actors/cluster/keys/key_janitor.hpp"
#include "actors/cluster/keys/key_rows.hpp"
#include "actors/cluster/keys/outbox_call.hpp"
#include "runtime/cluster/keys/pending_queries.hpp"
#include "runtime/store/catalog.hpp"
#include "runtime/store/key_indexes.hpp"
#include "runtime/store/leases.hpp"

namespace troupe::cluster {
namespace {

constexpr std::int64_t max_swept_keys = 256;
constexpr std::int64_t max_walked_leases = 1000;
constexpr std::size_t max_swept_rows = 5000;  // of one statement

// These are about the lease `name`. A key in use may have very many rows, so its state is looked up first.
constexpr std::string_view lease_has_content = R"((
    EXISTS (SELECT 1 FROM troupe_values WHERE lease = name AND key = 'state') OR
    EXISTS (SELECT 1 FROM troupe_values WHERE lease = name AND substr(key, 1, 8) NOT IN ('requests', 'response')
      AND (key <> 'timers' OR length(value) > 0))))";
constexpr std::string_view lease_has_positions =
    "EXISTS (SELECT 1 FROM troupe_values WHERE lease = name AND key LIKE 'requests-from/%')";
constexpr std::string_view lease_has_pages =
    "EXISTS (SELECT 1 FROM troupe_values WHERE lease = name AND key LIKE 'requests/%')";

std::string as_sql_flag(std::string_view condition) {
  return concat({"CASE WHEN ", condition, " THEN 1 ELSE 0 END"});
}

/// One transaction over some keys, which no node can claim or write meanwhile.
class key_sweep {
 public:
  key_sweep(store::sql_connection& connection, std::int64_t now_ms)
      : connection_(connection), now_ms_(now_ms) {}

  /// Returns whether the next sweep should follow at once. That is a waste while most keys wait for sends.
  bool run(const std::vector<std::string>& leases, bool has_more) {
    store::prefer_index_order(connection_);
    std::vector<candidate> keys = lock(leases);
    std::set<std::string> receivers;
    for (const candidate& key : keys) {
      if (key.has_positions && key.is_tagged()) receivers.insert(key.term.name);
    }
    if (!receivers.empty()) addressed_ = find_addressed_keys(connection_, receivers);
    floor_ = store::lease_floor(connection_);
    std::uint64_t next_floor = floor_;
    std::vector<std::string> expired;
    std::vector<store::leased_value> retagged;
    for (candidate& key : keys) {
      if (key.requests >= tag_after(std::chrono::milliseconds(1))) continue;  // It was used again.
      next_floor = std::max(next_floor, key.term.fencing);
      if (const std::optional<std::string> tag = next_tag(key)) {
        key.requests = concat({*tag, without_index_tag(key.requests)});
        retagged.push_back({key.term, "requests", {key.requests}});
      } else {
        expired.push_back(key.term.name);
      }
    }
    if (next_floor > floor_) store::set_lease_floor(connection_, next_floor);
    if (!retagged.empty()) store::write_leased_values(connection_, std::move(retagged));
    return !delete_keys(expired) || (has_more && 2 * addressed_.size() <= keys.size());
  }

 private:
  struct candidate {
    store::lease_term term;
    std::string requests;  // that row
    bool has_content = false;
    bool has_positions = false;
    bool has_pages = false;

    [[nodiscard]] bool is_tagged() const {
      return without_index_tag(requests).size() < requests.size();
    }
  };

  store::sql_rows execute_for(std::string_view before, const std::vector<std::string>& names,
                              std::string_view after = {}) {
    if (names.empty()) return {};
    return connection_.execute_list(
        concat({before, " IN (", store::parameter_list(1, names.size()), ") ", after}),
        std::vector<store::sql_value>(names.begin(), names.end()));
  }

  std::vector<candidate> lock(const std::vector<std::string>& leases) {
    const std::vector<std::string> locked = store::first_column(
        execute_for("SELECT name FROM troupe_leases WHERE name", leases,
                    store::uses_sqlite(connection_) ? "" : "FOR UPDATE SKIP LOCKED"));
    const std::string select =
        concat({"SELECT name, fencing, ",
                "(SELECT value FROM troupe_values WHERE lease = name AND key = 'requests'), ",
                as_sql_flag(lease_has_content), ", ", as_sql_flag(lease_has_positions), ", ",
                as_sql_flag(lease_has_pages), " FROM troupe_leases WHERE name"});
    std::vector<candidate> keys;
    for (const auto& row : execute_for(select, locked)) {
      keys.push_back({.term = {row.at(0), std::stoull(row.at(1))},
                      .requests = row.at(2),
                      .has_content = row.at(3) == "1",
                      .has_positions = row.at(4) == "1",
                      .has_pages = row.at(5) == "1"});
    }
    return keys;
  }

  [[nodiscard]] std::string tag_after(duration time) const {
    return index_tag(tag_kind::vacancy, {}, now_ms_ + time / std::chrono::milliseconds(1));
  }

  /// Returns `nullopt` if the key can go.
  [[nodiscard]] std::optional<std::string> next_tag(const candidate& key) const {
    if (key.has_content) return "";
    if (!key.is_tagged())
      return tag_after(key.has_pages ? kept_requests::retention : vacant_key_retention);
    if (addressed_.contains(key.term.name)) return tag_after(vacant_key_retention);
    // A claim that is under way has read the present floor.
    if (key.term.fencing > floor_) return tag_after(key_janitor::sweep_period / 2);
    return std::nullopt;
  }

  /// Both return whether all are gone.
  bool delete_rows(const std::string& condition, const std::vector<std::string>& names) {
    const std::string before =
        concat({"DELETE FROM troupe_values WHERE (lease, key) IN (SELECT lease, key FROM "
                "troupe_values WHERE ",
                condition});
    return execute_for(before, names,
                       concat({"LIMIT ", std::to_string(max_swept_rows), ") RETURNING 1"}))
               .size() < max_swept_rows;
  }
  bool delete_keys(const std::vector<std::string>& leases) {
    std::vector<std::string> positions;
    positions.reserve(leases.size());
    for (const std::string& lease : leases)
      positions.push_back(concat({kept_requests::outbox_prefix, outbox_name_of(lease)}));
    if (!delete_rows(concat({store::is_position_row, " AND key"}), positions) ||
        !delete_rows("key <> 'requests' AND lease", leases))
      return false;
    execute_for("DELETE FROM troupe_values WHERE lease", leases);
    execute_for("DELETE FROM troupe_leases WHERE name", leases);
    return true;
  }

  store::sql_connection& connection_;
  std::int64_t now_ms_;
  std::uint64_t floor_ = 0;
  std::set<std::string> addressed_;
};

// Only a node claims a lease for no time, and as an owner with such a name.
std::vector<std::string> walk_to_untagged_keys(store::sql_connection& connection,
                                               const std::vector<std::string>& services,
                                               std::string& cursor) {
  const std::string is_untagged =
      concat({"expires_ms = 0 AND owner LIKE '%#%' AND NOT ", lease_has_content,
              " AND NOT EXISTS (SELECT 1 FROM troupe_values WHERE lease = name AND ",
              store::tag_terms_of(connection).is_vacancy_row, ")"});
  const store::sql_rows rows =
      connection.execute(concat({"SELECT name, ", as_sql_flag(is_untagged),
                                 " FROM (SELECT * FROM troupe_leases WHERE name > $1 ORDER BY name "
                                 "LIMIT $2) page ORDER BY name"}),
                         {cursor, max_walked_leases});
  cursor = std::ssize(rows) < max_walked_leases ? "" : rows.back().at(0);
  std::vector<std::string> found;
  for (const auto& row : rows) {
    const std::size_t colon = row.at(0).find(':');
    if (row.at(1) == "1" && colon != std::string::npos &&
        std::ranges::count(services, row[0].substr(0, colon)) > 0)
      found.push_back(row[0]);
  }
  return found;
}

}  // namespace

store_response sweep_vacant_keys(store::sql_connection& connection, const store_request& sweep) {
  const std::string end = index_tag(tag_kind::vacancy, {}, sweep.time_ms);
  const std::string start = index_tag(tag_kind::vacancy, {}, 0);
  connection.begin_snapshot();
  store::prefer_index_order(connection);
  const store::tag_terms terms = store::tag_terms_of(connection);
  std::vector<std::string> leases = store::first_column(connection.execute(
      concat(
          {"SELECT lease FROM troupe_values WHERE ", terms.is_vacancy_row, " AND ", terms.tag,
           " BETWEEN $1 AND $2 AND (SELECT 1 FROM troupe_leases WHERE name = lease) = 1 ORDER BY ",
           terms.tag, " LIMIT $3"}),
      {store::blob{start}, store::blob{end}, max_swept_keys}));
  std::string cursor = sweep.value;
  bool has_more = std::ssize(leases) == max_swept_keys;
  if (!has_more) {
    const std::vector<std::string> untagged =
        walk_to_untagged_keys(connection, sweep.names, cursor);
    leases.insert(leases.end(), untagged.begin(), untagged.end());
    has_more = !untagged.empty() && !cursor.empty();
  }
  connection.execute_script("COMMIT");
  if (!leases.empty())
    connection.exclusive_transaction(
        [&] { has_more = key_sweep(connection, sweep.time_ms).run(leases, has_more); });
  return {.value = std::move(cursor), .has_more = has_more};
}

}  // namespace troupe::cluster
