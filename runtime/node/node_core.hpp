#pragma once

#include <troupe/node.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "runtime/node/module_plan.hpp"
#include "runtime/node/node_context.hpp"
#include "runtime/node/node_http.hpp"
#include "runtime/node/node_telemetry.hpp"
#include "runtime/node/running_tree.hpp"
#include "runtime/node/supervision_counters.hpp"

namespace troupe::detail {

/// What modules, tests and fault injection observe and replace in the supervision tree of a node.
struct tree_hooks {
  // Replaces handles to inject faults, see supervision::tree_environment.
  std::function<caf::actor(const std::string& path, caf::actor)> decorate = {};
  // Called for each lifecycle event of the tree, after it was logged. Runs on the threads of the
  // supervisors.
  std::function<void(const supervision::lifecycle_event&)> on_lifecycle_event = {};
  system_extension extend_system = {};
  std::optional<simulated_process> simulated = {};
};

/// Joins the parts of a node and its modules, and starts and stops them in order. `node` documents
/// the functions that it has as well. Thread-safe.
class node_core {
 public:
  node_core(options settings, const std::vector<module_factory>& modules, tree_hooks hooks = {});
  virtual ~node_core();
  node_core(const node_core&) = delete;
  node_core& operator=(const node_core&) = delete;

  [[nodiscard]] bool ready() const noexcept { return tree_.lifecycle().ready(); }
  [[nodiscard]] bool live() const noexcept;
  /// See `watchdog::is_stalled`.
  [[nodiscard]] bool is_stalled() const noexcept;
  /// Returns why clients should not send requests to this node, if there is a reason. Never blocks.
  [[nodiscard]] error check_readiness() const;
  [[nodiscard]] std::uint64_t open_requests() const;
  [[nodiscard]] tree_snapshot snapshot() const { return tree_.snapshot(); }
  [[nodiscard]] std::vector<component_health> health_report() const;
  [[nodiscard]] std::vector<breaker_report> breakers() const;
  error order_breaker(std::string_view dependency, breaker_order order);
  [[nodiscard]] std::vector<objective_status_ptr> objectives() const {
    return parts_.objectives->statuses();
  }
  [[nodiscard]] std::string metrics_text(bool with_exemplars = false) const;
  [[nodiscard]] std::uint16_t http_port() const noexcept {
    return http_.server() != nullptr ? http_.server()->port() : 0;
  }
  void add_route(http_route route) { http_.add(std::move(route)); }
  /// See `node::reload`. If the new settings could not even be read, pass that error: it is logged and
  /// returned, and the log is reopened nevertheless.
  [[nodiscard]] result<reload_report> reload(const result<options>& wanted);

  [[nodiscard]] running_tree& tree() noexcept { return tree_; }
  [[nodiscard]] const tree_parts& parts() const noexcept { return parts_; }
  [[nodiscard]] const telemetry::metrics& node_metrics() const noexcept {
    return *telemetry_.metrics;
  }
  [[nodiscard]] telemetry::custom_metrics& own_metrics() noexcept { return telemetry_.own_metrics; }
  [[nodiscard]] telemetry::recorded_requests& own_requests() noexcept {
    return telemetry_.own_requests;
  }

  void stop();
  /// A thread of the pool cannot wait for a stop, which waits for it. So another thread does that.
  void stop_from_any_thread();
  /// Whether a stop left actors behind because they did not end in time.
  [[nodiscard]] bool left_actors() const noexcept { return tree_.left_actors(); }

  /// Throws std::logic_error if the node has no module of this type.
  template <class Module>
  [[nodiscard]] Module& find_module() const {
    return detail::find_module<Module>(modules_);
  }
  [[nodiscard]] const module_list& modules() const noexcept { return modules_; }

 private:
  void construct_modules();
  void start(tree_hooks hooks);
  void start_http();
  void make_renewable(http_route& route, std::size_t position);
  void renew_routes();
  void start_tree(tree_hooks hooks);
  [[nodiscard]] http_handler once_started(http_handler handler) const;
  void end();
  [[nodiscard]] result<reload_report> apply(const options& wanted);

  const std::vector<module_factory> factories_;
  const module_plan plan_;
  node_telemetry telemetry_;
  tree_parts parts_;
  module_parts program_parts_;  // `parts_` with the metrics as the program's modules see them
  running_tree tree_;
  std::optional<group> built_in_services_;  // Modules may keep a reference to it.
  mutable supervision_counters supervision_;
  module_list modules_;                 // in the order of their stop
  std::vector<node_module*> by_start_;  // the same in the order of their start
  // See `http_route::awaits_services`. The keys are positions in `by_start_`.
  std::map<std::size_t, std::vector<std::shared_ptr<http_route>>> renewable_routes_;
  const node_context context_{.parts = parts_,
                              .tree = tree_,
                              .modules = &modules_,
                              .declarations = plan_.declarations,
                              .health_report = [this] { return health_report(); },
                              .breakers = [this] { return breakers(); },
                              .has_started = [this] { return has_started_.load(); },
                              .program_parts = &program_parts_,
                              .warnings = telemetry_.warnings.get()};
  node_http http_;
  std::mutex reload_lock_;                      // a stop takes it as well
  options current_settings_ = parts_.settings;  // those of `parts_` stay as they were at the start
  std::atomic<bool> has_started_ = false;
  std::atomic<bool> is_draining_ = false;
  std::once_flag stopped_;
  const void* const system_ = &tree_.system();  // only to compare
  std::once_flag has_stopper_;
  std::thread stopper_;
};

}  // namespace troupe::detail
