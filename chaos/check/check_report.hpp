#pragma once

#include "chaos/check/fault_outcome.hpp"
#include "chaos/check/service_profile.hpp"

namespace troupe::chaos {

/// The result of `troupe-chaos check`. It lacks the command, whose arguments may be secret.
struct check_report {
  std::string subject = {};  // see `describe_service`
  std::vector<fault_outcome> faults = {};
  std::string problem = {};  // that ended the check early; empty if there is none

  /// A pass needs a whole check with at least one fault that was played, in which each has passed or has a waiver.
  [[nodiscard]] run_verdict verdict() const;
};

[[nodiscard]] std::string describe_service(const service_profile& profile);
/// Its verdict, or WARN or SKIP.
[[nodiscard]] std::string_view label_of(const fault_outcome& outcome);
/// Such as "PASS: 5 of 6 passed, 1 warned (--strict counts warnings), 2 skipped".
[[nodiscard]] std::string summary_of(const check_report& checked);
/// Indented lines for what callers saw, each reason, and the advice.
[[nodiscard]] std::string details_of(const fault_outcome& outcome);
[[nodiscard]] std::string to_html(const check_report& checked);
/// What is inconclusive is an `error`, because CI servers show a skipped test as a success. A fault with a waiver is `skipped`.
[[nodiscard]] std::string to_junit(const check_report& checked);

}  // namespace troupe::chaos
