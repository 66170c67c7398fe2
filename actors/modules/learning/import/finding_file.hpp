#pragma once

#include <functional>

#include <troupe/result.hpp>
#include <troupe/tables/written_time.hpp>
#include "actors/modules/learning/finding.hpp"

// Reads findings from Troupe's own JSON, Suricata's EVE and SARIF 2.1. Each JSON value says by its
// members what it is, so a file may mix them.

namespace troupe::learning {

inline constexpr std::size_t max_document_bytes = std::size_t{128} << 20U;  // one JSON value

/// Gets each finding, normalized. An error ends the reading and becomes its result.
using finding_sink = std::function<error(finding)>;

struct import_report {
  std::uint64_t findings = 0;
  std::uint64_t skipped = 0;   // other events, passed checks, suppressed results
  std::uint64_t rejected = 0;  // records that could not be read, and an early end of the file
  std::vector<std::string> problems = {};  // the first 10 of those, each with its line
  std::vector<std::string> notes = {};     // on 10 nearly known members, and on an ambiguous time
};

/// Reads a file, plain or packed with gzip; "-" is the standard input. Lines are read as a stream, so
/// their number has no limit. Findings without a time get `now`. It is an error if there are
/// problems and no readable record. No message names the file. Without `order`, the other dates of the
/// file decide which day 3/5/2024 is. For that a regular file is read twice.
[[nodiscard]] result<import_report> read_finding_file(const std::string& path, unix_seconds now,
                                                      const finding_sink& sink,
                                                      std::optional<tables::date_order> order = {});

/// The same for text that is not packed.
[[nodiscard]] result<import_report> read_findings(std::string_view bytes, unix_seconds now,
                                                  const finding_sink& sink,
                                                  std::optional<tables::date_order> order = {});

}  // namespace troupe::learning
