#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/modules/rollouts/gate_rule.hpp"
#include "actors/modules/rollouts/verdict.hpp"

// Moves rollouts on by what the nodes report.

namespace troupe::rollouts {

enum class version_state : std::uint8_t {
  stored,  // It is in the registry, and not loaded.
  loading,
  ready,
  failed,
  remote  // The node does not have it, and has only sent calls to it.
};

[[nodiscard]] std::string_view to_string(version_state state) noexcept;

struct version_report {
  version_state state = version_state::stored;
  std::string problem = {};  // why it has failed
  bool is_model = false;     // It is from the registry.
  bool has_shadow = false;   // Its shadow is ready.
  std::uint64_t requests = 0;
  std::uint64_t errors = 0;
  std::map<std::string, std::string> contents =
      {};  // for people: a line for its code, its data and so on

  friend bool operator==(const version_report&, const version_report&) = default;
};

struct service_report {
  std::string first_version;  // with which the program has added it
  bool is_safe_to_shadow = false;
  bool has_cache = false;
  std::map<std::string, version_report> versions = {};
  bool compares_answers = false;  // It responds with a `payload`.

  friend bool operator==(const service_report&, const service_report&) = default;
};

/// What one start of a node says about itself.
struct node_report {
  std::string name;
  store_time started{0};
  std::map<std::string, service_report> services = {};
  // Why rollouts must fail whatever their calls show, by their ids in decimal digits.
  std::map<std::string, std::string> objections = {};

  friend bool operator==(const node_report&, const node_report&) = default;
};

/// The reports of the nodes that live, by the ids of their starts.
using node_reports = std::map<std::string, node_report>;

/// A service that has never had a rollout keeps the version of the node that has run longest. The version is
/// empty if no node has the service.
[[nodiscard]] plan first_plan(const node_reports& nodes, const std::string& service);

/// Whether the nodes can run the versions of a rollout.
struct readiness {
  bool is_anywhere = false;  // Each version is ready on some node.
  std::string missing = {};  // a node that is not ready yet; empty if all are
  std::string failure = {};
};

[[nodiscard]] readiness readiness_of(const node_reports& nodes, const std::string& service,
                                     const rollout& running);

/// Returns `bad_input` if the nodes could never run the rollout. It makes latency a criterion that only
/// reports if the service has a cache, since that of a new version is empty, or if one
/// version is a network away and no limit is given.
[[nodiscard]] error fit_to_nodes(const node_reports& nodes, const std::string& service,
                                 rollout& started);

/// Takes the open rollout of a plan one decision further, and notes the course of its verdict.
/// `ready_time` is how long its versions may load, or be missing.
[[nodiscard]] change advance(plan& target, const readiness& nodes, const step_tally& tally,
                             store_time now, duration ready_time);

/// Like `assess`, for the opening of a gate. A step whose criteria only report passes without outcomes.
[[nodiscard]] assessment assess_opening(const rollout& opening, const step_tally& tally);
/// Like `advance`, for a gate that `is_opening`. With an objection, or after a failure, its share becomes 0.
[[nodiscard]] change advance_gate(gate_rule& rule, const std::string& objection,
                                  const step_tally& tally, store_time now);

/// See `rollouts_handle::promote`. `version` may be empty unless an experiment has several and no winner.
[[nodiscard]] result<change> promote(plan& target, std::string version, const step_tally& tally,
                                     order_moment moment);

}  // namespace troupe::rollouts
