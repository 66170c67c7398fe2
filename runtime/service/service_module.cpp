#include "runtime/service/service_module.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/request_id_generator.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

#include "runtime/node/scheduler.hpp"
#include "runtime/service/calls/await_none.hpp"
#include "runtime/service/fault_agent.hpp"
#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/policies/metrics_owner.hpp"
#include "runtime/service/process/process_service.hpp"
#include "runtime/shared/copyable.hpp"

namespace troupe::detail {

namespace {

constexpr duration breaker_time = std::chrono::seconds(2);
constexpr duration breaker_order_time = std::chrono::seconds(10);
// Built-in modules renew leases and the like until the end, so with a store that hangs their work never ends.
constexpr duration max_upkeep_wait = std::chrono::seconds(2);

/// A node with threads. Clients may use it after the node was destroyed: they get no permit then.
class threaded_host final : public service_host, public metrics_owner {
 public:
  explicit threaded_host(const node_context& node)
      : parts_(node.parts),
        tree_(node.tree),
        lifecycle_(node.tree.shared_lifecycle()),
        clock_(node.tree.clock()),
        work_(node.tree.work()),
        watch_(node.parts.watch),
        metrics_(node.parts.readable_metrics),
        ids_(node.tree.new_seed()),
        entropy_(node.tree.new_seed()) {}

  [[nodiscard]] const tree_parts& parts() const override { return parts_; }
  [[nodiscard]] caf::actor_system& system() const override { return tree_.system(); }
  [[nodiscard]] result<node_lifecycle::permit> enter() const override {
    return lifecycle_->enter();
  }
  [[nodiscard]] result<node_lifecycle::permit> enter_nested() const override {
    return lifecycle_->enter_nested();
  }
  [[nodiscard]] std::shared_ptr<watchdog> watch() const override { return watch_; }
  [[nodiscard]] std::shared_ptr<telemetry::metrics> readable_metrics() const override {
    return metrics_.lock();
  }
  [[nodiscard]] time_point now() const override { return clock_->now(); }
  [[nodiscard]] std::uint64_t entropy() const override { return entropy_; }
  void assign_ids(request_id& id, trace_id& trace) override {
    if (id || !work_) return ids_.assign(id, trace);
    ids_.assign(id, trace);
    work_->note_new_call(id, trace);
  }
  [[nodiscard]] std::shared_ptr<worker_seam> seam_of(const std::string& path,
                                                     const caf::actor_addr& worker) override {
    if (work_) return work_->seam_of(path, worker);
    return agent_ != nullptr ? agent_->seam_of(path, {}) : nullptr;
  }
  [[nodiscard]] bool has_seams() const override { return work_ || agent_ != nullptr; }
  void note_workers(const std::string& branch, const service_options& options) override {
    if (work_) work_->note_workers(branch, options);
    if (agent_ != nullptr) agent_->note_service(branch, options);
  }
  void simulate_cost(duration cost) override {
    if (work_) work_->simulate_cost(cost);
  }

  [[nodiscard]] error check_blocking() const override {
    if (work_) return work_->check_blocking();
    if (!on_shared_thread()) return {};
    return {
        errc::bad_input,
        "a call without a callback would block a thread that the actors of the node share: pass "
        "a callback, or give the worker a thread of its own (blocking = true)"};
  }
  [[nodiscard]] time_point prepare_wait(const std::function<bool()>& is_done,
                                        time_point until) override {
    return clock_->prepare_wait(is_done, until);
  }

 private:
  const tree_parts& parts_;
  const running_tree& tree_;
  std::shared_ptr<const node_lifecycle> lifecycle_;
  std::shared_ptr<const thread_clock> clock_;
  const std::shared_ptr<simulated_work> work_;  // null outside of simulations
  fault_agent* const agent_ = fault_agent::of_this_process();
  const std::shared_ptr<watchdog> watch_;
  const std::weak_ptr<telemetry::metrics> metrics_;
  alignas(cache_line_bytes) request_id_generator ids_;  // Each call reads the members above.
  const std::uint64_t entropy_;
};

// A key that is held runs its handler elsewhere than on a lane, or awaits something in it.
std::string_view state_of_key(key_phase phase) {
  switch (phase) {
    case key_phase::ready: return "ready";
    case key_phase::running:
    case key_phase::held: return "running";
    case key_phase::committing: return "committing";
    case key_phase::parked: return "paused";
    case key_phase::idle: break;
  }
  return "idle";
}

std::string name_of_node(const tree_parts& parts) {
  const std::string member = *parts.cluster ? (*parts.cluster)().self : "";
  return member.empty() ? parts.settings.node.name : member;
}

}  // namespace

std::shared_ptr<service_host> make_threaded_host(const node_context& node) {
  return std::make_shared<threaded_host>(node);
}

service_module::service_module(const node_context& node)
    : group((is_worker_process() ? make_inert_group : make_root_group)(make_threaded_host(node))) {}

error service_module::check_readiness() const {
  const service_environment& services = root_->environment();
  if (*services.slow_starts != 0)
    return {errc::unavailable, "the workers of a service are starting"};
  return services.processes->roster.check_readiness();
}

void service_module::await_calls(time_point until) {
  const service_environment& services = root_->environment();
  if (!services.host->enter_nested()) return;  // The tree has given up.
  await_none(*services.host, {services.running_tasks.get(), services.open_requests.get()}, until);
}

void service_module::close(time_point until) {
  const service_environment& services = root_->environment();
  await_none(*services.host, {services.open_requests.get(), services.upkeep.get()},
             std::min(until, services.host->now() + max_upkeep_wait));
}

void service_module::resize(const std::vector<service_setting>& wanted, reload_report& report) {
  const service_environment& services = root_->environment();
  services.processes->pools.resize(services.host->parts().settings.services, wanted, report);
}

result<background_work> service_module::inspect_work() const {
  background_work work;
  // What is found has the times of the simulation's own clock.
  const duration lead = simulated_store::epoch - root_->environment().host->parts().simulated_epoch;
  for (const service_roster::branch& listed : root_->environment().processes->roster.branches()) {
    const std::shared_ptr<const local_keys> keys = listed.keys.lock();
    if (!keys) continue;
    if (keys->setup().cluster) continue;  // The cluster reports their work.
    keys->inspect([&](const entity_cell& cell) {
      if (cell.has_timers() && cell.alarm)
        work.next_timer = std::min(work.next_timer, cell.alarm->due - lead);
      if (const char* const defect = defect_of_lifetime(cell))
        ++work.stray_actors[concat({"of '", keys->name(), "' ", defect})];
    });
  }
  return work;
}

std::vector<inspected_service> service_module::inspect_services() const {
  std::vector<inspected_service> services;
  for (const service_roster::branch& listed : root_->environment().processes->roster.branches()) {
    const std::shared_ptr<routed_service_client> client = listed.client.lock();
    if (!client) continue;
    const std::shared_ptr<dispatcher> calls = listed.calls.lock();
    const std::shared_ptr<const local_keys> keys = listed.keys.lock();
    const std::string& name = client->parts().span_name;
    const std::size_t shadow_mark = name.find(".shadow@");
    services.push_back({.path = listed.path,
                        .service = name.substr(0, shadow_mark),
                        .version = client->parts().version,
                        .is_shadow = shadow_mark != std::string::npos,
                        .serves_program = listed.serves_program,
                        .ejected_workers = calls ? calls->ejected_workers().size() : 0,
                        .keys = keys ? keys->alive() : 0});
  }
  return services;
}

void service_module::rank_keys(mailbox_ranking& ranking) const {
  for (const service_roster::branch& listed : root_->environment().processes->roster.branches()) {
    const std::shared_ptr<const local_keys> keys = listed.keys.lock();
    if (!keys || keys->waiting() == 0) continue;
    keys->inspect([&](const entity_cell& cell) {
      ranking.offer(cell.mailbox.waiting(), [&] {
        return ranked_mailbox{.kind = cell.is_spawned ? "spawned" : "key",
                              .path = listed.path,
                              .key = cell.name,
                              .state = state_of_key(cell.phase)};
      });
    });
  }
}

// A simulation ends its modules also at a crash, at which a real process would run no hook.
void service_module::save(bool was_ready) {
  const service_environment& services = root_->environment();
  if (was_ready || !services.host->parts().is_simulated) return;
  for (const service_roster::branch& listed : services.processes->roster.branches()) {
    if (const auto keys = listed.keys.lock()) keys->supervisor().skip_end_hooks();
  }
}

void service_module::release() {
  root_->release();
  root_->environment().processes->monitor.stop();
}

module_children service_module::children() {
  module_children out;
  out.branches.push_back(root_->supervisor());
  return out;
}

void service_module::add_health_check(std::string name, std::move_only_function<error()> check) {
  const std::lock_guard hold(checks_lock_);
  health_checks_.emplace_back(std::move(name), copyable(std::move(check)));
}

std::vector<component_health> service_module::health_report() const {
  std::unique_lock hold(checks_lock_);
  const auto checks = health_checks_;
  hold.unlock();
  const service_environment& services = root_->environment();
  std::vector<component_health> out =
      services.processes->roster.health_report(name_of_node(services.host->parts()));
  for (const auto& [name, check] : checks) {
    try {
      const auto problem = check();
      out.push_back({name, problem ? health::unhealthy : health::healthy, problem.text});
    } catch (...) {
      out.push_back(
          {name, health::unhealthy, "its check threw: " + text_of(std::current_exception())});
    }
  }
  return out;
}

std::vector<breaker_report> service_module::breakers() const {
  service_host& host = *root_->environment().host;
  std::vector<breaker_gate::confirmation> pending;
  if (const auto permit = host.enter())
    root_->visit_breakers(
        [&](const std::string&, breaker_gate& gate) { pending.push_back(gate.refresh()); });
  // A breaker that does not respond shows what it has last published.
  const time_point until = host.now() + breaker_time;
  for (const auto& each : pending) {
    if (each && !host.check_blocking()) static_cast<void>(wait_for(host, *each, until));
  }
  std::vector<breaker_report> out;
  root_->visit_breakers([&](const std::string& service, breaker_gate& gate) {
    out.push_back({service, gate.status()});
  });
  return out;
}

std::optional<error> service_module::order_breaker(std::string_view dependency,
                                                   breaker_order order) {
  service_host& host = *root_->environment().host;
  breaker_gate::confirmation pending;
  root_->visit_breakers([&](const std::string& service, breaker_gate& gate) {
    if (service == dependency) pending = gate.apply(order);
  });
  if (!pending) return std::nullopt;
  // A shared thread cannot wait, but later calls ask the breaker after this order.
  const bool is_executed =
      host.check_blocking()
          ? pending->wait_until({}).value_or(true)
          : wait_for(host, *pending, host.now() + breaker_order_time).value_or(false);
  return is_executed ? error{} : error{errc::unavailable, "the breaker does not answer"};
}

std::unique_ptr<node_module> make_service_module(const node_context& node) {
  return std::make_unique<service_module>(node);
}

bool serve_built_in_objectives(const std::vector<module_definition>& modules) {
  return std::ranges::any_of(modules, &module_definition::serves_built_in_objectives);
}

options with_served_objectives(options settings, bool serves_built_in_objectives) {
  if (serves_built_in_objectives) return settings;
  constexpr std::array general{std::string_view("restarts"), std::string_view("memory")};
  std::erase_if(settings.objectives, [&](const objective& watched) {
    const bool is_general = std::ranges::find(general, watched.name) != general.end();
    const auto& built_in = built_in_objectives();
    return !is_general && std::ranges::find(built_in, watched) != built_in.end();
  });
  return settings;
}

}  // namespace troupe::detail
