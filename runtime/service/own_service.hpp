#pragma once

#include <troupe/service.hpp>

#include <atomic>
#include <map>
#include <mutex>
#include <typeinfo>
#include <vector>

#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

class actor_network;
class own_service;

/// The services of a node by their names below its root. Thread-safe, because handlers read it while services are added.
class service_names {
 public:
  void add(const std::string& name, const std::shared_ptr<const own_service>& service) {
    const std::lock_guard hold(lock_);
    services_[name] = service;
    if (services_.size() < next_sweep_) return;
    std::erase_if(services_, [](const auto& named) { return named.second.expired(); });
    next_sweep_ = 2 * services_.size();
  }
  [[nodiscard]] std::shared_ptr<const own_service> find(std::string_view name) const {
    const std::lock_guard hold(lock_);
    const auto found = services_.find(name);
    return found == services_.end() ? nullptr : found->second.lock();
  }
  /// For a service, or for all below a group.
  void mark_removed(const std::string& name) const;

  void set_cluster(std::shared_ptr<const actor_network> access) {
    const std::lock_guard hold(lock_);
    cluster_.swap(access);
  }
  /// Null on a node without one.
  [[nodiscard]] std::shared_ptr<const actor_network> cluster() const {
    const std::lock_guard hold(lock_);
    return cluster_;
  }

 private:
  mutable spin_lock lock_;
  std::shared_ptr<const actor_network> cluster_;
  std::map<std::string, std::weak_ptr<const own_service>, std::less<>> services_;
  std::size_t next_sweep_ = 0;
};

/// How the workers of all versions of a service reach it. Thread-safe, because timers may run before `add` has ended.
class own_service {
 public:
  own_service(const std::type_info* request, const std::type_info* response,
              std::shared_ptr<const service_names> neighbours)
      : request_(request), response_(response), neighbours_(std::move(neighbours)) {}

  [[nodiscard]] const service_names& neighbours() const noexcept { return *neighbours_; }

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

  void mark_removed() const noexcept { is_removed_ = true; }
  [[nodiscard]] bool is_removed() const noexcept { return is_removed_; }

 private:
  const std::type_info* request_;
  const std::type_info* response_;
  const std::shared_ptr<const service_names> neighbours_;
  mutable spin_lock lock_;
  std::weak_ptr<service_client> client_;
  mutable std::atomic<bool> is_removed_ = false;
};

inline void service_names::mark_removed(const std::string& name) const {
  std::vector<std::shared_ptr<const own_service>> removed;  // They must not end under the lock.
  const std::lock_guard hold(lock_);
  for (auto next = services_.lower_bound(name);
       next != services_.end() && next->first.starts_with(name); ++next) {
    if (next->first.size() > name.size() && next->first[name.size()] != '/') continue;
    if (const auto& service = removed.emplace_back(next->second.lock())) service->mark_removed();
  }
}

}  // namespace troupe::detail
