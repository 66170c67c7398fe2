#pragma once

#include <troupe/ids.hpp>
#include <troupe/support/mix.hpp>

#include <atomic>
#include <cstdint>

namespace troupe {

/// Generates ids for requests that have none. `boot` is a random number for each start of a node,
/// so that two nodes, or two starts of one, do not generate the same ids. Thread-safe.
class request_id_generator {
 public:
  explicit request_id_generator(std::uint64_t boot)
      : boot_(boot), last_((boot % (1U << 21U)) << 32U) {}

  /// Ids are below 2^53, so that JavaScript and jq represent them exactly.
  [[nodiscard]] request_id next() { return {last_.fetch_add(1, std::memory_order_relaxed) + 1}; }

  /// Generates the ids that are missing.
  void assign(request_id& id, trace_id& trace) {
    if (!id) id = next();
    if (trace == trace_id{}) trace = trace_of(id);
  }

  [[nodiscard]] trace_id trace_of(request_id id) const {
    return {mix(boot_, id.value), mix(~boot_, id.value)};
  }

 private:
  std::uint64_t boot_;
  std::atomic<std::uint64_t> last_;
};

}  // namespace troupe
