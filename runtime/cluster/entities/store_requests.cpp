#include "runtime/cluster/entities/store_requests.hpp"

#include <troupe/personal_data.hpp>

#include "actors/cluster/entities/kept_requests.hpp"
#include "actors/cluster/entities/key_rows.hpp"
#include "runtime/cluster/entities/old_requests.hpp"
#include "runtime/cluster/entities/pending_queries.hpp"
#include "runtime/cluster/entities/vacant_keys.hpp"
#include "runtime/cluster/membership/member_marks.hpp"
#include "runtime/cluster/membership/split_row.hpp"
#include "runtime/store/catalog.hpp"
#include "runtime/store/key_indexes.hpp"
#include "runtime/store/leases.hpp"
#include "runtime/store/maintenance.hpp"
#include "runtime/store/migrations.hpp"

namespace troupe::cluster {

namespace {

// They refer to the request.
void add_values_of(const store_request& write, std::vector<store::leased_value>& values) {
  const store::lease_term term{write.lease, write.fencing};
  const bool erases = write.kind == store_request::action::erase_key;
  const present_rows& present = write.present;
  if (!erases && !write.keeps_state)
    values.push_back({term, "state", {write.value}, present.state});
  if (write.timers && !(erases && write.timers->empty()))
    values.push_back({term, "timers", {*write.timers}, present.timers});
  for (const auto& [name, row] : write.rows) {
    const bool is_present = name.starts_with(kept_requests::outbox_prefix)
                                ? present.outboxes
                                : present.requests && name == kept_requests::senders_row;
    values.push_back({term, name, {row}, is_present});
  }
}

void write_one_key(store::sql_connection& connection, const store_request& write) {
  std::vector<store::leased_value> values;
  add_values_of(write, values);
  std::vector<std::string> deleted = write.names;
  if (write.kind == store_request::action::erase_key) {
    deleted.emplace_back("state");
    if (!write.timers || write.timers->empty()) deleted.emplace_back("timers");
  }
  store::replace_values(connection, deleted, std::move(values));
  if (!write.erases_letters || has_legal_hold(connection)) return;
  connection.execute(
      "DELETE FROM troupe_values WHERE lease = $1 AND key BETWEEN $2 AND $3 AND fencing <= $4",
      {write.lease, dead_letter_row(0, 0), dead_letter_row(INT64_MAX, 0),
       static_cast<std::int64_t>(write.fencing)});
}

std::uint64_t latest_fencing(store::sql_connection& connection, const std::string& lease) {
  const auto rows =
      connection.execute("SELECT fencing FROM troupe_leases WHERE name = $1", {lease});
  return rows.empty() ? 0 : std::stoull(rows.front().at(0));
}

// A key may have millions of other rows.
constexpr auto rows_of_claim =
    std::to_array<std::string_view>({"key IN ('state', 'timers', 'requests')", page_rows,
                                     large_page_rows, "key BETWEEN 'watches/0' AND 'watches/2'"});

std::vector<store_response> claim_keys(store::sql_connection& connection,
                                       std::span<const store_request> claims,
                                       const std::string& owner) {
  std::set<std::string> names;
  for (const store_request& claim : claims) names.insert(claim.lease);
  auto taken = store::take_leases(connection, names, owner, rows_of_claim);
  std::vector<store_response> responses;
  for (const store_request& claim : claims) {
    store::taken_lease& key = taken.at(claim.lease);
    auto state = key.values.extract("state");
    responses.push_back({.fencing = key.fencing, .rows = std::move(key.values)});
    if (state) responses.back().value = std::move(state.mapped());
  }
  return responses;
}

store_response identify_store(store::sql_connection& connection, bool has_own_clock) {
  store_response response{.value = store::store_id(connection)};
  for (const auto& [row, mark] : read_member_marks(connection))
    response.last_mark_ms = std::max(response.last_mark_ms.value_or(0), mark.time_ms);
  if (has_own_clock) response.time_ms = store::database_time_ms(connection);
  return response;
}

template <class Work>
result<store_response> query_for(const store_request& request, store::database& pool,
                                 const Work& work) {
  return pool.query([&](store::sql_connection& connection) {
    const std::uint64_t generation = pool.run_of(connection).generation;
    store_response response;
    if (generation == request.generation || !request.needs_generation())
      response = work(connection);
    response.generation = generation;
    for (store_response& each : response.of_group) each.generation = generation;
    return response;
  });
}

}  // namespace

result<store_response> claim_keys_in(store::database& pool,
                                     const std::vector<store_request>& claims,
                                     const std::string& owner) {
  return query_for(claims.front(), pool, [&](store::sql_connection& connection) {
    return store_response{.of_group = claim_keys(connection, claims, owner)};
  });
}

result<store_response> execute_in(store::database& pool, const store_request& request,
                                  const std::string& owner, duration lease_time) {
  using action = store_request::action;
  const store::lease_term term{request.lease, request.fencing};
  return query_for(request, pool, [&](store::sql_connection& connection) {
    store_response response{.fencing = request.fencing};
    switch (request.kind) {
      case action::identify:
        return identify_store(connection, pool.run_of(connection).generation != 0);
      case action::acquire:
        response.fencing = store::acquire_lease(connection, term.name, owner, lease_time);
        break;
      case action::renew: store::renew_lease(connection, term, lease_time); break;
      case action::release: store::release_lease(connection, term); break;
      case action::write_key:
      case action::erase_key: write_one_key(connection, request); break;
      case action::read_rows:
        response.rows = store::read_values(connection, term.name, request.names);
        break;
      case action::read_fencing: response.fencing = latest_fencing(connection, term.name); break;
      case action::find_due_keys:
      case action::find_watches:
        connection.begin_snapshot();
        response = (request.kind == action::find_watches ? find_watches : find_due_keys)(connection,
                                                                                         request);
        connection.execute_script("COMMIT");
        break;
      case action::sweep_keys: return sweep_keys(connection, request);
      case action::decide_split: response.verdict = decide_split(connection, *request.split); break;
      case action::build_indexes: response.has_more = !store::build_key_indexes(connection); break;
      case action::claim_key:
        response = std::move(claim_keys(connection, {&request, 1}, owner).front());
        break;
    }
    return response;
  });
}

result<store_response> build_indexes_in(store::database& pool, const store_section& settings,
                                        const store_request& request) {
  result<store_response> plan = query_for(request, pool, [&](store::sql_connection& connection) {
    store_response found{.has_more = store::needs_index_build(connection)};
    if (!found.has_more && store::lacks_tag_column(connection))
      found.value = "add the column `tag` to troupe_values; `troupe help store` says how";
    return found;
  });
  if (!plan || !plan->has_more) return plan;
  store::database patient = store::database_as_it_is(settings, index_build_time);
  result<store_response> built = execute_in(patient, request, {}, {});
  if (built) built->generation = plan->generation;  // That of a simulation is known only to `pool`.
  return built;
}

result<store_response> write_keys_in(store::database& pool,
                                     const std::vector<store_request>& writes) {
  std::vector<store::leased_value> values;
  values.reserve(2 * writes.size());
  for (const store_request& write : writes) add_values_of(write, values);
  return query_for(writes.front(), pool, [&](store::sql_connection& connection) {
    try {
      store::replace_values(connection, {}, std::move(values));
    } catch (const store::sql_error& failure) {
      if (failure.code != errc::fenced || writes.size() == 1) throw;
      // The pool counts fenced writes by their text. This one counts when its key is alone.
      throw store::sql_error(errc::fenced, "a key of the group has another owner");
    }
    return store_response{};
  });
}

}  // namespace troupe::cluster
