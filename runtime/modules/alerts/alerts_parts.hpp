#pragma once

#include <troupe/keeper.hpp>
#include <troupe/pseudonyms.hpp>
#include <troupe/support/mix.hpp>

#include <atomic>
#include <deque>
#include <set>

#include "runtime/modules/alerts/alert_tables.hpp"
#include "runtime/modules/alerts/evaluator.hpp"
#include "runtime/modules/alerts/transport.hpp"

namespace troupe::alerts {

/// What this node knew at its last evaluation. A new `ledger_keeper` goes on from it.
struct local_view {
  evaluation latest = {};
  channel_states channels = {};
  std::map<std::string, alert> unreported = {};  // have fired, and the store has not got them yet
  error store_problem = {};
  time_point store_changed = {};  // since when the store has worked, or failed, without a break
  ledger emergency = {};          // of the alert that says that the store is down
  ledger unstored = {};           // These two stand in for the store on a node that has none.
  history unstored_history = {};

  void remove_if(const alert_filter& is_removed);
};

/// The store has notifications for a channel. Until this message, its sender does not use the store.
struct notifications_wait {};

struct channel_line {
  explicit channel_line(channel configured) : target(std::move(configured)) {}

  [[nodiscard]] const std::string& name() const noexcept { return target.name(); }

  const channel target;
  published<std::deque<notification>> unstored;  // of `local_view::emergency`
  keeper<notifications_wait> sender;
};

/// What the module, its workers and its routes share. It outlasts the crashes of the workers. Thread-safe once
/// the module has added its services.
struct alerts_parts {
  /// Throws std::runtime_error for invalid settings.
  explicit alerts_parts(const module_context& context);

  /// The module creates a store only for a configured rule or channel, or for a silence.
  [[nodiscard]] bool has_store() const {
    return is_configured || node.parts.is_simulated || store.exists();
  }
  [[nodiscard]] std::uint64_t random() { return mix(seed, ++draws); }
  [[nodiscard]] store_time calendar_time() const {
    return std::chrono::floor<store_time>(node.wall_time().time_since_epoch());
  }
  [[nodiscard]] send_context sending() const {
    return {bounded_label(node.parts.settings.cluster.name), node.parts.log, stop.get_token(),
            calendar_time()};
  }

  const module_context node;
  const alerts_settings settings;
  const durable_store store;
  const address_pseudonyms pseudonyms;
  const std::uint64_t seed;
  std::atomic<std::uint64_t> draws = 0;
  std::atomic<bool> is_configured;
  std::string node_name;
  std::atomic<bool> is_stopping = false;  // No tick evaluates, and no attempt to send begins.
  std::stop_source stop;                  // ends the attempts that are under way
  std::deque<channel_line> channels;
  event_table events;
  published<std::vector<rule>> rules;
  published<labelled_details> erasures;  // that the `ledger_keeper` has still to apply
  published<local_view> view;
};

}  // namespace troupe::alerts
