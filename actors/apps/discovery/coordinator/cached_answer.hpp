#pragma once

#include <cstdint>

#include <troupe/discovery/request.hpp>

namespace troupe::discovery {

/// Makes the answer to `request` from a cached result: the same findings with the identity and
/// times of this request. `budget` is the time from its acceptance to its deadline, `elapsed` the
/// time from its acceptance until now. `age` is the time since the cached result was computed.
[[nodiscard]] discovery_result_ptr from_cache(const discovery_result& held,
                                              const discovery_request& request, duration budget,
                                              duration elapsed, duration age = duration{0});

/// When the coordinator answers at the latest: half of `answer_reserve` before the deadline, so
/// that the answer arrives in time.
[[nodiscard]] time_point answer_deadline(time_point accepted, time_point deadline) noexcept;

/// Hash of everything that determines an answer: the input, the version of the models, and the
/// request's mode, level, seed and wanted stages.
[[nodiscard]] content_hash cache_key_of(const content_hash& input, const discovery_request& request,
                                        std::uint64_t model_version);

}  // namespace troupe::discovery
