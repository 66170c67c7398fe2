#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/store.hpp>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/modules/rollouts/records.hpp"

// The tables of this module. All functions throw what the connection and `decode` throw.

namespace troupe::rollouts {

using store::sql_connection;

[[nodiscard]] std::vector<std::string> table_names();
[[nodiscard]] std::vector<migration> migrations();

/// Calls `work` with a connection, like `durable_store::read`. Returns `bad_config` for a damaged record.
[[nodiscard]] error read_tables(const durable_store& source,
                                const std::function<void(sql_connection&)>& work);

struct table_head {
  std::int64_t revision = 0;  // grows with each change of a plan, a gate or the registry
  store_time now{0};

  auto columns() { return std::tie(revision, now); }
};
[[nodiscard]] table_head read_head(sql_connection& connection);
void raise_revision(sql_connection& connection);

[[nodiscard]] std::map<std::string, plan> read_plans(sql_connection& connection);
[[nodiscard]] std::optional<plan> read_plan(sql_connection& connection, const std::string& service);
/// It also drops the tallies of an earlier rollout.
void write_plan(sql_connection& connection, const std::string& service, const plan& changed);

[[nodiscard]] gate_map read_gates(sql_connection& connection);
[[nodiscard]] std::optional<gate_rule> read_gate(sql_connection& connection,
                                                 const std::string& name);
/// `nullopt` removes it. It also drops the tallies of an opening that has ended.
void write_gate(sql_connection& connection, const std::string& name,
                const std::optional<gate_rule>& rule);

/// The reports of the nodes that are alive, without the one with this id.
[[nodiscard]] node_reports read_other_nodes(sql_connection& connection, const std::string& own_id);
/// `nullopt` says that the node has stopped. Its tallies stay.
void write_node(sql_connection& connection, const std::string& id,
                const std::optional<node_report>& report);

/// The sum for the present step of a rollout, without the tally of the node with this id.
[[nodiscard]] step_tally read_other_tallies(sql_connection& connection, const std::string& service,
                                            const rollout& running, const std::string& own_id);
void write_tally(sql_connection& connection, const std::string& service, const std::string& id,
                 const step_tally& tally);

/// Returns those that others have written after `sequence`, and moves that on.
[[nodiscard]] std::vector<passed_reward> read_rewards(sql_connection& connection,
                                                      const std::string& own_id,
                                                      std::int64_t& sequence);
void write_rewards(sql_connection& connection, const std::string& id, const reward_batch& batch);

struct history_entry {
  store_time time{0};
  std::string user;  // the name, or the pseudonym once that has been erased
  std::string action;
  std::string subject;
  std::string detail;
};

/// Returns `bad_input` if the note is too long.
[[nodiscard]] error check_note(const order_note& note);
/// Appends to the audit log, within the transaction of the change. `kind` is "rollout", "gate" or "model".
/// Without a note, the judge has made the change.
void record_change(sql_connection& connection, std::string_view kind, const std::string& subject,
                   const change& happened, const order_note* note, std::uint64_t random);
/// The latest changes, the oldest of them first. An empty subject stands for all.
[[nodiscard]] std::vector<history_entry> read_history(sql_connection& connection,
                                                      const std::string& subject,
                                                      std::int64_t max_entries);
/// Erases the link between a user and the pseudonym. Returns false if there is none.
bool forget_user(sql_connection& connection, const std::string& user);

}  // namespace troupe::rollouts
