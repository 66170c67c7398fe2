#include "actors/apps/discovery/coordinator/fallback.hpp"

#include <string>
#include <utility>

namespace troupe::discovery {

namespace {

// Describes the first planned stage that has no whole result, or why grammar ran in mode FAST
// if all have one.
std::string missing_stage(const discovery_result& result) {
  for (const auto& report : result.stages) {
    if (report.state == stage_report::outcome::done || !report.wanted) continue;
    return std::string(to_string(report.stage)) + " " + std::string(to_string(report.state)) +
           ": " + report.reason;
  }
  return result.fallback_used == fallback::fast ? result.fallback_why : "no stage had a result";
}

discovery_result_ptr labelled(discovery_result result, fallback kind, std::string reason) {
  result.fallback_used = kind;
  result.fallback_why = std::move(reason);
  return std::make_shared<const discovery_result>(std::move(result));
}

}  // namespace

result<discovery_result_ptr> select_answer(discovery_result result, const error& first_error,
                                           const discovery_result_ptr& stale,
                                           const fallback_order& fallbacks) {
  const bool nothing = result.found == findings{};
  const bool in_fast = result.fallback_used == fallback::fast;
  const auto missing =
      nothing && first_error
          ? std::string(to_string(first_error.code)).append(": ").append(first_error.text)
          : missing_stage(result);
  if (!nothing && !result.partial && !in_fast) {
    return std::make_shared<const discovery_result>(std::move(result));
  }
  for (const auto candidate : fallbacks) {
    switch (candidate) {
      case fallback::none: break;
      case fallback::cached:
        if (stale) return labelled(*stale, candidate, missing);
        break;
      case fallback::fast:
        if (nothing || result.partial || !in_fast) break;
        return std::make_shared<const discovery_result>(std::move(result));
      case fallback::partial:
        if (nothing) break;
        auto reason = missing;
        if (in_fast && result.partial) reason += "; " + result.fallback_why;
        return labelled(std::move(result), candidate, std::move(reason));
    }
  }
  if (first_error) return first_error;
  if (nothing) return error{errc::deadline_exceeded, "no stage had a result in time"};
  return error{errc::deadline_exceeded, "not whole in time: " + missing};
}

}  // namespace troupe::discovery
