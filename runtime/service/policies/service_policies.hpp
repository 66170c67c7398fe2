#pragma once

#include <troupe/group.hpp>

#include <memory>
#include <string>

#include "runtime/service/policies/breaker_gate.hpp"
#include "runtime/service/policies/service_fallback.hpp"
#include "runtime/service/policies/service_metrics.hpp"
#include "runtime/service/service_host.hpp"

namespace troupe::detail {

struct batch_metrics;

/// The interceptors of one service, and those of them that are also used from outside of its router.
/// Each is null if the service has none. A `bare_worker` has none at all.
struct service_policies {
  std::shared_ptr<const interceptors::chain> chain = {};
  std::shared_ptr<service_metrics> metrics = {};
  std::shared_ptr<breaker_gate> breaker = {};
  std::shared_ptr<interceptors::response_cache> cache = {};
  std::shared_ptr<const fallback_path> fallback = {};
  std::uint32_t max_held = 0;  // calls that may wait at interceptors
  service_batch batch = {};
  std::shared_ptr<batch_metrics> batch_counts = {};
};

/// The part of `check` about these.
[[nodiscard]] error check_policies(const service_options& options);

/// `path` is that of the service, and `branch` that of its actors, which differs for a version.
/// `other` is the service that `fallback.service` names. Throws std::invalid_argument if the types of
/// the service or the modules of the node do not allow what its options ask for.
[[nodiscard]] service_policies make_policies(const std::string& path, const std::string& branch,
                                             const service_definition& definition,
                                             const std::shared_ptr<service_host>& host,
                                             std::shared_ptr<service_client> other);

}  // namespace troupe::detail
