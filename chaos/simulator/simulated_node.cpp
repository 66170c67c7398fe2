#include "chaos/simulator/simulated_node.hpp"

#include <utility>

#include "chaos/simulator/compute_gate.hpp"
#include "chaos/world/lifecycle_record.hpp"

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
      breakers_(environment.options.settings.breaker.open_time,
                environment.options.settings.cache.late_time) {}

void simulated_node::start() {
  if (actors_) return;
  ++start_number_;
  breakers_.reset();
  stopping_ = false;
  restart_delay_.reset();
  leaked_bytes_ = 0;
  auto& sim = environment_.sim;
  actors_ = std::make_unique<node_actors>(number_, environment_.options, sim, environment_.links,
                                          node_parts(), tree_environment());
  actors_->on_end([this, start_number = start_number_](const caf::error& reason) {
    on_end(start_number, reason);
  });
  sim.call_after(start_time, [this, start_number = start_number_] { on_ready(start_number); });
}

detail::discovery_parts simulated_node::node_parts() {
  const auto& settings = environment_.options.settings;
  detail::discovery_parts parts({.settings = settings, .node_metrics = {}, .log = logger(disk_)});
  parts.stages = std::make_shared<const worker::stage_table>(environment_.stages.table_of(number_));
  parts.model_version = 1;
  parts.objective_met = std::make_shared<std::atomic<bool>>(true);
  parts.overloaded = std::make_shared<std::atomic<bool>>(false);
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
  if (settings.cache.tier != "memory") {
    parts.connect_store = [this] { return environment_.store.link(); };
  }
  if (!settings.cache.warm_from.empty()) {
    parts.warm_from = [this](const std::function<void(warm_batch)>& on_collected) {
      environment_.warm(number_, on_collected);
    };
    parts.warmed = [this](const warm_counts& counts, const error&) {
      record({.kind = event_kind::warmed,
              .path = "cache/warmer",
              .incarnation = counts.of(warm_outcome::kept),
              .orderly = true});
    };
  }
  return parts;
}

supervision::tree_environment simulated_node::tree_environment() {
  supervision::tree_environment out;
  out.seed = supervision::seed_for(environment_.options.seed, "node " + std::to_string(number_));
  out.time.clock = clock_;
  out.single_threaded = true;
  out.decorate = [this](const std::string& path, const caf::actor& spawned) {
    return decorate(path, spawned);
  };
  out.log = [this, start_number = start_number_](const supervision::lifecycle_event& event) {
    record_lifecycle(start_number, event);
  };
  return out;
}

void simulated_node::on_ready(std::uint64_t start_number) {
  if (start_number_ != start_number || !actors_ || stopping_) return;
  is_up_ = true;
  record({.kind = event_kind::node_up, .incarnation = start_number, .orderly = true});
}

// The root has given up, was stopped or was killed.
void simulated_node::on_end(std::uint64_t start_number, const caf::error& reason) {
  if (start_number_ != start_number) return;
  is_up_ = false;
  record({.kind = event_kind::node_down,
          .text = to_error(reason).text,
          .incarnation = start_number,
          .orderly = stopping_});
  // The actors cannot be destroyed here, because their root is still running this function.
  environment_.sim.call_after(duration{0}, [this, start_number, was_expected = stopping_] {
    if (start_number_ == start_number) clean_up(was_expected);
  });
}

void simulated_node::clean_up(bool was_expected) {
  actors_.reset();
  is_up_ = false;
  if (was_expected && !restart_delay_) return;
  environment_.sim.call_after(restart_delay_.value_or(environment_.options.restart_node_after),
                              [this] { start(); });
}

void simulated_node::stop() {
  if (!actors_ || stopping_) return;
  stopping_ = true;
  is_up_ = false;
  actors_->stop();
}

void simulated_node::restart() {
  if (!actors_ || stopping_) return;
  restart_delay_ = environment_.options.restart_node_after;
  stop();
}

bool simulated_node::crash(duration downtime) {
  if (!actors_ || stopping_) return false;
  stopping_ = true;
  is_up_ = false;
  restart_delay_ = downtime;
  actors_->kill();
  return true;
}

void simulated_node::destroy() {
  resume();
  stopping_ = true;
  actors_.reset();
}

bool simulated_node::invalidate_cache() {
  if (!is_up_) return false;
  actors_->invalidate_cache();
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
