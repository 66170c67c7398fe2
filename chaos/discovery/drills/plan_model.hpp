#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "chaos/discovery/drills/node_session.hpp"

namespace troupe::chaos {

using stage_outcome = stage_report::outcome;

template <class Value>
struct by_stage : std::array<Value, all_stages.size()> {
  Value& of(stage_id stage) { return this->at(static_cast<std::size_t>(stage)); }
  [[nodiscard]] const Value& of(stage_id stage) const {
    return this->at(static_cast<std::size_t>(stage));
  }
};

enum class stage_trouble : std::uint8_t { none, bad_input, timeout, open_breaker, slow, hangs };

inline constexpr duration stop_reaction_time = 50us;  // of a simulated worker
inline constexpr duration timer_precision = 50us;     // of a coordinator
inline constexpr by_stage<errc> input_errors{{errc::statistics_failed, errc::grammar_failed,
                                              errc::parser_failed, errc::classifier_failed,
                                              errc::validator_failed}};

inline std::optional<stage_id> needed_by(stage_id stage) {
  if (stage == stage_id::grammar) return stage_id::statistics;
  if (stage == stage_id::parser || stage == stage_id::validator) return stage_id::grammar;
  return std::nullopt;
}

inline bool is_requested(stage_id stage, const discovery_request& request) {
  return request.only_stages.empty() || std::ranges::count(request.only_stages, stage) > 0 ||
         std::ranges::any_of(all_stages, [&](stage_id later) {
           return needed_by(later) == stage && is_requested(later, request);
         });
}

inline bool gave_findings(const stage_report& report) {
  return report.state == stage_outcome::done || report.state == stage_outcome::cut_short;
}

inline bool prefers_fast(const discovery_request& request) {
  return std::ranges::find(request.fallbacks, fallback::fast) <
         std::ranges::find(request.fallbacks, fallback::partial);
}

/// One request, and what its stages do.
struct plan_case {
  discovery_request request;
  by_stage<duration> costs = {};
  by_stage<stage_trouble> troubles = {};
  bool is_hasty = false;  // Its time suffices for the grammar in mode FAST only.

  [[nodiscard]] duration reserve() const { return request.budget / 20; }
  [[nodiscard]] bool is_downgraded() const { return is_hasty && prefers_fast(request); }
};

/// Predicts the reports of a case. The reason of a report is only its beginning.
class plan_model {
 public:
  /// `predicted` are the costs with which the coordinator has planned.
  plan_model(const plan_case& played, const by_stage<duration>& predicted)
      : case_(played), predicted_(predicted) {
    for (const auto stage : all_stages) plan(stage);
  }

  by_stage<stage_report> reports = {};
  errc first_error = errc::none;
  duration end{0};

  [[nodiscard]] const stage_report* first_missing() const {
    const auto found = std::ranges::find_if(reports, [](const stage_report& report) {
      return report.wanted && report.state != stage_outcome::done;
    });
    return found == reports.end() ? nullptr : &*found;
  }

  [[nodiscard]] bool is_in_fast() const {
    return case_.is_downgraded() && gave_findings(reports.of(stage_id::grammar));
  }

  [[nodiscard]] std::string kind() const {
    if (first_missing() == nullptr) return "whole";
    if (std::ranges::any_of(reports, gave_findings) &&
        std::ranges::count(case_.request.fallbacks, fallback::partial) > 0)
      return "partial";
    return std::string(
        to_string(first_error == errc::none ? errc::deadline_exceeded : first_error));
  }

 private:
  void plan(stage_id stage) {
    auto& report = reports.of(stage);
    report.stage = stage;
    report.wanted = is_requested(stage, case_.request);
    if (!report.wanted) {
      report.reason = "not asked for";
      return;
    }
    if (const auto needed = needed_by(stage)) {
      const auto& earlier = reports.of(*needed);
      if (!gave_findings(earlier)) {
        const bool still_waits = earlier.reason.starts_with("still running") ||
                                 earlier.reason.starts_with("not started");
        report.reason = still_waits ? "not started" : concat({"needs ", to_string(*needed)});
        return;
      }
      report.started = earlier.started + earlier.elapsed;
    }
    const bool is_anytime = stage == stage_id::grammar || stage == stage_id::classifier;
    if (!is_anytime &&
        predicted_.of(stage) > case_.request.budget - case_.reserve() - report.started) {
      report.started = {};
      report.reason = "predicted";
      return;
    }
    run(report);
    end = std::max(end, report.started + report.elapsed);
  }

  void run(stage_report& report) {
    const auto stage = report.stage;
    const auto fail = [&](stage_outcome state, errc code, std::string reason) {
      report.state = state;
      report.reason = std::move(reason);
      if (first_error == errc::none) first_error = code;
    };
    report.elapsed = case_.costs.of(stage);
    switch (case_.troubles.of(stage)) {
      case stage_trouble::bad_input:
        return fail(stage_outcome::failed, input_errors.of(stage), "as drilled");
      case stage_trouble::timeout:
        return fail(stage_outcome::late, errc::deadline_exceeded, "as drilled");
      case stage_trouble::open_breaker:
        report.elapsed = {};
        return fail(stage_outcome::failed, errc::unavailable,
                    concat({"unavailable: the breaker of ", to_string(stage), " is forced open"}));
      case stage_trouble::hangs:
        report.elapsed = case_.request.budget - case_.reserve() / 2 - report.started;
        return fail(stage_outcome::late, errc::none, "still running");
      case stage_trouble::none:
      case stage_trouble::slow: break;
    }
    report.state = stage_outcome::done;
    if (report.started + report.elapsed <= stop_time(stage)) return;
    report.elapsed = stop_time(stage) + stop_reaction_time - report.started;
    fail(stage_outcome::cut_short, errc::none, "stopped");
  }

  /// The grammar leaves time for the stages after it, but at most a third.
  [[nodiscard]] duration stop_time(stage_id stage) const {
    duration reserved{0};
    for (const auto later : {stage_id::parser, stage_id::validator}) {
      if (stage == stage_id::grammar && is_requested(later, case_.request))
        reserved += predicted_.of(later);
    }
    return case_.request.budget - case_.reserve() - std::min(reserved, case_.request.budget / 3);
  }

  const plan_case& case_;
  const by_stage<duration> predicted_;
};

}  // namespace troupe::chaos
