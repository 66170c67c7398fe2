#pragma once

#include <troupe/sql.hpp>

#include <set>
#include <span>
#include <string>
#include <vector>

// A node that has lost commits leaves a report until an operator clears it: the row ":loss:1:ID" of `troupe_settings`,
// with "FROM TO WITHIN_GENERATION". The functions with a connection throw like it.

namespace troupe::cluster {

struct loss_report {
  std::string id = {};
  // The lost commits are from this period, by the clock of the database.
  std::int64_t from_ms = 0;
  std::int64_t to_ms = 0;
  bool is_within_generation = false;  // so that only this report makes nodes forget their keys
};

/// Also appends a record to the audit log, and takes these leases from their holders, who may remember lost values.
/// It is one commit, and does nothing if the report is there.
/// Returns why the audit log has refused its record, if so.
[[nodiscard]] error record_loss(store::sql_connection& connection, const loss_report& loss,
                                const std::string& node, const std::set<std::string>& leases);
[[nodiscard]] std::vector<loss_report> read_losses(store::sql_connection& connection);
/// Returns those that it has deleted, and audits their period. It is for a transaction of the caller.
std::vector<loss_report> clear_losses(store::sql_connection& connection, const std::string& user);

/// The period that covers all of these, which are one at least, as "from TIME to TIME".
[[nodiscard]] std::string lost_period(std::span<const loss_report> losses);
/// What has happened, and what to do.
[[nodiscard]] std::string loss_problem(std::span<const loss_report> losses);

}  // namespace troupe::cluster
