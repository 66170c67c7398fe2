#pragma once

// The tables of the module. Records are JSON with the member "version".
//
//   alert_ledger    one row: the `ledger` of the cluster
//   alert_outbox    the notifications that no channel has accepted yet
//   alert_channels  when each channel may be used next, and which attempt has claimed it until then
//   alert_history   what has happened

#include <troupe/module_declaration.hpp>
#include <troupe/store.hpp>

#include "actors/modules/alerts/ledger.hpp"
#include "actors/modules/alerts/retry_policy.hpp"

namespace troupe::alerts {

using store::sql_connection;

[[nodiscard]] std::vector<std::string> table_names();
[[nodiscard]] std::vector<migration> migrations();

struct channel_state {
  std::size_t waiting = 0;
  std::string problem = {};  // of the last attempt
};
using channel_states = std::map<std::string, channel_state>;

struct stored_view {
  store_time now{0};
  ledger state = {};
  channel_states channels = {};
};

/// What `claim_notification` has found: one to send, or the time until the channel is free, or neither.
struct claim {
  std::optional<notification> message = {};
  std::int64_t failures = 0;
  std::optional<store_time> wait = {};
};

// These take no lock, and also work in a partitioned node.
[[nodiscard]] result<stored_view> read_view(const durable_store& source);
/// The latest entries, the oldest of them first. An empty `rule` means all.
[[nodiscard]] result<history> read_history(const durable_store& source, const std::string& rule,
                                           std::int64_t max_entries);

// These are for transactions. They throw `sql_error`, with `bad_config` for a record that cannot be read.
[[nodiscard]] stored_view read_view(sql_connection& connection);
void write_ledger(sql_connection& connection, const ledger& state);
void append_history(sql_connection& connection, const history& entries);
void append_notification(sql_connection& connection, const std::string& channel,
                         const notification& message);
/// Removes history that is older than `keep_history`, and notifications that have waited for too long.
void remove_expired(sql_connection& connection, store_time now, store_time keep_history);

/// Takes the oldest notification of a channel. No other attempt gets one of this channel for `time`, or
/// until `finish_claim`, so their order is kept and a killed node only delays them.
[[nodiscard]] claim claim_notification(sql_connection& connection, const std::string& channel,
                                       const std::string& holder, store_time time);
void finish_claim(sql_connection& connection, const channel_route& route, const std::string& holder,
                  const notification& message, const delivery_decision& decision,
                  const std::string& problem);
/// Ends the pause of a channel that has failed.
void resume_channel(sql_connection& connection, const std::string& channel);

}  // namespace troupe::alerts
