#pragma once

#include <troupe/service.hpp>

#include <mutex>
#include <typeinfo>

#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// How the workers of all versions of a service reach it. Thread-safe, because timers may run before `add` has ended.
class own_service {
 public:
  own_service(const std::type_info* request, const std::type_info* response)
      : request_(request), response_(response) {}

  [[nodiscard]] bool has_types(const std::type_info& request,
                               const std::type_info& response) const {
    return request_ != nullptr && response_ != nullptr && *request_ == request &&
           *response_ == response;
  }
  void set_client(const std::shared_ptr<service_client>& client) {
    const std::lock_guard hold(lock_);
    client_ = client;
  }
  [[nodiscard]] std::shared_ptr<service_client> client() const {
    const std::lock_guard hold(lock_);
    return client_.lock();
  }

 private:
  const std::type_info* request_;
  const std::type_info* response_;
  mutable spin_lock lock_;
  std::weak_ptr<service_client> client_;
};

}  // namespace troupe::detail
