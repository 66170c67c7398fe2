#pragma once

#include <troupe/cluster_view.hpp>
#include <troupe/group.hpp>
#include <troupe/module/module_parts.hpp>
#include <troupe/simulated_server.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "runtime/node/cache_registry.hpp"
#include "runtime/node/change_journal.hpp"
#include "runtime/node/fatal_signal.hpp"
#include "runtime/node/health_complaints.hpp"
#include "runtime/node/objective_registry.hpp"
#include "runtime/telemetry/member_series.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

class letter_store;
class quarantine_list;
class watchdog;

/// What the runtime's own parts of a supervision tree may use, beyond what modules get.
struct tree_parts : module_parts {
  tree_parts(options node_settings, const std::shared_ptr<telemetry::metrics>& metrics,
             logger node_log)
      : module_parts{std::move(node_settings), metrics, std::move(node_log)},
        readable_metrics(metrics) {}

  std::shared_ptr<telemetry::metrics> readable_metrics;  // the same object as `node_metrics`
  std::shared_ptr<telemetry::member_series> series =
      std::make_shared<telemetry::member_series>(readable_metrics);
  std::shared_ptr<objective_registry> objectives = std::make_shared<objective_registry>();
  std::shared_ptr<change_journal> changes = std::make_shared<change_journal>();
  std::shared_ptr<cache_registry> caches = std::make_shared<cache_registry>();
  std::shared_ptr<health_complaints> complaints = std::make_shared<health_complaints>();
  std::shared_ptr<watchdog> watch = {};  // null in a simulation
  simulated_server outside = {};         // of a simulation; the path of its requests is a whole URL
  duration simulated_epoch{0};  // In a simulation, `now()` plus this is the time since 1970.
  // The constructors of the cluster and of the store set these.
  using wall_clock_reader = std::function<std::chrono::system_clock::time_point()>;
  std::shared_ptr<wall_clock_reader> cluster_time = std::make_shared<wall_clock_reader>();
  std::shared_ptr<std::function<cluster_view()>> cluster =
      std::make_shared<std::function<cluster_view()>>();
  using member_clients = std::function<std::shared_ptr<service_client>(
      const std::string& name, const service_codecs&, const std::string& member)>;
  std::shared_ptr<member_clients> member_client = std::make_shared<member_clients>();
  std::shared_ptr<std::optional<process_crash>> last_crash =
      std::make_shared<std::optional<process_crash>>();
  std::shared_ptr<std::weak_ptr<quarantine_list>> quarantine =
      std::make_shared<std::weak_ptr<quarantine_list>>();
  // The module "dead_letters" sets this, before the program adds pipelines.
  std::shared_ptr<std::weak_ptr<const letter_store>> letters =
      std::make_shared<std::weak_ptr<const letter_store>>();
};

}  // namespace troupe::detail
