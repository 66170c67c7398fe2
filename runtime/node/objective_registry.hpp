#pragma once

#include <troupe/objective_status.hpp>

#include <algorithm>
#include <mutex>
#include <string_view>
#include <utility>
#include <vector>

#include "messages/sla.hpp"

namespace troupe::detail {

/// The objectives of a node: which actor monitors each of them, and its latest status. The tree
/// adds a monitor whenever it starts one. Thread-safe.
class objective_registry {
 public:
  /// Called with each new incarnation of the sampler, which then learns of all monitors.
  void set_sampler(const metric_sampler_actor& sampler) {
    const std::lock_guard hold(lock_);
    sampler_ = sampler;
    for (const auto& entry : entries_) caf::anon_send(sampler_, entry.route);
  }

  /// Called with each new incarnation of the supervisor "sla".
  void set_supervisor(const caf::actor& handle) {
    const std::lock_guard hold(lock_);
    supervisor_ = handle.address();
  }
  /// Empty while it does not run.
  [[nodiscard]] caf::actor supervisor() const {
    const std::lock_guard hold(lock_);
    return caf::actor_cast<caf::actor>(supervisor_);
  }

  /// Called with each new incarnation of a monitor.
  void set_monitor(objective_route route) {
    const std::lock_guard hold(lock_);
    auto& entry = find_or_add(route.definition.name);
    entry.route = std::move(route);
    if (sampler_) caf::anon_send(sampler_, entry.route);
  }

  /// Does nothing if there is no objective with this name.
  void remove(std::string_view name) {
    const std::lock_guard hold(lock_);
    const auto found = find(name);
    if (found == entries_.end()) return;
    found->route.monitor = nullptr;
    if (sampler_) caf::anon_send(sampler_, found->route);
    entries_.erase(found);
  }

  void publish(objective_status_ptr status) {
    const std::lock_guard hold(lock_);
    auto& entry = find_or_add(status->definition.name);
    entry.status = std::move(status);
  }

  /// The statuses in the order in which the objectives were added. Leaves out objectives whose
  /// monitor has not reported yet.
  [[nodiscard]] std::vector<objective_status_ptr> statuses() const {
    const std::lock_guard hold(lock_);
    std::vector<objective_status_ptr> out;
    for (const auto& entry : entries_) {
      if (entry.status) out.push_back(entry.status);
    }
    return out;
  }

  /// Releases every handle.
  void clear() {
    const std::lock_guard hold(lock_);
    sampler_ = nullptr;
    for (auto& entry : entries_) entry.route.monitor = nullptr;
  }

 private:
  struct watched_objective {
    objective_route route;
    objective_status_ptr status = {};
  };

  std::vector<watched_objective>::iterator find(std::string_view name) {
    return std::ranges::find_if(entries_, [&](const watched_objective& known) {
      return known.route.definition.name == name;
    });
  }
  watched_objective& find_or_add(std::string_view name) {
    const auto found = find(name);
    if (found != entries_.end()) return *found;
    auto& added = entries_.emplace_back();
    added.route.definition.name = name;
    return added;
  }

  mutable std::mutex lock_;
  caf::actor_addr supervisor_;
  metric_sampler_actor sampler_;
  std::vector<watched_objective> entries_;
};

}  // namespace troupe::detail
