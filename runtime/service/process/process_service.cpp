#include "runtime/service/process/process_service.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <cstdlib>

#include "runtime/isolation/border_codec.hpp"
#include "runtime/node/worker_process.hpp"
#include "runtime/service/process/process_worker_actor.hpp"
#include "runtime/service/service_id.hpp"
#include "runtime/service/worker_pool.hpp"
#include "runtime/telemetry/control_group.hpp"

namespace troupe::detail {
namespace {

std::uint8_t lowest_level_of(const logger& log) {
  std::uint8_t level = 0;
  while (level < isolation::log_off && !log.wants(static_cast<log_level>(level))) ++level;
  return level;
}

// The other variables would override an OMP_NUM_THREADS of the user.
void limit_library_threads(std::map<std::string, std::string>& variables, std::uint32_t threads) {
  const auto set_default = [&](const char* name) {
    return std::getenv(name) == nullptr && variables.emplace(name, std::to_string(threads)).second;
  };
  set_default("TROUPE_WORKER_THREADS");
  if (!set_default("OMP_NUM_THREADS")) return;
  for (const char* name : {"OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS", "RAYON_NUM_THREADS"})
    set_default(name);
}

/// The calls of `add` and `add_version` in this process, whatever their node.
struct addition_log {
  std::mutex lock;
  std::map<std::pair<std::string, std::string>, std::uint64_t> counts;
  std::map<std::string, std::string> modules;

  static addition_log& of_process() {
    static addition_log log;
    return log;
  }
};

}  // namespace

std::shared_ptr<process_hub> make_process_hub() { return std::make_shared<process_hub>(); }

void process_hub::list(const std::string& name, listed_service added) {
  const std::lock_guard hold(lock_);
  service_pruner_.prune(services_, [](const auto& entry) { return entry.second.client.expired(); });
  services_[name] = std::move(added);
}

process_hub::listed_service process_hub::find(const std::string& name) const {
  const std::lock_guard hold(lock_);
  const auto found = services_.find(name);
  return found == services_.end() ? listed_service{} : found->second;
}

std::shared_ptr<process_hub::fault_slot> process_hub::faults_of(const std::string& worker_path,
                                                                bool has_memory_limit) {
  auto slot = std::make_shared<fault_slot>();
  slot->has_memory_limit = has_memory_limit;
  const std::lock_guard hold(lock_);
  fault_pruner_.prune(faults_, [](const auto& entry) { return entry.second.expired(); });
  faults_[worker_path] = slot;
  return slot;
}

std::size_t process_hub::inject(const std::function<bool(std::string_view)>& matches,
                                process_fault fault) {
  std::unique_lock hold(lock_);
  const auto workers = faults_;
  hold.unlock();
  std::size_t count = 0;
  for (const auto& [path, weak] : workers) {
    const auto slot = weak.lock();
    if (!slot || (fault == process_fault::leak && !slot->has_memory_limit) || !matches(path))
      continue;
    slot->next = fault;
    ++count;
  }
  return count;
}

std::shared_ptr<exported_worker_metrics> process_hub::metrics_of(const std::string& service,
                                                                 const tree_parts& node) {
  const std::lock_guard hold(lock_);
  metrics_pruner_.prune(metrics_, [](const auto& entry) {
    return entry.second.use_count() == 1 && !entry.second->is_used();
  });
  std::shared_ptr<exported_worker_metrics>& known = metrics_[service];
  if (!known)
    known = std::make_shared<exported_worker_metrics>(concat({"services/", service}),
                                                      node.readable_metrics);
  return known;
}

std::size_t number_of_worker(const std::string& path) {
  return std::stoul(path.substr(path.rfind('-') + 1));
}

std::map<std::string, std::string> process_service::variables_of(std::size_t worker) const {
  std::map<std::string, std::string> variables;
  if (worker > 0) {
    const auto& environments = parts.command->worker_environments;
    if (!environments.empty()) variables = environments[(worker - 1) % environments.size()];
    variables.emplace("TROUPE_WORKER_NUMBER", std::to_string(worker));
  }
  variables.insert(parts.command->variables.begin(), parts.command->variables.end());
  variables.emplace(worker_order::service_variable, parts.start.service);
  variables.emplace(worker_order::module_variable, module_of_service(parts.start.service));
  const std::shared_ptr<worker_pool> pool = parts.pool.lock();
  const std::uint32_t workers = pool ? pool->max_size() : parts.options.worker_count();
  limit_library_threads(variables, std::max(telemetry::usable_cores() / std::max(workers, 1U), 1U));
  return variables;
}

std::unique_ptr<isolation::child_process> process_service::start_process(std::size_t worker) {
  if (!executable_) executable_ = isolation::held_executable::of_this_program();
  auto process = std::make_unique<isolation::child_process>(*executable_, variables_of(worker));
  if (parts.command->has_low_priority) process->lower_priority();
  isolation::start_message start = parts.start;
  start.number = ++processes_;
  start.seed = mix(parts.node.host->entropy(), start.number);
  start.min_log_level = lowest_level_of(parts.log);
  std::string bytes;
  isolation::append_frame(bytes, 0, start);
  if (process->write(bytes) != bytes.size()) throw std::runtime_error("its socket takes nothing");
  parts.metered->meter->add(process->pid(), parts.options.isolation.max_memory_bytes);
  return process;
}

std::unique_ptr<isolation::child_process> process_service::take_process(
    const std::string& worker_path) {
  const std::lock_guard hold(lock_);
  if (spares_.empty())
    return start_process(parts.options.isolation.spares == 0 ? number_of_worker(worker_path) : 0);
  std::unique_ptr<isolation::child_process> spare = std::move(spares_.front());
  spares_.pop_front();
  return spare;
}

void process_service::dispose(std::unique_ptr<isolation::child_process> process,
                              duration grace) const {
  if (process) parts.metered->meter->remove(process->pid());
  parts.node.processes->monitor.dispose(std::move(process), grace);
}

void process_service::add_spares() {
  const std::lock_guard hold(lock_);
  while (spares_.size() < parts.options.isolation.spares) spares_.push_back(start_process(0));
}

void process_service::drop_spares() {
  const std::lock_guard hold(lock_);
  for (auto& spare : std::exchange(spares_, {}))
    dispose(std::move(spare), process_driver::stop_grace);
  has_dropped_spares_ = true;
}

bool process_service::claim_refill() {
  return has_dropped_spares_ && !parts.starts->current_failure() &&
         has_dropped_spares_.exchange(false);
}

std::string process_service::objection_to(const process_hello& hello) const {
  if (hello.protocol_version != isolation::protocol_version) {
    return concat({"speaks version ", std::to_string(hello.protocol_version),
                   " of the protocol, and this node version ",
                   std::to_string(isolation::protocol_version)});
  }
  const std::string signature = concat({hello.request_type, " -> ", hello.response_type});
  if (signature != parts.codecs.signature()) {
    return concat({"has the types ", clean_text(signature.substr(0, 400)), ", and the service ",
                   parts.codecs.signature()});
  }
  if (parts.options.batch.max_size > 1 && !hello.takes_batches)
    return "takes no batches, but batch.max_size is above 1";
  return {};
}

void process_service::count_hello() {
  if (++hellos_ == parts.options.worker_count()) parts.started->set({});
}

std::string count_addition(const std::string& service, const std::string& version) {
  addition_log& additions = addition_log::of_process();
  const std::lock_guard hold(additions.lock);
  if (version.empty()) {
    additions.modules.erase(service);
    if (!module_that_adds_services().empty())
      additions.modules.emplace(service, module_that_adds_services());
  }
  const std::uint64_t count = ++additions.counts[{service, version}];
  return count == 1 ? std::string() : std::to_string(count);
}

std::string module_of_service(const std::string& service) {
  addition_log& additions = addition_log::of_process();
  const std::lock_guard hold(additions.lock);
  const auto found = additions.modules.find(service);
  return found == additions.modules.end() ? std::string() : found->second;
}

void name_own_command(service_definition& definition, const std::string& service,
                      const std::string& version) {
  if (definition.command && definition.command->executable) return;
  definition.command = std::make_shared<const held_command>(
      held_command{.variables = {{worker_order::version_variable, version},
                                 {worker_order::count_variable, count_addition(service, version)},
                                 {worker_order::module_variable, module_that_adds_services()}}});
}

bool is_isolated(const service_definition& definition) {
  return definition.options.isolated || (definition.command && definition.command->executable);
}

error check_isolation(const service_definition& definition, bool is_simulated) {
  const auto reject = [](std::string_view reason) {
    return error{errc::bad_config, concat({"isolated: ", reason})};
  };
  const service_options& options = definition.options;
  if (!is_isolated(definition)) return {};
  if (definition.codecs.request.type == nullptr)
    return reject("not for keyed services and singletons");
  if (!isolation::border_codecs(definition.codecs).is_serializable()) {
    return reject(
        "the request and the response must be Protobuf messages, types with to_proto and "
        "from_proto, strings or numbers");
  }
  if (is_simulated ? !definition.make_worker : !definition.command) {
    return reject(is_simulated ? "a simulation starts no command; add a worker class in its place"
                               : "only for what add or add_version has added, and for commands");
  }
  const service_isolation& limits = options.isolation;
  if (limits.spares > 1000 || limits.max_message_bytes < 1024 ||
      limits.max_message_bytes > 1U << 30U)
    return reject("spares is at most 1000, and max_message_bytes 1 KiB to 1 GiB");
  if (limits.max_run_time < duration{0} || limits.max_run_time > std::chrono::years(1))
    return reject("max_run_time is 0 to one year");
  return {};
}

void isolate(service_definition& definition, bool is_simulated) {
  definition.options.isolated = true;
  if (!is_simulated) return;
  definition.make_worker =
      [make = std::move(definition.make_worker),
       codecs = isolation::border_codecs(definition.codecs),
       max_bytes = definition.options.isolation.max_message_bytes](worker_context& context) {
        return isolation::behind_codecs(make(context), codecs, max_bytes);
      };
}

// The function keeps the service weakly, so that its spares end when its workers do.
supervision::spawn_function process_workers(const tree_parts& parts,
                                            const service_definition& definition,
                                            const service_connections& connections) {
  service_options options = definition.options;
  if (!definition.command->worker_environments.empty()) options.isolation.spares = 0;
  const process_service::setup setup{
      .command = definition.command,
      .start = {.service = connections.site.service,
                .version = connections.site.version,
                .max_message_bytes = options.isolation.max_message_bytes,
                .never_repeats = options.max_attempts() == 1,
                .default_deadline = std::min<duration>(options.deadline, std::chrono::years(1))},
      .options = options,
      .codecs = isolation::border_codecs(definition.codecs),
      .node = connections.node,
      .calls = connections.calls,
      .started = connections.started,
      .starts = connections.node.processes->roster.starts_of(*connections.calls),
      .log = parts.log,
      .traces = parts.traces,
      .pool = connections.pool,
      .own_metrics = connections.node.processes->metrics_of(connections.site.service, parts),
      .metered = connections.node.processes->meters.acquire(
          connections.site.service, connections.site.version, parts.readable_metrics,
          std::chrono::steady_clock::now()),
      .id = service_id(connections.caller)};
  return [setup, running = std::make_shared<std::weak_ptr<process_service>>()](
             supervision::spawn_context& context) {
    const auto heir = context.heir.get<process_heir>();
    if (!heir->service) heir->service = running->lock();
    if (!heir->service) *running = heir->service = std::make_shared<process_service>(setup);
    return supervision::spawn_worker<actor_base<process_worker_state>>(
        context, placement::pool, heir,
        worker_context{.path = context.path,
                       .incarnation = context.incarnation.value,
                       .stop = {},
                       .log = setup.log,
                       .heir = context.heir});
  };
}

}  // namespace troupe::detail
