#pragma once

#include <troupe/interceptor.hpp>
#include <troupe/service_options.hpp>

#include <vector>

namespace troupe::interceptors {

/// In a rejection by the rate limit, these follow the path of the service. Rollouts know it by them, also from other nodes.
inline constexpr std::string_view rate_limit_words = " gets more calls ";

/// The rate limit, the admission and the bulkhead of a service, as far as its options ask for them.
[[nodiscard]] std::vector<interceptor_definition> limits_of(const service_options& options);

}  // namespace troupe::interceptors
