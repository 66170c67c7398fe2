#pragma once

#include <troupe/interceptor.hpp>
#include <troupe/service_options.hpp>

#include <vector>

namespace troupe::interceptors {

/// The rate limit, the admission and the bulkhead of a service, as far as its options ask for them.
[[nodiscard]] std::vector<interceptor_definition> limits_of(const service_options& options);

}  // namespace troupe::interceptors
