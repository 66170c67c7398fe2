#include "runtime/drivers/cluster/store_requests.hpp"

#include "runtime/drivers/store/leases.hpp"
#include "runtime/drivers/store/migrations.hpp"

namespace troupe::cluster {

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
        if (request.timers) {
          store::write_values(connection, term,
                              {{{"state", request.value}, {"timers", *request.timers}}});
        } else {
          store::write_value(connection, term, "state", request.value);
        }
        break;
      case action::erase_key: store::erase_values(connection, term); break;
      case action::find_timers:
        response.timers = store::find_values(connection, term.name, "timers", request.value);
        break;
      case action::claim_key:
        // In this order, no former owner can write after the state was read.
        response.fencing = store::acquire_lease(connection, term.name, owner, duration{0});
        response.value = store::read_value(connection, term.name, "state");
        if (request.timers)
          response.timers = {
              {term.name, store::read_value(connection, term.name, "timers").value_or("")}};
        break;
    }
    return response;
  });
}

result<store_response> write_keys_in(store::database& pool,
                                     const std::vector<store_request>& writes) {
  std::vector<store::leased_value> values;
  for (const store_request& write : writes) {
    const store::lease_term term{write.lease, write.fencing};
    values.push_back({term, "state", {write.value}});
    if (write.timers) values.push_back({term, "timers", {*write.timers}});
  }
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
