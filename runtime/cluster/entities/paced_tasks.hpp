#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <mutex>

namespace troupe::cluster {

class cluster_state;
class cluster_hub;

/// Posts tasks to the cluster's actor in their order, and keeps back those beyond `max_posted`. So a million of them
/// delay no heartbeat. Whoever adds them must bound their number.
///
/// Thread-safe. It has a mutex because handlers cannot wait for a message.
class paced_tasks {
 public:
  static constexpr std::size_t max_posted = 1024;
  using task = std::function<void(cluster_state&)>;

  /// `hub` has this object. Tasks are destroyed without a call if its actor ends first.
  void post(const std::shared_ptr<const cluster_hub>& hub, task added);

 private:
  struct slot;

  static void post_in(const std::shared_ptr<slot>& taken, task next);

  std::mutex lock_;
  std::deque<task> waiting_;
  std::size_t posted_ = 0;
};

}  // namespace troupe::cluster
