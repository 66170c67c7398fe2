#pragma once

#if __cplusplus < 202302L
#error "Troupe needs C++23. Pass -std=c++23, or link a CMake target of Troupe, which sets it."
#endif

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include <troupe/ids.hpp>

namespace troupe {

/// Why a request failed. A code exists only if some caller reacts to it differently; the comments
/// say how.
enum class errc : std::uint8_t {
  none = 0,           // no error
  crashed,            // the handler died on this request: retried once, then quarantined
  poisoned,           // the request killed its handler twice: do not resend, see dead letters
  deadline_exceeded,  // no answer in time: the caller decides whether it still needs one
  overloaded,         // rejected before any work: retry after a pause, or use another node
  rate_limited,       // this client sends more than it may: it must slow down
  unavailable,        // no actor serves this now (supervisor gave up, queue full): use a fallback
  stopping,           // the node is shutting down: use another node
  cancelled,          // the caller withdrew the request: nobody waits for a response
  bad_input,          // the input cannot be decoded: fix it at the position in the text
  too_large,          // the input exceeds a configured limit: send less, or raise the limit
  bad_config,         // the configuration is invalid: fix the file and key in the text
  statistics_failed,  // the statistics stage has no result: the plan continues without it
  grammar_failed,     // no format was found: report the input as opaque
  parser_failed,      // the format cannot be executed: report it without parse results
  classifier_failed,  // no protocol was determined: report "unknown"
  validator_failed,   // nothing could be validated: report the parse results alone
  fenced,             // the lease belongs to another owner: stop the work that needed it
  internal,           // a defect in Troupe: restart clean and report it
};

/// Who can do something about an error.
enum class responsibility : std::uint8_t { caller, operator_, developer };

/// The name of the code, for example "deadline_exceeded".
[[nodiscard]] std::string_view to_string(errc code) noexcept;

/// Returns whether the same request may succeed later without a change.
[[nodiscard]] bool is_retryable(errc code) noexcept;

/// Returns whether the error is a property of the input. The same request would then fail in the
/// same way until another model or version processes it.
[[nodiscard]] bool is_input_error(errc code) noexcept;

/// Returns who can fix the cause of the error.
[[nodiscard]] responsibility responsible_for(errc code) noexcept;

namespace detail {
enum class failure_cause : std::uint8_t;
}  // namespace detail

/// An error as a plain value: the code for programs and the text for people. The text says what is
/// wrong, where, and what to do next.
struct error {
  errc code = errc::none;
  std::string text;
  duration retry_after{0};  // after this time the same request may succeed; 0 means unknown
  // Of a call: it is false only if no handler has begun the request, and none will.
  bool may_have_run = true;
  // The runtime sets these two. A handler keeps them by returning the error of its own call, also with another text.
  // They decide whether background work is tried again; see docs/reference/failures.md.
  detail::failure_cause cause = {};
  bool is_passed_on = false;

  [[nodiscard]] explicit operator bool() const noexcept { return code != errc::none; }

  /// Compares only these three members.
  friend bool operator==(const error& a, const error& b) noexcept {
    return a.code == b.code && a.text == b.text && a.retry_after == b.retry_after;
  }
};

namespace detail {

[[nodiscard]] inline error not_run(error reason) noexcept {
  reason.may_have_run = false;
  return reason;
}

}  // namespace detail

}  // namespace troupe
