#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// What an assessment looks for, and its result. No text of a result is taken from the payload, so that no
// report can show a secret, not even one that was not recognised.

namespace troupe::assessment {

enum class severity : std::uint8_t { low, medium, high };
inline constexpr std::array all_severities{severity::low, severity::medium, severity::high};

enum class check_id : std::uint8_t {
  no_encryption,
  cleartext_secret,
  xor_mask,
  no_integrity,
  unkeyed_checksum,
  replay,
  predictable_session,
  obsolete_version,
  personal_data,
};
inline constexpr std::array all_checks{
    check_id::no_encryption,       check_id::cleartext_secret, check_id::xor_mask,
    check_id::no_integrity,        check_id::unkeyed_checksum, check_id::replay,
    check_id::predictable_session, check_id::obsolete_version, check_id::personal_data};

/// There is no "passed": a capture shows only what was sent while it was made.
enum class check_status : std::uint8_t { not_assessed, not_seen, found };

struct check_definition {
  std::string_view name;
  std::string_view title;
  int cwe = 0;
  std::string_view remedy;
};

[[nodiscard]] const check_definition& definition_of(check_id check);
[[nodiscard]] std::string_view to_string(check_id check);
[[nodiscard]] std::string_view to_string(severity level);
[[nodiscard]] std::string_view to_string(check_status status);

/// One weakness, with all its occurrences in a group.
struct point {
  static constexpr std::size_t max_packets = 10;

  check_id check = check_id::no_encryption;
  severity level = severity::medium;
  std::string field = "whole message";
  std::string evidence = {};
  std::uint64_t occurrences = 0;
  std::vector<std::uint64_t> packets = {};  // the lowest values of `message::source`, in order
};

struct check_outcome {
  check_status status = check_status::not_assessed;
  std::string reason = {};
};

struct group_assessment {
  std::vector<point> points = {};
  std::array<check_outcome, all_checks.size()> outcomes = {};
  std::vector<std::string> gaps = {};  // traffic of the group that was not read

  /// Counts an occurrence in the point that equals `weakness`, which is added if it is new.
  void add(const point& weakness, std::uint64_t packet);
  /// Says why a check has no point. Has no effect if it has one, or a reason already.
  void conclude(check_id check, check_status status, std::string_view reason);
  [[nodiscard]] const check_outcome& outcome(check_id check) const {
    return outcomes.at(static_cast<std::size_t>(check));
  }
  [[nodiscard]] bool has(check_id check) const {
    return outcome(check).status == check_status::found;
  }
};

}  // namespace troupe::assessment
