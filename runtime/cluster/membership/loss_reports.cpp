#include "runtime/cluster/membership/loss_reports.hpp"

#include <troupe/audit.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/utc_time.hpp>

#include <algorithm>
#include <sstream>

namespace troupe::cluster {
namespace {

constexpr std::string_view loss_prefix = ":loss:1:";

std::vector<loss_report> losses_in(const store::sql_rows& rows) {
  std::vector<loss_report> losses;
  for (const auto& row : rows) {
    loss_report& loss = losses.emplace_back(loss_report{row.at(0).substr(loss_prefix.size())});
    std::istringstream(row.at(1)) >> loss.from_ms >> loss.to_ms >> loss.is_within_generation;
  }
  return losses;
}

// The node cannot use the store until the loss is recorded, so a damaged log must not prevent that.
error try_audit(store::sql_connection& connection, const std::string& detail) try {
  connection.execute_script("SAVEPOINT before_audit");
  store::append_audit(connection, {"program", "store went back", detail},
                      {.public_bytes = detail.size(), .seals_user = false});
  return {};
} catch (const store::sql_error& failure) {
  if (!failure.is_rejection) throw;
  connection.execute("ROLLBACK TO before_audit");
  return {failure.code, failure.what()};
}

}  // namespace

// The step passes the numbers that the lost commits have given out.
error record_loss(store::sql_connection& connection, const loss_report& loss,
                  const std::string& node, const std::set<std::string>& leases) {
  const std::string value = concat({std::to_string(loss.from_ms), " ", std::to_string(loss.to_ms),
                                    loss.is_within_generation ? " 1" : " 0"});
  const std::string detail =
      concat({"commits of ", node, " ", lost_period({&loss, 1}), " are lost"});
  error of_audit;
  connection.exclusive_transaction([&] {
    if (connection
            .execute(
                "INSERT INTO troupe_settings VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING 1",
                {concat({loss_prefix, loss.id}), store::blob{value}})
            .empty())
      return;
    of_audit = try_audit(connection, detail);
    for (const std::string& lease : leases) {
      connection.execute(R"(INSERT INTO troupe_leases VALUES ($1, '', 1000, 0)
          ON CONFLICT (name) DO UPDATE SET fencing = troupe_leases.fencing + 1000)",
                         {lease});
    }
  });
  return of_audit;
}

std::vector<loss_report> read_losses(store::sql_connection& connection) {
  return losses_in(connection.execute("SELECT name, value FROM troupe_settings WHERE name LIKE $1",
                                      {concat({loss_prefix, "%"})}));
}

std::vector<loss_report> clear_losses(store::sql_connection& connection, const std::string& user) {
  std::vector<loss_report> losses = losses_in(
      connection.execute("DELETE FROM troupe_settings WHERE name LIKE $1 RETURNING name, value",
                         {concat({loss_prefix, "%"})}));
  if (losses.empty()) return losses;
  const std::string period = lost_period(losses);
  store::append_audit(connection, {user, "loss acknowledged", period},
                      {.public_bytes = period.size()});
  return losses;
}

std::string lost_period(std::span<const loss_report> losses) {
  const std::int64_t from_ms = std::ranges::min(losses, {}, &loss_report::from_ms).from_ms;
  const std::int64_t to_ms = std::ranges::max(losses, {}, &loss_report::to_ms).to_ms;
  return concat({"from ", from_ms <= 0 ? "an unknown time" : format_utc(from_ms / 1000, "%FT%TZ"),
                 " to ", format_utc(to_ms / 1000 + 1, "%FT%TZ")});
}

std::string loss_problem(std::span<const loss_report> losses) {
  return concat({"the database went back in time, and has lost confirmed writes ",
                 lost_period(losses),
                 ". The nodes go on from what it has. Check the requests of that period, and then "
                 "run `cluster acknowledge`"});
}

}  // namespace troupe::cluster
