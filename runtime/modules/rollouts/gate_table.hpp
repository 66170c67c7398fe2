#pragma once

#include <troupe/published.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "actors/modules/rollouts/gate_rule.hpp"

namespace troupe::rollouts {

/// The gates of a node: those of its program, and those that operators have stored. Thread-safe.
class gate_table {
 public:
  /// What this node knows of a gate that opens in steps.
  struct seen_opening {
    std::shared_ptr<const gate_rule> stored;
    step_tally tally;       // of its present step
    std::string objection;  // why it must fail; empty if there is no reason
  };

  /// See `rollouts_handle::gate`. The first call for a name sets its default.
  [[nodiscard]] std::shared_ptr<const feature_gate> gate(const std::string& name, bool is_open);
  void set_stored(const std::shared_ptr<const gate_map>& rules);
  /// Closes a gate on this node, without the store, if `trouble_of` or its own outcomes object to its opening.
  /// An objection stays until the opening has ended. The rank is for `step_recorder`.
  void watch_openings(const std::function<std::string(const rollout_options&)>& trouble_of,
                      std::pair<std::uint32_t, std::uint32_t> rank_of_nodes);

  /// The rules that hold now, for all gates.
  [[nodiscard]] std::shared_ptr<const gate_map> rules() const { return contents_.get()->rules; }
  /// What holds for a gate without a stored rule.
  [[nodiscard]] gate_rule default_of(const std::string& name) const;
  [[nodiscard]] std::map<std::string, seen_opening> openings() const;

 private:
  class live_gate;

  struct contents {
    std::shared_ptr<const gate_map> stored = std::make_shared<const gate_map>();
    gate_map defaults;
    std::map<std::uint64_t, std::string> objections;  // by the ids of openings
    std::map<std::string, std::shared_ptr<live_gate>> gates;
    std::shared_ptr<const gate_map> rules = stored;

    /// Derives `rules` from the rest, and gives them to the gates.
    void apply();
  };

  published<contents> contents_;
};

}  // namespace troupe::rollouts
