#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::learning {

/// Seconds since 1970 in UTC, as the store keeps them.
using unix_seconds = std::int64_t;

enum class severity : std::uint8_t { info, low, medium, high, critical };
inline constexpr std::array severities{severity::info, severity::low, severity::medium,
                                       severity::high, severity::critical};

/// `right` accepts a finding, `wrong` and `not_worth_it` reject it, and `duplicate` does neither.
enum class verdict : std::uint8_t { right, wrong, duplicate, not_worth_it };
inline constexpr std::array verdicts{verdict::right, verdict::wrong, verdict::duplicate,
                                     verdict::not_worth_it};

[[nodiscard]] std::string_view to_string(severity level) noexcept;
[[nodiscard]] std::string_view to_string(verdict value) noexcept;

inline constexpr std::size_t max_name_bytes = 256;   // origin, rule, category, source, target
inline constexpr std::size_t max_text_bytes = 2048;  // summary, location, identity, help

/// What a tool has reported. Only `rule` is required.
struct finding {
  std::string origin = {};    // detection, assessment, discovery, anomalies, suricata, or a tool
  std::string rule = {};      // in detection, the detector; in Suricata, "gid:signature_id"
  std::string category = {};  // in detection, the kind of threat
  severity level = severity::medium;
  std::optional<double> confidence = {};  // 0 to 1, as the tool states it
  std::string summary = {};
  std::string source = {};  // an address; empty if there are several or none
  std::string target = {};
  std::uint16_t port = 0;     // of the target; 0 if there are several or none
  std::string location = {};  // "file:line", a group of traffic, or a series
  std::string identity = {};  // the tool's own fingerprint, which survives a move to another line
  std::string help = {};      // what to read; it comes from the input, so it is text and no link
  unix_seconds first_seen = 0;
  unix_seconds last_seen = 0;
  std::int64_t count = 1;
  std::string repeat_key = {};      // of the stored finding from which this one was exported
  bool is_of_undated_scan = false;  // Each new report of its tool states it again.
};

/// Makes all texts valid UTF-8 without control characters, and cuts them to their limits.
void normalize(finding& item);

/// Returns 32 hex digits that repeats have in common. Times, count and confidence have no part in it.
[[nodiscard]] std::string fingerprint(const finding& item);

/// A fingerprint ends with its repeat key, which stands for the `identity` that is not stored.
inline constexpr std::size_t repeat_key_digits = 16;

/// Returns 16 hex digits that near repeats have in common: the findings of a rule about one host, or
/// in one file, or else with a summary that differs only in its numbers.
[[nodiscard]] std::string group_key(const finding& item);

/// Adds a repeat. The result does not depend on which of the two came first.
void merge(finding& kept, const finding& repeat);

/// Returns the location without line and column.
[[nodiscard]] std::string_view file_of(std::string_view location);

struct judgement {
  std::string person = {};
  verdict value = verdict::right;
  unix_seconds time = 0;
};

/// A stored finding with its present feedback, at most one judgement for each person.
struct judged_finding {
  std::string id = {};
  finding item = {};
  std::string group = {};    // its `group_key`
  unix_seconds created = 0;  // when it was stored
  unix_seconds updated = 0;  // when its latest repeat was stored
  std::vector<judgement> judgements = {};
};

}  // namespace troupe::learning
