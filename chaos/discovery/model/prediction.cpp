#include "chaos/discovery/model/prediction.hpp"

#include <algorithm>

namespace troupe::chaos {

void prediction::add(const request_record& request) {
  if (!request.cached && !request.fresh && !request.varied)
    computed_[{request.content_index, request.mode}].push_back(request);
}

std::string prediction::compare(const request_record& request) {
  if (request.answer_count != 1) return "has not one answer";
  if (request.code != errc::none) return "failed: " + std::string(to_string(request.code));
  if (request.answered > request.deadline) return "was answered late";
  if (request.partial) return "has a partial answer";
  if (request.fallback_used) return "has a fallback as its answer";
  return request.varied ? std::string() : compare_origin(request);
}

std::string prediction::compare_origin(const request_record& request) {
  const auto& computed = computed_[{request.content_index, request.mode}];
  const bool is_kept = std::ranges::any_of(computed, [&](const request_record& other) {
    return other.node == request.node && other.answered < request.sent &&
           request.answered < other.answered + kept_for_;
  });
  if (!request.cached) {
    return is_kept && !request.fresh ? "was computed again, though its answer was known" : "";
  }
  const bool was_computed = std::ranges::any_of(computed, [&](const request_record& other) {
    return other.node == request.node && other.sent <= request.answered;
  });
  return was_computed ? "" : "has a cached answer that its node has not computed";
}

}  // namespace troupe::chaos
