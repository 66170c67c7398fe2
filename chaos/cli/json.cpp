#include "chaos/cli/json.hpp"

#include <troupe/support/hex.hpp>

#include <nlohmann/json.hpp>

namespace troupe::chaos {

std::string to_json(const scenario& scenario, const run_options& options, const run_result& result,
                    const run_result* control) {
  const auto& report = result.report;
  auto violations = nlohmann::json::array();
  for (const auto& violation : report.violations) {
    violations.push_back({{"invariant", violation.invariant},
                          {"text", violation.text},
                          {"request", violation.request}});
  }
  auto seconds = nlohmann::json::array();
  for (const auto& second : report.seconds) {
    seconds.push_back({{"requests", second.requests},
                       {"good", second.good},
                       {"p50_ms", in_milliseconds(second.p50)},
                       {"p99_ms", in_milliseconds(second.p99)}});
  }
  auto serving = nlohmann::json::object();
  for (auto [kind, times] : result.serving) {
    serving[std::string(to_string(kind))] = {{"times", times.size()},
                                             {"p50", in_milliseconds(quantile(times, 0.5))},
                                             {"p99", in_milliseconds(quantile(times, 0.99))}};
  }
  nlohmann::json out{{"scenario", scenario.name},
                     {"verdict", to_string(report.verdict)},
                     {"played", result.played},
                     {"reasons", report.reasons},
                     {"seed", options.seed},
                     // As text, because JavaScript numbers cannot hold 64 bits.
                     {"event_log_hash", hex_number(result.log_hash, 16)},
                     {"events", result.events},
                     {"simulated_seconds", result.simulated_seconds},
                     {"real_seconds", result.real_seconds},
                     {"judging_seconds", result.judging_seconds},
                     {"faults", report.faults},
                     {"sometimes", report.sometimes},
                     {"requests",
                      {{"accepted", report.accepted},
                       {"answered_once", report.answered_once},
                       {"unanswered", report.unanswered},
                       {"answered_twice", report.answered_twice},
                       {"late", report.late},
                       {"good", report.good}}},
                     {"outcomes", report.outcomes},
                     {"good_during", report.good_during},
                     {"restarts", report.restarts},
                     {"recovery_ms",
                      {{"p50", in_milliseconds(report.recovery_p50)},
                       {"p99", in_milliseconds(report.recovery_p99)},
                       {"max", in_milliseconds(report.recovery_max)}}},
                     {"steady_after_ms", in_milliseconds(report.steady_after)},
                     {"violations", violations},
                     {"seconds", seconds}};
  if (!scenario.callers.invariants.empty()) out["undecided"] = report.undecided;
  if (report.items > 0)
    out["items"] = {{"accepted", report.items}, {"with_one_effect", report.items_once}};
  if (control != nullptr) {
    out["control"] = {{"accepted", control->report.accepted},
                      {"good", control->report.good},
                      {"good_during", control->report.good_during},
                      {"violations", control->report.violations.size()}};
  }
  if (!serving.empty()) {
    out["serving_ms"] = serving;
    out["heap_bytes"] = {{"before", result.heap_before}, {"after", result.heap_after}};
  }
  return out.dump(1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace troupe::chaos
