#pragma once

#include <troupe/module/supervision.hpp>
#include <troupe/process.hpp>

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "runtime/isolation/frames.hpp"
#include "runtime/isolation/process_monitor.hpp"
#include "runtime/service/pool_registry.hpp"
#include "runtime/service/process/meter_table.hpp"
#include "runtime/service/service_branch.hpp"
#include "runtime/service/service_roster.hpp"
#include "runtime/shared/lazy_pruner.hpp"

// What the workers of isolated services share (docs/decisions/0045-workers-in-processes.md).

namespace troupe::detail {

/// What the processes of a service run, should it be isolated.
class held_command {
 public:
  std::shared_ptr<const isolation::held_executable> executable = {};  // null for this program
  std::map<std::string, std::string> variables = {};  // also those of `worker_order`
  bool has_low_priority = false;
  // See `process_command`.
  std::vector<std::map<std::string, std::string>> worker_environments = {};
  std::function<void(const process_hello&)> on_hello = {};
};

/// One for each node. Thread-safe.
class process_hub {
 public:
  /// A service as a process can call it.
  struct listed_service {
    std::weak_ptr<service_client> client = {};
    service_codecs codecs = {};
  };
  struct fault_slot {
    bool has_memory_limit = false;
    std::atomic<process_fault> next = process_fault::none;
  };

  void list(const std::string& name, listed_service added);
  [[nodiscard]] listed_service find(const std::string& name) const;
  [[nodiscard]] std::shared_ptr<fault_slot> faults_of(const std::string& worker_path,
                                                      bool has_memory_limit);
  std::size_t inject(const std::function<bool(std::string_view)>& matches, process_fault fault);
  [[nodiscard]] std::shared_ptr<exported_worker_metrics> metrics_of(const std::string& service,
                                                                    const tree_parts& node);

  isolation::process_monitor monitor;
  meter_table meters;
  service_roster roster;  // also of the services without processes
  pool_registry pools;    // likewise

 private:
  mutable std::mutex lock_;
  std::map<std::string, listed_service> services_;
  std::map<std::string, std::weak_ptr<fault_slot>> faults_;
  lazy_pruner service_pruner_;
  lazy_pruner fault_pruner_;
  lazy_pruner metrics_pruner_;
  std::map<std::string, std::shared_ptr<exported_worker_metrics>> metrics_;
};

/// Starts the processes of one version of a service, and keeps its spares. It ends with the last heir of its
/// workers. Thread-safe.
class process_service {
 public:
  struct setup {
    std::shared_ptr<const held_command> command;
    isolation::start_message start;
    service_options options;
    service_codecs codecs;
    service_environment node;
    std::shared_ptr<dispatcher> calls;
    std::shared_ptr<start_outcome> started;
    std::shared_ptr<worker_starts> starts;
    logger log;
    std::shared_ptr<tracer> traces;
    std::weak_ptr<worker_pool> pool;
    std::shared_ptr<exported_worker_metrics> own_metrics;
    std::shared_ptr<metered_version> metered;
    std::uint32_t id = 0;  // see `service_id`
    // In any process. Until then, nothing suggests that a new one would do better.
    std::shared_ptr<std::atomic<bool>> has_succeeded = std::make_shared<std::atomic<bool>>(false);
  };

  explicit process_service(setup shared) : parts(std::move(shared)) {}
  ~process_service() { drop_spares(); }
  process_service(const process_service&) = delete;
  process_service& operator=(const process_service&) = delete;

  /// Returns a spare, or else a new process. Both throw std::exception if none starts.
  [[nodiscard]] std::unique_ptr<isolation::child_process> take_process(
      const std::string& worker_path);
  /// Ends a process of `take_process`, as `process_monitor::dispose` does.
  void dispose(std::unique_ptr<isolation::child_process> process, duration grace) const;
  void add_spares();
  void drop_spares();
  /// True once after `drop_spares`, as soon as no worker fails to start.
  [[nodiscard]] bool claim_refill();
  /// Returns why a process that says this cannot serve, or an empty text.
  [[nodiscard]] std::string objection_to(const process_hello& hello) const;
  void count_hello();

  const setup parts;

 private:
  /// `worker` is its number, or 0 in a service with spares: these start before it is known whom they replace.
  [[nodiscard]] std::unique_ptr<isolation::child_process> start_process(std::size_t worker);
  [[nodiscard]] std::map<std::string, std::string> variables_of(std::size_t worker) const;

  std::mutex lock_;
  std::deque<std::unique_ptr<isolation::child_process>> spares_;
  std::shared_ptr<const isolation::held_executable> executable_ = parts.command->executable;
  std::uint64_t processes_ = 0;
  std::atomic<std::uint64_t> hellos_ = 0;
  std::atomic<bool> has_dropped_spares_ = false;
};

/// 2 for "services/pdf/workers/worker-2".
[[nodiscard]] std::size_t number_of_worker(const std::string& path);

/// Notes in the definition how a process of this program finds the `add` that is running. `version` is empty
/// unless that is `add_version`.
void name_own_command(service_definition& definition, const std::string& service,
                      const std::string& version);
/// Counts the calls of `add` with these names in this process, and returns what `worker_order::count` is for this one.
/// The count outlasts the service, since a process that runs `main` again meets all earlier calls.
[[nodiscard]] std::string count_addition(const std::string& service, const std::string& version);

/// The module that has last added a service of this name in this process, or an empty text. Another build of the
/// program has it in the same one.
[[nodiscard]] std::string module_of_service(const std::string& service);

/// Whether the service is meant to have processes. A simulation has none all the same.
[[nodiscard]] bool is_isolated(const service_definition& definition);
/// Returns `bad_config` if it is, and cannot have them.
[[nodiscard]] error check_isolation(const service_definition& definition, bool is_simulated);
/// Sets the option, and in a simulation puts the worker behind its codecs.
void isolate(service_definition& definition, bool is_simulated);

/// The workers of an isolated service, as children of its supervisor "workers".
[[nodiscard]] supervision::spawn_function process_workers(const tree_parts& parts,
                                                          const service_definition& definition,
                                                          const service_connections& connections);

/// The outermost group of a node in a worker process. It starts nothing, and the `add` of the process's own service
/// serves it and never returns.
[[nodiscard]] std::shared_ptr<supervised_group> make_inert_group(
    std::shared_ptr<service_host> host);
/// In a worker process: calls the service of this name in its node.
[[nodiscard]] std::shared_ptr<service_client> client_across_border(const std::string& name,
                                                                   const service_codecs& codecs);

}  // namespace troupe::detail
