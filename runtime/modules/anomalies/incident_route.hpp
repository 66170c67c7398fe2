#pragma once

#include <troupe/anomalies.hpp>
#include <troupe/http.hpp>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::anomalies {

struct watch_status {
  std::uint64_t series = 0;
  std::uint64_t unwatched_series = 0;
  std::vector<std::string> missing_metrics = {};
  std::vector<node_incident> incidents = {};
};

/// GET /v1/anomalies.
[[nodiscard]] http_route incident_route(std::function<watch_status()> status);

}  // namespace troupe::anomalies
