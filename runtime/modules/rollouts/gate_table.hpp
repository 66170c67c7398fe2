#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "actors/rollouts/gate_rule.hpp"

namespace troupe::rollouts {

/// The gates of a node: those of its program, and those that operators have stored. Thread-safe.
class gate_table {
 public:
  using rule_map = std::map<std::string, gate_rule>;

  /// See `rollouts_handle::gate`. The first call for a name sets its default.
  [[nodiscard]] std::shared_ptr<const feature_gate> gate(const std::string& name, bool is_open);
  void set_stored(rule_map rules);

  /// The rules that hold now, for all gates.
  [[nodiscard]] std::shared_ptr<const rule_map> rules() const;
  /// What holds for a gate without a stored rule.
  [[nodiscard]] gate_rule default_of(const std::string& name) const;

 private:
  class live_gate;

  void publish();

  mutable std::mutex lock_;
  rule_map stored_;
  rule_map defaults_;
  std::shared_ptr<const rule_map> rules_ = std::make_shared<const rule_map>();
  std::map<std::string, std::shared_ptr<live_gate>> gates_;
};

}  // namespace troupe::rollouts
