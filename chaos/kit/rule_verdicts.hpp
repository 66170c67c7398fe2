#pragma once

#include <troupe/simulation_rules.hpp>

#include <array>
#include <map>
#include <string>
#include <vector>

#include "chaos/engine/history/run_history.hpp"
#include "chaos/engine/simulator/begun_requests.hpp"

namespace troupe::chaos {

inline constexpr std::array<std::string_view, 8> general_rule_names{
    "progress",     "conservation",  "recovery", "isolation",
    "bounded_cost", "honest_health", "lifetime", "at_most_once"};

/// Rows and series that a run may leave behind without a reason.
inline constexpr std::uint64_t tolerated_leftovers = 100;

/// What the general rules know of a run.
struct rule_evidence {
  struct call {
    time_point sent;
    time_point answered;
    std::string failure;  // empty after a success
  };
  struct trouble {
    disturbance kind = disturbance::general;
    time_point begin;
    time_point end;
  };
  struct health_sample {
    time_point time;
    std::string complaint;  // of any node; empty if all are healthy
  };
  struct run_count {
    std::uint32_t runs = 0;
    std::uint32_t max_runs = 0;
  };

  bool is_required = true;  // Otherwise a run may end before it could show a recovery.
  std::map<std::size_t, std::vector<call>> calls;  // the innocent ones, by load
  std::vector<trouble> troubles;
  std::vector<health_sample> health;  // The last one follows the search for `stuck`.
  std::vector<std::string> stuck;
  std::map<std::string, double> warnings;  // of all logs, by event
  std::map<std::string, run_count> runs;
  std::map<std::string, begun_requests::repetition> repetitions;  // by service
  std::map<std::string, std::uint64_t> stray_actors;              // see `background_work`
  std::uint64_t dead_rows = 0;
  std::map<std::string, std::uint64_t>
      added_series;  // by metric; no further actor accounts for them
};

/// The violations of the general rules. No rule knows a kind of service or of fault.
[[nodiscard]] std::vector<violation> evaluate_general_rules(
    const rule_evidence& evidence, const std::map<std::string, item_record>& items,
    const general_rule_options& options);

}  // namespace troupe::chaos
