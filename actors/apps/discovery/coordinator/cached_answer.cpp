#include "actors/apps/discovery/coordinator/cached_answer.hpp"

#include <xxhash.h>

#include <array>
#include <memory>

#include "actors/apps/discovery/coordinator/discovery_run.hpp"
#include "messages/discovery/chosen_models.hpp"

namespace troupe::discovery {

content_hash cache_key_of(const content_hash& input, const discovery_request& request,
                          std::uint64_t model_version) {
  std::uint64_t wanted = 0;
  for (const auto stage : request.only_stages) wanted |= 1ULL << static_cast<unsigned>(stage);
  const std::array<std::uint64_t, 7> parts{
      input.high,
      input.low,
      static_cast<std::uint64_t>(request.mode),
      static_cast<std::uint64_t>(request.level),
      request.seed,
      wanted,
      model_version ^ (request.models ? request.models->fingerprint : 0)};
  const auto digest = XXH3_128bits(parts.data(), sizeof parts);
  return {digest.high64, digest.low64};
}

discovery_result_ptr from_cache(const discovery_result& held, const discovery_request& request,
                                duration budget, duration elapsed, duration age) {
  auto result = std::make_shared<discovery_result>(held);
  result->id = request.id;
  result->trace = request.trace;
  result->group = request.input->name;
  result->budget = budget;
  result->elapsed = elapsed;
  result->in_time = elapsed <= budget;
  result->from_cache = true;
  result->age = age;
  return result;
}

time_point answer_deadline(time_point accepted, time_point deadline) noexcept {
  return deadline - answer_reserve(deadline - accepted) / 2;
}

}  // namespace troupe::discovery
