#pragma once

#include <troupe/service.hpp>

#include <functional>
#include <memory>

#include "runtime/interceptors/response_cache.hpp"

namespace troupe::detail {

/// Replaces the errors of a service with a stale response, or with that of another service. It runs in
/// the client and not on the router, so that it also covers the time in which there is no router.
/// Thread-safe.
class fallback_path : public std::enable_shared_from_this<fallback_path> {
 public:
  using callback = std::move_only_function<void(any_result)>;

  /// `stale` and `other` may be null.
  fallback_path(interceptor_context context, duration reserve,
                const std::shared_ptr<interceptors::response_cache>& stale,
                std::shared_ptr<service_client> other);

  /// Shortens the deadline of the request, and returns the callback for its response.
  [[nodiscard]] callback cover(outgoing_request& request, time_point now, callback done) const;

 private:
  void fall_back(outgoing_request request, error failure, callback done) const;

  const interceptor_context context_;
  const duration reserve_;
  const std::weak_ptr<interceptors::response_cache> stale_;
  const std::shared_ptr<service_client> other_;
  prometheus::Counter& stale_responses_;
  prometheus::Counter& other_responses_;
  prometheus::Counter& failures_;
};

}  // namespace troupe::detail
