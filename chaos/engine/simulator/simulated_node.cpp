#include "chaos/engine/simulator/simulated_node.hpp"

#include <utility>

#include "chaos/engine/world/lifecycle_record.hpp"
#include "runtime/service/worker/service_worker_actor.hpp"

namespace troupe::chaos {

namespace {

using event_kind = event_record::event_kind;

}  // namespace

simulated_node::simulated_node(std::uint32_t number, const simulated_environment& environment,
                               setup chosen)
    : environment_(environment),
      number_(number),
      setup_(std::move(chosen)),
      clock_(std::make_shared<node_clock>(environment.sim, setup_.clock_lead)),
      disk_(std::make_shared<modelled_disk>(environment.sim, setup_.settings.log.waiting_lines)),
      thread_(
          std::make_shared<simulated_thread>(environment.sim, number, clock_, setup_.caller_waits)),
      work_(std::make_shared<service_work>(environment.sim, *this)),
      port_(environment.sim, thread_) {
  disk_->on_line = std::bind_front(&simulated_node::on_log_line, this);
}

options simulated_node::in_simulation(options wanted) const {
  wanted.node.seed = supervision::seed_for(environment_.seed, "node " + std::to_string(number_));
  wanted.log.sink = disk_;
  wanted.http.enabled = true;
  return wanted;
}

void simulated_node::start() {
  thread_->post([this] { start_core(); });
}

void simulated_node::start_core() {
  if (core_) return;
  ++observed_.start_number;
  observed_.first_event = environment_.run.history().events.size();
  observed_.warnings.clear();
  stopping_ = has_crashed_ = false;
  restart_delay_.reset();
  work_->free_all();
  auto& sim = environment_.sim;
  const auto start_number = observed_.start_number;
  try {
    core_ =
        make_core({.decorate = std::bind_front(&simulated_node::decorate, this),
                   .on_lifecycle_event =
                       std::bind_front(&simulated_node::record_lifecycle, this, start_number),
                   .simulated = detail::simulated_process{.system = sim.system(),
                                                          .actor_time = actor_time(),
                                                          .thread_time = thread_,
                                                          .boot = 1000 * start_number + number_,
                                                          .start_server = port_.server_factory(),
                                                          .work = work_,
                                                          .clock_lead = setup_.clock_lead}});
    const auto& root = core_->tree().root();
    sim.assign(root.id(), number_);
    root->attach_functor(
        [this, start_number](const caf::error& reason) { on_end(start_number, reason); });
    on_started();
  } catch (const std::exception& problem) {  // Faults may keep the tree from starting.
    observed_.start_problem = problem.what();
    if (core_) {
      if (!stopping_) crash(operator_delay);
      return;
    }
    record({.kind = event_kind::node_down, .text = problem.what(), .incarnation = start_number});
    return plan_next_start();
  }
  if (setup_.start_time == duration{0}) return on_ready(start_number);
  sim.call_after(setup_.start_time, [this, start_number] { on_ready(start_number); });
}

void simulated_node::post_end() {
  thread_->post_exclusive([this] { end_core(); });
}

// Others still reach the node while it stops, so it is destroyed only afterwards.
void simulated_node::end_core() {
  if (!core_) return;
  core_->stop();
  work_->abandon_workers();
  on_ended(std::move(core_));
  thread_->skip_waits(false);
  plan_next_start();
}

void simulated_node::plan_next_start() {
  if (stopping_ && !restart_delay_) return;
  environment_.sim.call_after(restart_delay_.value_or(operator_delay), [this] { start(); });
}

void simulated_node::on_log_line(log_level level, std::string_view event,
                                 std::span<const log_field> /*fields*/) {
  if (level >= log_level::warn) ++observed_.warnings[std::string(event)];
}

void simulated_node::on_ready(std::uint64_t start_number) {
  if (observed_.start_number != start_number || !core_ || stopping_ || !core_->live()) return;
  is_up_ = true;
  observed_.start_problem.clear();
  record({.kind = event_kind::node_up, .incarnation = start_number, .orderly = true});
}

// The root has given up, was stopped or was killed.
void simulated_node::on_end(std::uint64_t start_number, const caf::error& reason) {
  if (observed_.start_number != start_number) return;
  is_up_ = false;
  work_->abandon_workers();
  record({.kind = event_kind::node_down,
          .text = to_error(reason).text,
          .incarnation = start_number,
          .orderly = stopping_});
  // A process whose tree has given up ends itself.
  if (!stopping_) post_end();
}

void simulated_node::stop() {
  if (!core_ || stopping_) return;
  stopping_ = true;
  is_up_ = false;
  post_end();
  record({.kind = event_kind::node_stopping, .orderly = true});
}

void simulated_node::restart() { stop_for(operator_delay); }

bool simulated_node::stop_for(duration downtime) {
  if (!core_ || stopping_) return false;
  restart_delay_ = downtime;
  stop();
  return true;
}

bool simulated_node::crash(duration downtime) {
  if (!core_) return false;
  if (!std::exchange(stopping_, true)) post_end();
  is_up_ = false;
  restart_delay_ = downtime;
  has_crashed_ = true;
  port_.reset_all();
  kill();
  thread_->skip_waits(true);
  return true;
}

void simulated_node::kill() {
  work_->abandon_workers();
  if (const auto& root = core_->tree().root()) caf::anon_send_exit(root, caf::exit_reason::kill);
}

void simulated_node::abandon() {
  resume();
  thread_->finish();
  stopping_ = true;
  is_up_ = false;
  restart_delay_.reset();
  if (core_) kill();
}

void simulated_node::release() {
  end_core();
  work_->leave_simulation();
}

bool simulated_node::pause() {
  environment_.sim.pause(number_);
  return true;
}

// The program chooses its paths, so they do not tell its actors from supervisors and workers.
simulated_node::actor_role simulated_node::role_of(const std::string& path,
                                                   const caf::actor& spawned) {
  const auto* const actor = caf::actor_cast<caf::abstract_actor*>(spawned);
  const auto* const local = dynamic_cast<const caf::local_actor*>(actor);
  const std::string_view name = local == nullptr ? "" : local->name();
  if (name == "supervisor") return {actor_kind::supervisor};
  if (name == detail::service_worker_state::name) {
    return {actor_kind::worker, work_->add_gate(path, spawned)};
  }
  const auto kind = kind_of(path);
  const bool is_of_program = kind == actor_kind::supervisor || kind == actor_kind::worker;
  return {is_of_program ? actor_kind::program : kind};
}

caf::actor simulated_node::decorate(const std::string& path, const caf::actor& spawned) {
  environment_.sim.assign(spawned.id(), number_);
  auto [kind, gate] = role_of(path, spawned);
  return environment_.actors.decorate({number_, path, kind}, spawned, std::move(gate));
}

void simulated_node::record_lifecycle(std::uint64_t start_number,
                                      const supervision::lifecycle_event& event) {
  auto& sim = environment_.sim;
  auto recorded = record_of(event, {number_, start_number}, sim.now(), clock_->at(sim.now()));
  if (!recorded) return;
  logger(disk_).info(to_string(event.type), {{"path", event.path}});
  sim.log().add_to_hash(supervision::seed_for(event.incarnation.value, event.path));
  environment_.run.recorder().add(std::move(*recorded));
}

void simulated_node::record(event_record event) {
  event.time = environment_.sim.now();
  event.node = number_;
  environment_.run.recorder().add(std::move(event));
}

}  // namespace troupe::chaos
