#pragma once

#include <troupe/stream.hpp>

#include <vector>

// What a rollout keeps of a stream. runtime/service/stream_api.cpp defines the functions.

namespace troupe::detail {

struct kept_chunks : chunk_sample {
  std::vector<any_value> leading = {};  // the first one, and more until the budget is used up
  any_value last = {};
};

struct chunk_budget {
  std::size_t bytes = 0;
  std::size_t (*size_of)(const any_value&) = nullptr;  // It runs under a lock.
};

/// As in <troupe/stream.hpp>, where the budget is 0.
void sample_chunks(chunk_sink& sink, std::uint64_t seed, chunk_budget budget);
/// The sink may be null.
[[nodiscard]] kept_chunks chunks_kept_by(const chunk_sink* sink);

}  // namespace troupe::detail
