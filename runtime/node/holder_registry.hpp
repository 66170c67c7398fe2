#pragma once

#include <troupe/module/actor_base.hpp>
#include <troupe/module/blocking_query.hpp>

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace troupe::detail {

/// What each actor holds on behalf of requests, or why it has not responded, by path.
using held_by_path = std::map<std::string, result<held_resources>>;

/// Knows the actors of a tree that hold resources, without keeping them alive. Thread-safe.
class holder_registry {
 public:
  /// Ignores actors that never hold anything.
  void add(const std::string& path, const caf::actor& handle) {
    const auto* holder =
        dynamic_cast<const resource_holder*>(caf::actor_cast<caf::abstract_actor*>(handle));
    if (holder == nullptr || !holder->reports_held()) return;
    const std::lock_guard hold(lock_);
    holders_[path] = handle.address();
  }

  void remove(const std::string& path) {
    const std::lock_guard hold(lock_);
    holders_.erase(path);
  }

  /// Asks all of them at the same time, and blocks for `query_timeout` at most.
  [[nodiscard]] held_by_path query_all(const running_actors& node) const {
    std::unique_lock hold(lock_);
    const auto holders = holders_;
    hold.unlock();
    const auto until = node.clock()->now() + query_timeout;
    std::vector<std::pair<std::string, pending_response<held_resources>>> pending;
    for (const auto& [path, address] : holders) {
      if (const auto handle = caf::actor_cast<caf::actor>(address)) {
        pending.emplace_back(path,
                             send_query<held_resources>(node.system(), handle, held_atom::value));
      }
    }
    held_by_path out;
    for (const auto& [path, response] : pending)
      out.emplace(path, wait_for(*node.clock(), response, until));
    return out;
  }

 private:
  mutable std::mutex lock_;
  std::map<std::string, caf::actor_addr> holders_;
};

}  // namespace troupe::detail
