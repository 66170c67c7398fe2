// `store_leader` of the public interface (runtime/include/troupe/store_watch.hpp).

#include <troupe/store_watch.hpp>

#include <utility>

#include "runtime/store/leases.hpp"

namespace troupe {

// Candidates only read while another owner has the lease, so they hold up no transaction.
error store_leader::hold() {
  if (lease_) {
    const error problem = lease_->renew(time_);
    if (problem) lease_.reset();
    return problem.code == errc::fenced ? error{} : problem;
  }
  bool may_take = false;
  error problem =
      store_.read([&](store::sql_connection& connection) { may_take = is_available(connection); });
  if (problem || !may_take) return problem;
  problem = store_.transaction([this](store::sql_connection& connection) {
    try {
      take(connection);
    } catch (const store::sql_error& failure) {
      if (failure.code != errc::fenced) throw;  // Otherwise another candidate was faster.
    }
  });
  if (problem) lease_.reset();
  return problem;
}

error store_leader::release() {
  const error problem = lease_ ? std::exchange(lease_, std::nullopt)->release() : error{};
  return problem.code == errc::fenced ? error{} : problem;
}

std::optional<lease_holder> store_leader::holder(store::sql_connection& connection) const {
  const auto rows = connection.select<std::pair<std::string, std::int64_t>>(
      "SELECT owner, expires_ms FROM troupe_leases WHERE name = $1 AND expires_ms > troupe_now()",
      {name_});
  if (rows.empty()) return std::nullopt;
  return lease_holder{rows[0].first, rows[0].second};
}

bool store_leader::confirm(store::sql_connection& connection) const {
  return lease_ && !connection
                        .execute("SELECT 1 FROM troupe_leases WHERE name = $1 AND fencing = $2",
                                 {name_, static_cast<std::int64_t>(lease_->fencing())})
                        .empty();
}

void store_leader::seize(store::sql_connection& connection) {
  connection.execute("UPDATE troupe_leases SET expires_ms = 0 WHERE name = $1", {name_});
  take(connection);
}

void store_leader::release(store::sql_connection& connection) {
  if (confirm(connection)) store::release_lease(connection, {name_, lease_->fencing()});
  lease_.reset();
}

bool store_leader::is_available(store::sql_connection& connection) const {
  const std::optional<lease_holder> current = holder(connection);
  return !current || current->owner == owner_;
}

void store_leader::take(store::sql_connection& connection) {
  lease_.emplace(store_.implementation(), name_,
                 store::acquire_lease(connection, name_, owner_, time_));
}

}  // namespace troupe
