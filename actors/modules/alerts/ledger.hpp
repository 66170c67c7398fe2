#pragma once

#include <troupe/error.hpp>

#include "actors/modules/alerts/alert.hpp"

namespace troupe::alerts {

/// The pending and firing alerts of one incarnation of a node.
struct node_report {
  std::string name = {};
  store_time time{0};
  std::vector<alert> alerts = {};
};

struct silence {
  std::string id = {};
  std::string rule = {};  // a pattern, like the values of `labels`
  label_map labels = {};
  store_time until{0};
  std::string user = {};
  std::string reason = {};
};

struct history_entry {
  store_time time{0};
  std::string event = {};
  std::string rule = {};
  std::string severity = {};  // empty for a silence
  label_map labels = {};
  std::string detail = {};
};
using history = std::vector<history_entry>;

/// One message to one channel about one group. It never changes, however often it is sent.
struct notification {
  std::string id = {};
  std::string incident = {};  // is the same from the first firing of the group until it is resolved
  std::string group = {};
  store_time time{0};
  bool is_repeat = false;  // Nothing has changed since the last one.
  std::vector<alert> alerts = {};

  [[nodiscard]] bool is_resolved() const;
  /// The highest of those that fire, or of all if none does.
  [[nodiscard]] alert_severity severity() const;
};

/// Which alerts a channel gets, and when.
struct channel_route {
  std::string channel = {};
  std::vector<alert_severity> severities = {};
  std::vector<std::string> rules = {"*"};  // patterns
  store_time group_wait{0};                // before the first notification of a group
  store_time group_interval{0};            // between notifications of its changes
  store_time repeat{0};                    // between those without a change; 0 means never
  bool needs_refresh =
      false;  // The receiver forgets an alert that is not repeated, even a muted one.
  // The receiver keeps incidents that people resolve. An alert that is left to them has one of its own, whose
  // end is not notified.
  bool has_incidents = false;
  std::string cluster = {};  // keeps these incidents apart from those of other clusters
};

/// What one channel has been told about one group, and what it has still to be told.
struct alert_group {
  struct member {
    alert content = {};
    bool is_notified = false;
  };

  std::map<std::string, member> members = {};  // by their keys
  store_time started{0};
  store_time last_change{0};  // of the notifications
  store_time last_sent{0};
  store_time last_seen{0};  // by a node that has the channel
  std::uint64_t notifications = 0;
};

/// The alerts of a whole cluster. Any node reads it from the store, updates it and writes it back with the
/// resulting notifications, all in one transaction. So no node leads, and each change is notified once.
///
/// An alert begins when it fires on any node, and ends when it is neither firing nor pending on any. The
/// latter carries it over the restart of a node.
struct ledger {
  static constexpr std::size_t max_alerts = 500;
  static constexpr std::size_t max_silences = 200;
  static constexpr std::size_t max_waiting =
      1000;  // With so many, further changes wait in their groups.
  static constexpr store_time max_age = std::chrono::days(7);  // of what no node takes care of

  std::map<std::string, node_report> reports = {};
  std::map<std::string, alert> active = {};  // by their keys
  std::vector<silence> silences = {};
  // By channel and name. An alert with its own incident is a group under "CHANNEL/own" and its key. That is no
  // channel to an older node, which therefore does not resolve it.
  std::map<std::string, std::map<std::string, alert_group>> groups = {};

  /// Replaces the report of a node, and drops those that are older than `oldest`.
  [[nodiscard]] history update(const std::string& node_id, node_report report, store_time oldest);
  /// Returns what is due for a channel for which `waiting` notifications are not sent yet.
  [[nodiscard]] std::vector<notification> notify(const channel_route& route, store_time now,
                                                 std::size_t waiting);
  /// "silence ID" or "rule NAME"; empty if the alert is neither silenced nor inhibited.
  [[nodiscard]] std::string muted_by(const alert& subject, store_time now) const;
  [[nodiscard]] error add_silence(silence added, store_time now);
  /// Whether an update without alerts would do nothing.
  [[nodiscard]] bool is_idle() const { return reports.empty() && active.empty() && groups.empty(); }
};

}  // namespace troupe::alerts
