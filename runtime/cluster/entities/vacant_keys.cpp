#include "runtime/cluster/entities/vacant_keys.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>

#include "actors/cluster/entities/kept_requests.hpp"
#include "actors/cluster/entities/key_janitor.hpp"
#include "actors/cluster/entities/key_rows.hpp"
#include "actors/cluster/entities/outbox_call.hpp"
#include "runtime/cluster/entities/old_requests.hpp"
#include "runtime/cluster/entities/pending_queries.hpp"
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
constexpr std::string_view senders_row_of_lease =
    "(SELECT value FROM troupe_values WHERE lease = name AND key = 'requests')";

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
    std::vector<candidate> due = lock(leases);
    std::erase_if(due,
                  [this](const candidate& key) { return !is_due(key); });  // It was used again.
    old_requests requests(connection_, now_ms_);
    std::vector<candidate> keys;  // that remember no idempotency key
    for (candidate& key : due) {
      if (!sweep_requests(key, requests)) keys.push_back(std::move(key));
    }
    read_contents(keys);
    std::set<std::string> receivers;
    for (const candidate& key : keys) {
      if (key.has_positions && key.has_tag(tag_kind::vacancy)) receivers.insert(key.term.name);
    }
    if (!receivers.empty()) addressed_ = find_addressed_keys(connection_, receivers);
    floor_ = store::lease_floor(connection_);
    std::uint64_t next_floor = floor_;
    std::vector<std::string> expired;
    for (const candidate& key : keys) {
      next_floor = std::max(next_floor, key.term.fencing);
      if (const std::optional<std::string> tag = next_tag(key)) {
        retag(key, *tag);
      } else {
        expired.push_back(key.term.name);
      }
    }
    if (next_floor > floor_) store::set_lease_floor(connection_, next_floor);
    write_tags();
    return !delete_keys(expired) || has_rows_left_ ||
           (has_more && 2 * addressed_.size() <= due.size());
  }

 private:
  struct candidate {
    store::lease_term term;
    std::string requests;  // that row
    bool has_pages = false;
    bool has_archive = false;
    bool has_content = false;
    bool has_positions = false;

    [[nodiscard]] bool has_tag(tag_kind kind) const {
      return requests.starts_with(first_index_tag(kind));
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
        concat({"SELECT name, fencing, ", senders_row_of_lease, ", ",
                as_sql_flag(old_requests::has_pages()), ", ",
                as_sql_flag(old_requests::has_archive()), " FROM troupe_leases WHERE name"});
    std::vector<candidate> keys;
    for (const auto& row : execute_for(select, locked)) {
      keys.push_back({.term = {row.at(0), std::stoull(row.at(1))},
                      .requests = row.at(2),
                      .has_pages = row.at(3) == "1",
                      .has_archive = row.at(4) == "1"});
    }
    return keys;
  }

  // It may read all rows of a key, and so is not for one with an archive.
  void read_contents(std::vector<candidate>& keys) {
    std::map<std::string, candidate*> by_name;
    std::vector<std::string> names;
    for (candidate& key : keys) by_name[names.emplace_back(key.term.name)] = &key;
    const std::string select =
        concat({"SELECT name, ", as_sql_flag(lease_has_content), ", ",
                as_sql_flag(lease_has_positions), " FROM troupe_leases WHERE name"});
    for (const auto& row : execute_for(select, names)) {
      by_name.at(row.at(0))->has_content = row.at(1) == "1";
      by_name.at(row.at(0))->has_positions = row.at(2) == "1";
    }
  }

  [[nodiscard]] bool is_due(const candidate& key) const {
    const tag_kind kind =
        key.has_tag(tag_kind::kept_requests) ? tag_kind::kept_requests : tag_kind::vacancy;
    return key.requests < index_tag(kind, {}, now_ms_ + 1);
  }

  /// Returns whether the key still remembers idempotency keys. It is then tagged with the time of its next sweep.
  bool sweep_requests(const candidate& key, old_requests& requests) {
    std::optional<std::int64_t> next_ms;
    if (key.has_pages) next_ms = requests.sweep_pages(key.term.name);
    if (key.has_archive) {
      const bool is_done = requests.sweep_archive(key.term.name);
      has_rows_left_ |= !is_done;
      next_ms = std::min(next_ms.value_or(INT64_MAX),
                         is_done ? kept_requests::next_sweep_ms(now_ms_) : now_ms_ - 1);
    }
    if (next_ms) retag(key, index_tag(tag_kind::kept_requests, {}, *next_ms));
    return next_ms.has_value();
  }

  void retag(const candidate& key, const std::string& tag) {
    const std::optional<std::string> rest =
        kept_requests::without_old_responses(key.requests, now_ms_);
    retagged_.emplace_back(key.term, concat({tag, rest ? *rest : without_index_tag(key.requests)}));
  }
  void write_tags() {
    std::vector<store::leased_value> values;
    values.reserve(retagged_.size());
    for (const auto& [term, row] : retagged_) values.push_back({term, "requests", {row}});
    if (!values.empty()) store::write_leased_values(connection_, std::move(values));
  }

  [[nodiscard]] std::string tag_after(duration time) const {
    return index_tag(tag_kind::vacancy, {}, now_ms_ + time / std::chrono::milliseconds(1));
  }

  /// Returns `nullopt` if the key can go.
  [[nodiscard]] std::optional<std::string> next_tag(const candidate& key) const {
    if (key.has_content) return "";
    if (!key.has_tag(tag_kind::vacancy) || addressed_.contains(key.term.name))
      return tag_after(vacant_key_retention);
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
  std::vector<std::pair<store::lease_term, std::string>> retagged_;  // with their rows
  bool has_rows_left_ = false;
};

// Only a node claims a lease for no time, and as an owner with such a name.
std::vector<std::string> walk_to_untagged_keys(store::sql_connection& connection,
                                               const store_request& sweep, std::string& cursor) {
  const std::string finding = concat(
      {"CASE WHEN expires_ms <> 0 OR owner NOT LIKE '%#%' OR EXISTS (SELECT 1 FROM troupe_values ",
       "WHERE lease = name AND ", store::tag_terms_of(connection).is_vacancy_row,
       ") THEN 'skip' WHEN ", old_requests::has_pages(), " OR ", old_requests::has_archive(),
       " THEN 'sweep' WHEN ", lease_has_content, " THEN 'in use' ELSE 'sweep' END"});
  const store::sql_rows rows = connection.execute(
      concat({"SELECT name, ", finding, ", ", senders_row_of_lease,
              " FROM (SELECT * FROM troupe_leases WHERE name > $1 ORDER BY name ",
              "LIMIT $2) page ORDER BY name"}),
      {cursor, max_walked_leases});
  cursor = std::ssize(rows) < max_walked_leases ? "" : rows.back().at(0);
  std::vector<std::string> found;
  for (const auto& row : rows) {
    const std::size_t colon = row.at(0).find(':');
    if (row.at(1) == "skip" || colon == std::string::npos ||
        !std::ranges::contains(sweep.names, row[0].substr(0, colon)) ||
        (row[1] == "in use" && !kept_requests::without_old_responses(row.at(2), sweep.time_ms)))
      continue;
    found.push_back(row[0]);
    if (std::ssize(found) < max_swept_keys) continue;
    cursor = row[0];
    break;
  }
  return found;
}

std::vector<std::string> due_keys(store::sql_connection& connection, tag_kind kind,
                                  std::int64_t now_ms) {
  const std::string start = index_tag(kind, {}, 0);
  const std::string end = index_tag(kind, {}, now_ms);
  const store::tag_terms terms = store::tag_terms_of(connection);
  return store::first_column(connection.execute(
      concat(
          {"SELECT lease FROM troupe_values WHERE ", terms.is_vacancy_row, " AND ", terms.tag,
           " BETWEEN $1 AND $2 AND (SELECT 1 FROM troupe_leases WHERE name = lease) = 1 ORDER BY ",
           terms.tag, " LIMIT $3"}),
      {store::blob{start}, store::blob{end}, max_swept_keys}));
}

}  // namespace

store_response sweep_keys(store::sql_connection& connection, const store_request& sweep) {
  bool has_more = false;
  if (!sweep.lease.empty()) {
    connection.exclusive_transaction(
        [&] { has_more = !old_requests(connection, sweep.time_ms).sweep_archive(sweep.lease); });
    return {.has_more = has_more};
  }
  connection.begin_snapshot();
  store::prefer_index_order(connection);
  std::vector<std::string> leases;
  for (const tag_kind kind : {tag_kind::vacancy, tag_kind::kept_requests}) {
    const std::vector<std::string> due = due_keys(connection, kind, sweep.time_ms);
    leases.insert(leases.end(), due.begin(), due.end());
    has_more |= std::ssize(due) == max_swept_keys;
  }
  std::string cursor = sweep.value;
  if (!has_more) {
    const std::vector<std::string> untagged = walk_to_untagged_keys(connection, sweep, cursor);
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
