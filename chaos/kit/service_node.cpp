#include "chaos/kit/service_node.hpp"

#include <stdexcept>
#include <utility>

#include "chaos/engine/world/lifecycle_record.hpp"
#include "runtime/node/tree.hpp"
#include "runtime/service/service_worker_actor.hpp"

namespace troupe::chaos {

namespace {

constexpr duration operator_delay = std::chrono::seconds(1);  // until a node that gave up starts

// The program chooses its paths, so they do not tell its actors from supervisors and workers.
actor_kind kind_of_actor(const std::string& path, const caf::actor& spawned) {
  const auto* const actor = caf::actor_cast<caf::abstract_actor*>(spawned);
  const auto* const local = dynamic_cast<const caf::local_actor*>(actor);
  const std::string_view name = local == nullptr ? "" : local->name();
  if (name == "supervisor") return actor_kind::supervisor;
  if (name == detail::service_worker_state::name) return actor_kind::worker;
  const auto kind = kind_of(path);
  const bool is_of_program = kind == actor_kind::supervisor || kind == actor_kind::worker;
  return is_of_program ? actor_kind::program : kind;
}

}  // namespace

/// The simulated node as its services see it.
class service_node::host final : public detail::service_host {
 public:
  host(std::uint32_t number, const service_node_environment& environment,
       std::shared_ptr<node_clock> clock)
      : environment_(environment),
        clock_(std::move(clock)),
        parts_(environment.settings, std::make_shared<telemetry::metrics>(), {}),
        ids_(supervision::seed_for(environment.seed, "ids of node " + std::to_string(number))) {
    static_cast<void>(permits_.finish_start());
  }

  [[nodiscard]] const detail::tree_parts& parts() const override { return parts_; }
  [[nodiscard]] caf::actor_system& system() const override { return environment_.sim.system(); }
  [[nodiscard]] result<node_lifecycle::permit> enter() const override {
    if (!is_up) return error{errc::unavailable, "the node is not running"};
    return permits_.enter();
  }
  [[nodiscard]] time_point now() const override {
    return is_destroyed ? time_point{} : clock_->at(environment_.sim.now());
  }
  void assign_ids(request_id& id, trace_id& trace) override { ids_.assign(id, trace); }

  void begin_request() override {
    if (environment_.sim.take_scheduled_crash()) throw std::runtime_error("injected crash");
  }
  void simulate_cost(duration cost) override {
    environment_.sim.compute(cost);
    const auto gate = gates.find(environment_.sim.running_actor());
    if (gate == gates.end()) return;
    if (const auto worker = gate->second.lock()) worker->simulate_cost(cost);
  }

  [[nodiscard]] error check_blocking() const override {
    if (is_destroyed || environment_.sim.running_actor() == 0) return {};
    return {errc::bad_input,
            "a handler cannot wait for a response in a simulation: pass a callback"};
  }
  [[nodiscard]] time_point prepare_wait(const std::function<bool()>& is_done,
                                        time_point until) override {
    while (!is_done() && advance(until)) {
    }
    return {};
  }
  /// Executes the next event that is due before `until`. Returns false if there is none.
  bool advance(time_point until) {
    if (is_destroyed || now() >= until) return false;
    // No time passes while the actors may have produced the response.
    auto& sim = environment_.sim;
    const auto events = sim.log().events();
    sim.settle();
    return sim.log().events() != events || sim.step(sim.now() + (until - now()));
  }

  bool is_up = false;
  bool is_destroyed = false;  // handles of services may outlive the simulation
  std::map<caf::actor_id, std::weak_ptr<service_gate>> gates;  // of the running workers

 private:
  const service_node_environment environment_;
  const std::shared_ptr<node_clock> clock_;
  const detail::tree_parts parts_;
  node_lifecycle permits_;
  request_id_generator ids_;
};

service_node::service_node(std::uint32_t number, const service_node_environment& environment)
    : number_(number),
      environment_(environment),
      clock_(std::make_shared<node_clock>(environment.sim)),
      host_(std::make_shared<host>(number, environment, clock_)),
      members_(detail::make_root_group(host_)),
      services_(members_) {}

service_node::~service_node() {
  stopping_ = true;
  if (root_) caf::anon_send_exit(root_, caf::exit_reason::kill);
  environment_.sim.settle();  // the actors use this node until they have ended
  members_->release();
  host_->is_up = false;
  host_->is_destroyed = true;
  host_->parts().objectives->clear();
}

const telemetry::metrics& service_node::metrics() const { return *host_->parts().readable_metrics; }

void service_node::start() {
  if (root_ || stopping_) return;
  ++start_number_;
  restart_delay_ = operator_delay;
  auto& sim = environment_.sim;
  auto plan =
      detail::make_tree(host_->parts(), {{.monitors = {}, .branches = {members_->supervisor()}}});
  root_ = supervision::spawn_root(sim.system(), std::move(plan), tree_environment());
  sim.assign(root_.id(), number_);
  root_->attach_functor([this, start_number = start_number_](const caf::error&) {
    // The root is still running this function, so nothing can be started here.
    environment_.sim.call_after(duration{0}, [this, start_number] { on_end(start_number); });
  });
  sim.settle();
  host_->is_up = true;
}

supervision::tree_environment service_node::tree_environment() {
  supervision::tree_environment out;
  out.seed = supervision::seed_for(environment_.seed, "node " + std::to_string(number_));
  out.time.clock = clock_;
  out.single_threaded = true;
  out.decorate = [this](const std::string& path, const caf::actor& spawned) {
    return decorate(path, spawned);
  };
  out.log = [this, start_number = start_number_](const supervision::lifecycle_event& event) {
    record(event, start_number);
  };
  return out;
}

caf::actor service_node::decorate(const std::string& path, const caf::actor& spawned) {
  auto& sim = environment_.sim;
  sim.assign(spawned.id(), number_);
  fault_target target{number_, path, kind_of_actor(path, spawned)};
  std::shared_ptr<service_gate> gate;
  if (target.kind == actor_kind::worker) {
    gate = std::make_shared<service_gate>(sim, spawned);
    std::erase_if(host_->gates, [](const auto& entry) { return entry.second.expired(); });
    host_->gates[spawned.id()] = gate;
  }
  return environment_.actors.decorate(std::move(target), spawned, std::move(gate));
}

void service_node::record(const supervision::lifecycle_event& event, std::uint64_t start_number) {
  const auto& sim = environment_.sim;
  auto recorded = record_of(event, {number_, start_number}, sim.now(), clock_->at(sim.now()));
  if (!recorded) return;
  environment_.sim.log().add_to_hash(supervision::seed_for(event.incarnation.value, event.path));
  environment_.world.recorder().add(std::move(*recorded));
}

void service_node::on_end(std::uint64_t start_number) {
  if (start_number_ != start_number) return;
  root_ = nullptr;
  host_->is_up = false;
  members_->release();
  if (stopping_) return;
  environment_.sim.call_after(restart_delay_, [this] { start(); });
}

void service_node::stop() {
  stopping_ = true;
  host_->is_up = false;
  if (root_) caf::anon_send_exit(root_, caf::exit_reason::user_shutdown);
}

bool service_node::crash(duration downtime) {
  if (!root_ || stopping_) return false;
  restart_delay_ = downtime;
  host_->is_up = false;
  caf::anon_send_exit(root_, caf::exit_reason::kill);
  return true;
}

void service_node::restart() {
  if (!root_ || stopping_) return;
  host_->is_up = false;
  caf::anon_send_exit(root_, caf::exit_reason::user_shutdown);
}

bool service_node::pause() {
  environment_.sim.pause(number_);
  return true;
}

}  // namespace troupe::chaos
