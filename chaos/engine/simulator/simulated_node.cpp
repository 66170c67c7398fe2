#include "chaos/engine/simulator/simulated_node.hpp"

#include <utility>

#include "chaos/discovery/simulator/compute_gate.hpp"
#include "chaos/engine/world/lifecycle_record.hpp"

namespace troupe::chaos {

namespace {

using event_kind = event_record::event_kind;

// Returns "grammar" for "compute/grammar/workers/pool-1".
std::string stage_of(const std::string& path) {
  const auto begin = path.find('/') + 1;
  return path.substr(begin, path.find('/', begin) - begin);
}

}  // namespace

simulated_node::simulated_node(std::uint32_t number, simulated_environment& environment)
    : environment_(environment),
      number_(number),
      clock_(std::make_shared<node_clock>(environment.sim)),
      disk_(std::make_shared<modelled_disk>(environment.sim,
                                            environment.options.settings.log.waiting_lines)),
      thread_(std::make_shared<simulated_thread>(environment.sim, number, clock_)),
      port_(environment.sim, thread_),
      breakers_(environment.options.settings.breaker.open_time,
                environment.options.settings.cache.late_time) {
  disk_->on_line = std::bind_front(&simulated_node::on_log_line, this);
}

options simulated_node::settings() const {
  auto out = environment_.options.settings;
  out.node.seed =
      supervision::seed_for(environment_.options.seed, "node " + std::to_string(number_));
  out.log.sink = disk_;
  out.http.enabled = true;
  if (cache_setup_) out.cache = cache_setup_->settings;
  return out;
}

void simulated_node::start() {
  thread_->post([this] { start_core(); });
}

void simulated_node::start_core() {
  if (actors_) return;
  observed_ = {observed_.start_number + 1, environment_.run.history().events.size(), {}};
  breakers_.reset();
  environment_.stages.begin_counting(number_);
  stopping_ = false;
  restart_delay_.reset();
  leaked_bytes_ = 0;
  auto& sim = environment_.sim;
  const auto start_number = observed_.start_number;
  const auto parts = node_parts();
  const detail::simulated_process process{.system = sim.system(),
                                          .actor_time = {clock_},
                                          .thread_time = thread_,
                                          .boot = parts.boot,
                                          .start_server = port_.server_factory()};
  std::unique_ptr<detail::discovery_core> core;
  try {
    core = std::make_unique<detail::discovery_core>(settings(), parts, process);
  } catch (const std::runtime_error& problem) {  // Faults may keep the tree from starting.
    record({.kind = event_kind::node_down, .text = problem.what(), .incarnation = start_number});
    return plan_next_start();
  }
  actors_ = std::make_unique<node_actors>(number_, environment_.options, sim, environment_.links,
                                          std::move(core), process.actor_time);
  actors_->core().tree().root()->attach_functor(
      [this, start_number](const caf::error& reason) { on_end(start_number, reason); });
  sim.call_after(start_time, [this, start_number] { on_ready(start_number); });
}

// Others still reach the node while it stops, so it is destroyed only afterwards.
void simulated_node::end_core() {
  if (!actors_) return;
  actors_->core().stop();
  actors_.reset();
  thread_->skip_waits(false);
  plan_next_start();
}

void simulated_node::plan_next_start() {
  if (stopping_ && !restart_delay_) return;
  environment_.sim.call_after(restart_delay_.value_or(environment_.options.restart_node_after),
                              [this] { start(); });
}

void simulated_node::post(std::function<void(detail::discovery_core*)> task) {
  thread_->post([this, task = std::move(task)] { task(actors_ ? &actors_->core() : nullptr); });
}

detail::node_parts simulated_node::node_parts() {
  const auto& cache = cache_setup_ ? cache_setup_->settings : environment_.options.settings.cache;
  detail::node_parts parts;
  parts.boot = 1000 * observed_.start_number + number_;
  parts.decorate = std::bind_front(&simulated_node::decorate, this);
  parts.on_lifecycle_event =
      std::bind_front(&simulated_node::record_lifecycle, this, observed_.start_number);
  parts.stages = std::make_shared<const worker::stage_table>(environment_.stages.table_of(number_));
  parts.model_version = 1;
  parts.breaker_changed = [this](stage_id stage,
                                 const resilience::circuit_breaker::change& change) {
    const std::string name(to_string(stage));
    breakers_.changed(name, change.to, environment_.sim.now());
    record({.kind = event_kind::breaker,
            .path = "resilience/" + name,
            .text = std::string(to_string(change.to)),
            .orderly = true});
  };
  parts.load_changed = [this](bool overloaded) {
    record({.kind = event_kind::load,
            .path = "gateway/entrance",
            .text = overloaded ? "overloaded" : "at ease",
            .orderly = true});
  };
  if (cache.tier != "memory") {
    parts.connect_store = [this] { return environment_.store.link(); };
  }
  if (!cache.warm_from.empty())
    parts.warm_from = cache_setup_ ? cache_setup_->warm_from : environment_.warm_from_peer(number_);
  return parts;
}

void simulated_node::on_log_line(log_level level, std::string_view event,
                                 std::span<const log_field> fields) {
  if (level >= log_level::warn) ++observed_.warnings[std::string(event)];
  if (event != "cache_warmed") return;
  record({.kind = event_kind::warmed,
          .path = "cache/warmer",
          .incarnation = std::stoull(std::ranges::find(fields, "kept", &log_field::key)->value),
          .orderly = true});
}

void simulated_node::on_ready(std::uint64_t start_number) {
  if (observed_.start_number != start_number || !actors_ || stopping_ || !actors_->core().live())
    return;
  is_up_ = true;
  record({.kind = event_kind::node_up, .incarnation = start_number, .orderly = true});
}

// The root has given up, was stopped or was killed.
void simulated_node::on_end(std::uint64_t start_number, const caf::error& reason) {
  if (observed_.start_number != start_number) return;
  is_up_ = false;
  record({.kind = event_kind::node_down,
          .text = to_error(reason).text,
          .incarnation = start_number,
          .orderly = stopping_});
  // A process whose tree has given up ends itself.
  if (!stopping_) thread_->post([this] { end_core(); });
}

void simulated_node::stop() {
  if (!actors_ || stopping_) return;
  stopping_ = true;
  is_up_ = false;
  thread_->post([this] { end_core(); });
  record({.kind = event_kind::node_stopping, .orderly = true});
}

void simulated_node::restart() {
  if (!actors_ || stopping_) return;
  restart_delay_ = environment_.options.restart_node_after;
  stop();
}

bool simulated_node::crash(duration downtime) {
  if (!actors_) return false;
  if (!std::exchange(stopping_, true)) thread_->post([this] { end_core(); });
  is_up_ = false;
  restart_delay_ = downtime;
  port_.reset_all();
  actors_->kill();
  thread_->skip_waits(true);
  return true;
}

void simulated_node::destroy() {
  resume();
  stopping_ = true;
  restart_delay_.reset();
  thread_->finish();
  if (actors_) actors_->kill();
  actors_.reset();
}

bool simulated_node::invalidate_cache() {
  if (!is_up_) return false;
  actors_->core().discovery().cache().invalidate(std::nullopt);
  record({.kind = event_kind::invalidated, .orderly = true});
  return true;
}

bool simulated_node::order_breakers(breaker_order order) {
  if (!is_up_) return false;
  actors_->order_breakers(order);
  return true;
}

bool simulated_node::pause() {
  environment_.sim.pause(number_);
  return true;
}

caf::actor simulated_node::decorate(const std::string& path, const caf::actor& spawned) {
  auto& sim = environment_.sim;
  sim.assign(spawned.id(), number_);
  fault_target target{number_, path, kind_of(path)};
  std::shared_ptr<compute_gate> gate;
  if (target.kind == actor_kind::worker) {
    gate = std::make_shared<compute_gate>(sim, caf::actor_cast<caf::strong_actor_ptr>(spawned));
    gate->on_computed = [this, stage = stage_of(path)](time_point deadline) {
      check_stage_start(stage, deadline);
    };
  }
  return environment_.actors.decorate(std::move(target), spawned, std::move(gate));
}

// Called when a stage has computed, by its handler that is still running.
void simulated_node::check_stage_start(const std::string& stage, time_point deadline) {
  const auto& sim = environment_.sim;
  auto& history = environment_.run.history();
  // What the node's clock showed when the handler began.
  const auto node_begin = clock_->at(sim.now()) - sim.computed();
  if (node_begin >= deadline) ++history.stages_past_deadline;
  if (breakers_.forbids(stage, sim.now() - sim.computed(), deadline, *clock_)) {
    ++history.stages_behind_open_breaker;
  }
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
