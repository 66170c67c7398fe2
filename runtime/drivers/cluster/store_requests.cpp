#include "runtime/drivers/cluster/store_requests.hpp"

#include "actors/cluster/kept_requests.hpp"
#include "runtime/drivers/store/leases.hpp"
#include "runtime/drivers/store/migrations.hpp"

namespace troupe::cluster {

namespace {

// They refer to the request.
void add_values_of(const store_request& write, std::vector<store::leased_value>& values) {
  const store::lease_term term{write.lease, write.fencing};
  const bool erases = write.kind == store_request::action::erase_key;
  if (!erases && !write.keeps_state) values.push_back({term, "state", {write.value}});
  if (write.timers && !(erases && write.timers->empty()))
    values.push_back({term, "timers", {*write.timers}});
  for (const auto& [name, row] : write.rows) values.push_back({term, name, {row}});
}

void write_one_key(store::sql_connection& connection, const store_request& write) {
  std::vector<store::leased_value> values;
  add_values_of(write, values);
  if (write.kind == store_request::action::write_key)
    return store::write_leased_values(connection, std::move(values));
  std::vector<std::string> deleted{"state"};
  if (!write.timers || write.timers->empty()) deleted.emplace_back("timers");
  store::replace_values(connection, deleted, std::move(values));
}

std::vector<store_response> claim_keys(store::sql_connection& connection,
                                       std::span<const store_request> claims,
                                       const std::string& owner) {
  std::set<std::string> names;
  for (const store_request& claim : claims) names.insert(claim.lease);
  auto taken = store::take_leases(connection, names, owner, kept_requests::outbox_prefix);
  std::vector<store_response> responses;
  for (const store_request& claim : claims) {
    store::taken_lease& key = taken.at(claim.lease);
    auto state = key.values.extract("state");
    responses.push_back({.fencing = key.fencing, .rows = std::move(key.values)});
    if (state) responses.back().value = std::move(state.mapped());
  }
  return responses;
}

}  // namespace

result<store_response> claim_keys_in(store::database& pool,
                                     const std::vector<store_request>& claims,
                                     const std::string& owner) {
  return pool.query([&](store::sql_connection& connection) {
    return store_response{.of_group = claim_keys(connection, claims, owner)};
  });
}

result<store_response> execute_in(store::database& pool, const store_request& request,
                                  const std::string& owner, duration lease_time) {
  using action = store_request::action;
  const store::lease_term term{request.lease, request.fencing};
  return pool.query([&](store::sql_connection& connection) {
    store_response response{.fencing = request.fencing};
    switch (request.kind) {
      case action::identify: response.value = store::store_id(connection); break;
      case action::acquire:
        response.fencing = store::acquire_lease(connection, term.name, owner, lease_time);
        break;
      case action::renew: store::renew_lease(connection, term, lease_time); break;
      case action::release: store::release_lease(connection, term); break;
      case action::write_key:
      case action::erase_key: write_one_key(connection, request); break;
      case action::read_row:
        response.value = store::read_value(connection, term.name, request.value);
        break;
      case action::find_timers:
        response.timers = store::find_values(connection, term.name, "timers", request.value);
        break;
      case action::claim_key:
        response = std::move(claim_keys(connection, {&request, 1}, owner).front());
        break;
    }
    return response;
  });
}

result<store_response> write_keys_in(store::database& pool,
                                     const std::vector<store_request>& writes) {
  std::vector<store::leased_value> values;
  for (const store_request& write : writes) add_values_of(write, values);
  return pool.query([&](store::sql_connection& connection) {
    try {
      store::write_leased_values(connection, values);
    } catch (const store::sql_error& failure) {
      if (failure.code != errc::fenced || writes.size() == 1) throw;
      // The pool counts fenced writes by their text. This one counts when it is repeated alone.
      throw store::sql_error(errc::fenced, "a key of the group has another owner");
    }
    return store_response{};
  });
}

}  // namespace troupe::cluster
