#pragma once

#include <troupe/ids.hpp>

#include <array>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/telemetry/metrics.hpp"

namespace troupe::telemetry {

/// The metrics of `node::record_request`. They exist from the first request on. Methods and paths come
/// from outside, so there are at most `max_routes` pairs of them; all further ones, unknown methods and
/// paths that are no short printable ASCII are counted as "other". Thread-safe.
class recorded_requests {
 public:
  static constexpr std::size_t max_routes = 100;
  static constexpr std::size_t max_path_bytes = 128;

  explicit recorded_requests(metrics& registry) : registry_(registry) {}

  /// The query of `path` is left out. A negative time counts as 0.
  void record(std::string_view method, std::string_view path, int status, duration elapsed);

 private:
  struct route {
    prometheus::Labels labels;
    prometheus::Histogram* seconds = nullptr;
    std::array<prometheus::Counter*, 6> by_status = {};  // invalid, then 1xx to 5xx
  };

  [[nodiscard]] route& route_of(std::string_view method, std::string_view path);

  metrics& registry_;
  std::mutex lock_;
  std::map<std::pair<std::string, std::string>, route> routes_;
};

}  // namespace troupe::telemetry
