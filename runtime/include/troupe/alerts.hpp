#pragma once

// Rules that notify people, once for a whole cluster. A program that lists `alerts_module()` links the target
// troupe::alerts. docs/guides/alerts.md is the guide.
//
//   auto& alerts = settings.of<troupe::alerts_settings>();
//   alerts.rules = {{"backlog.metric", "orders_waiting"}, {"backlog.threshold", "100"}};
//   alerts.channels = {{"journal.type", "log"}};
//   troupe::node node(settings, {troupe::alerts_module(), troupe::store_module()});

#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/result.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace troupe {

/// The keys `alerts.*`.
struct alerts_settings {
  bool enabled = true;
  duration interval = std::chrono::seconds(10);       // between two evaluations of the rules
  duration node_timeout = std::chrono::minutes(1);    // for which the alerts of a lost node stay
  duration group_wait = std::chrono::seconds(20);     // before the first notification of a group
  duration group_interval = std::chrono::minutes(1);  // between notifications of its changes
  duration keep_history = std::chrono::days(30);
  // Each entry is "NAME.FIELD" with its value as it is written in a file.
  std::map<std::string, std::string> rules = {};
  std::map<std::string, std::string> channels = {};
};

enum class event_level : std::uint8_t { low, medium, high, critical };

/// Something that code has noticed. Rules with the field `event` turn it into alerts.
struct alert_event {
  std::string name;  // 1 to 64 of a-z, 0-9 and _
  event_level level = event_level::medium;
  // Up to 4, named like those of a metric. Equal labels are one alert in the whole cluster.
  std::map<std::string, std::string> labels = {};
  std::string detail = {};                   // Any text; 500 bytes are kept.
  duration lasts = std::chrono::minutes(5);  // from the next evaluation; up to 24 hours
};

/// `node.find_module<troupe::alerts_handle>()`. Using it needs no library beyond the runtime.
class alerts_handle : public interface {
 public:
  /// Raising an event again prolongs it and replaces its detail. Returns `bad_input` for an invalid event, and
  /// `overloaded` if 1,000 others of its name and level last. Thread-safe, and waits for no store or channel.
  /// A node that stops takes events until the modules that use "alerts" have saved, and then returns `stopping`.
  [[nodiscard]] virtual error raise(alert_event event) = 0;
  /// Whether a rule fires on this node, silenced or not. Returns `bad_input` if the node
  /// evaluates no such rule. Thread-safe, and does not block.
  [[nodiscard]] virtual result<bool> is_firing(const std::string& /*rule*/) const {
    return error{errc::bad_input, "this node evaluates no rules"};
  }
  /// Evaluates the events that were raised before, and calls `done` exactly once, on any thread. Without an error, the
  /// store has the alerts that they fire, so these are notified even if the node is killed now. An event that fires
  /// no rule, or only one whose `for` has not passed, leaves nothing. After an error the events still wait, so
  /// call it again. Thread-safe, and does not block; nor may `done`.
  virtual void when_stored(const std::function<void(error)>& done) { done(flush()); }
  /// The same, but it blocks like `service::call`, for a minute at most.
  [[nodiscard]] virtual error flush() { return {errc::bad_config, "this node stores no alerts"}; }
};

/// The module "alerts". It needs "store", and uses "anomalies" and "cluster" if they are present. A node does
/// not start if a rule or a channel is invalid, or if a secret cannot be read.
[[nodiscard]] module_definition alerts_module();
/// `alerts`, for <troupe/program.hpp>. It is in the target troupe::alerts_commands.
void alerts_commands(cli::command_table& program);

}  // namespace troupe
