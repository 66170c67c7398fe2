#include "messages/failure_rules.hpp"

namespace troupe {
namespace {

failure_verdict verdict_on_code(errc code) {
  switch (code) {
    case errc::none: return {};
    case errc::bad_input: return {.is_final = true, .is_kept = true, .uses_attempt = true};
    case errc::too_large: return {.is_final = true, .uses_attempt = true};
    case errc::cancelled: return {.uses_attempt = true};
    case errc::rate_limited: return {};
    case errc::stopping: return {.goes_elsewhere = true};
    case errc::overloaded:
      return {.goes_elsewhere = true, .has_fallback = true, .counts_against = blame::load};
    case errc::unavailable:
      return {.goes_elsewhere = true, .has_fallback = true, .counts_against = blame::service};
    case errc::crashed:
    case errc::deadline_exceeded:
      return {.uses_attempt = true, .has_fallback = true, .counts_against = blame::service};
    case errc::poisoned:
      return {.uses_attempt = true,
              .has_fallback = true,
              .counts_against = blame::service,
              .is_poison = true};
    case errc::internal:
      return {.uses_attempt = true,
              .has_fallback = true,
              .counts_against = blame::service,
              .has_grace = true};
    case errc::bad_config:
    case errc::fenced: return {.uses_attempt = true, .counts_against = blame::service};
    case errc::statistics_failed:
    case errc::grammar_failed:
    case errc::parser_failed:
    case errc::classifier_failed:
    case errc::validator_failed: break;
  }
  return {.uses_attempt = true, .counts_against = blame::service, .is_poison = true};
}

}  // namespace

failure_cause cause_of_number(std::uint32_t number) noexcept {
  const bool is_known = number <= static_cast<std::uint32_t>(failure_cause::reused_key);
  return is_known ? static_cast<failure_cause>(number) : failure_cause::unknown;
}

failure_verdict verdict_on(const error& failure) noexcept {
  failure_verdict verdict = verdict_on_code(failure.code);
  switch (failure.cause) {
    case failure_cause::circle: verdict.is_final = verdict.is_kept = false; break;
    case failure_cause::server_state:
      verdict.is_final = verdict.is_kept = verdict.uses_attempt = false;
      break;
    case failure_cause::quarantine: verdict.is_kept = false; break;
    case failure_cause::ended_actor: return {.is_final = true, .uses_attempt = true};
    case failure_cause::limit:
    case failure_cause::too_little_time:
      if (failure.code == errc::deadline_exceeded) verdict.counts_against = blame::load;
      break;
    default: break;
  }
  return verdict;
}

call_outcome evidence_in(const error& failure) noexcept {
  if (!failure) return call_outcome::succeeded;
  return verdict_on(failure).counts_against == blame::service ? call_outcome::failed
                                                              : call_outcome::ignored;
}

}  // namespace troupe
