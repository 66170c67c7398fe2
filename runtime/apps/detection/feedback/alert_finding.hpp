#pragma once

#include <troupe/learning.hpp>

#include "actors/apps/detection/base/incident.hpp"

namespace troupe::detection {

/// An outage is listed, but it becomes no finding and pages nobody as a threat.
[[nodiscard]] inline bool is_threat(const incident& alert) { return alert.kind != threat::outage; }

/// A flood has an example for the model "ddos", and a beacon or malware one for "malware".
[[nodiscard]] finding finding_of(const incident& alert, std::string_view input);

/// An example is text: a line with the number of this format, and a line of NAME=VALUE for each flow.
[[nodiscard]] std::string encode_example_rows(std::span<const feature_row> rows);
/// Returns no row if the text is damaged or of another version. Features of later releases are skipped.
[[nodiscard]] std::vector<feature_row> decode_example_rows(std::string_view text);

}  // namespace troupe::detection
