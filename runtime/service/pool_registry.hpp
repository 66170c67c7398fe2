#pragma once

#include <troupe/module/module_parts.hpp>

#include <map>
#include <memory>
#include <mutex>

#include "runtime/config/worker_counts.hpp"
#include "runtime/shared/lazy_pruner.hpp"

namespace troupe::detail {

class worker_pool;

/// Gives the configured numbers of workers to the services and versions of a node, also to those that are added after a
/// reload. Thread-safe: a reload and `add` run on threads of the program.
class pool_registry {
 public:
  struct entry {
    std::string service;  // its name in the configuration
    std::weak_ptr<const void> lifetime;
    std::weak_ptr<worker_pool> pool;
    std::string_view obstacle;  // why it has no pool, or empty
    worker_counts own;          // for the keys that are not set
  };

  /// Configures the pool. Throws std::invalid_argument if the numbers of the service are not allowed.
  void add(entry added, const module_parts& node);
  /// See `worker_resizer`.
  void resize(const std::vector<service_setting>& at_start,
              const std::vector<service_setting>& wanted, reload_report& report);

 private:
  void resize_service(const std::string& service, const worker_counts& at_start,
                      const worker_counts& wanted, reload_report& report);

  std::mutex lock_;
  std::vector<entry> entries_;
  lazy_pruner pruner_;
  std::map<std::string, worker_counts> reloaded_;
};

}  // namespace troupe::detail
