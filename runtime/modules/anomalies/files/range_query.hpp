#pragma once

#include "actors/modules/anomalies/replay.hpp"

namespace troupe::anomalies {

/// Whether the text begins like a JSON object, or like a list of them.
[[nodiscard]] bool is_json(std::string_view text);

/// Reads a response of /api/v1/query_range of Prometheus, its `data`, or its `result`. Each time that occurs is one row.
[[nodiscard]] result<recording> read_range_query(std::string_view text);

}  // namespace troupe::anomalies
