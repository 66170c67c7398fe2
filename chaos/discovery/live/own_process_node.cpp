#include "chaos/discovery/live/own_process_node.hpp"

#include <troupe/support/text.hpp>

#include <mutex>
#include <utility>

#include "chaos/discovery/world/discovery_messages.hpp"
#include "chaos/engine/world/lifecycle_record.hpp"

namespace troupe::chaos {

namespace {

using event_kind = event_record::event_kind;

constexpr duration restart_delay = std::chrono::seconds(1);  // until the operator restarts a node

options settings_of(std::uint32_t number, options settings) {
  settings.node.name = concat({"n", std::to_string(number)});
  settings.node.seed += number;
  settings.http.enabled = false;
  return settings;
}

}  // namespace

own_process_node::own_process_node(std::uint32_t number, options settings, faulty_world& world,
                                   live_actors& actors)
    : number_(number),
      settings_(settings_of(number, std::move(settings))),
      world_(world),
      actors_(actors) {}

own_process_node::~own_process_node() {
  if (end_thread_.joinable()) end_thread_.join();
  instance_.reset();  // its actors use the other members until they have ended
}

void own_process_node::start() {
  if (stopping_) return;
  if (end_thread_.joinable()) end_thread_.join();
  ++start_number_;
  instance_ = std::make_shared<detail::discovery_core>(settings_, node_parts(start_number_));
  record({.kind = event_kind::node_up, .incarnation = start_number_, .orderly = true});
}

detail::node_parts own_process_node::node_parts(std::uint64_t start_number) {
  auto out = detail::configured_node_parts(settings_);
  out.stages = std::make_shared<const worker::stage_table>(stages(out.stages));
  out.decorate = [this](const std::string& path, const caf::actor& spawned) {
    return decorate(path, spawned);
  };
  out.on_lifecycle_event = [this, start_number](const supervision::lifecycle_event& event) {
    record_lifecycle(start_number, event);
  };
  out.breaker_changed = [this](stage_id stage, const resilience::circuit_breaker::change& change) {
    record({.kind = event_kind::breaker,
            .path = concat({"resilience/", to_string(stage)}),
            .text = std::string(to_string(change.to)),
            .orderly = true});
  };
  out.load_changed = [this](bool overloaded) {
    record({.kind = event_kind::load,
            .path = "gateway/entrance",
            .text = overloaded ? "overloaded" : "at ease",
            .orderly = true});
  };
  return out;
}

worker::stage_table own_process_node::stages(
    std::shared_ptr<const worker::stage_table> real_stages) {
  worker::stage_table out;
  for (const auto stage : all_stages) {
    const auto target = workers_target(number_, stage);
    out[static_cast<std::size_t>(stage)] =
        [this, target, stage, real_stages, faults = world_.faults().faults_at(target)](
            const worker::stage_input& input, findings& found, bool& cut_short) {
          if (world_.faults().any_on()) {
            actors_.jobs().begin(stage, input.context.stop);
            // The stage takes real time. Only what faults do besides is wanted here.
            static_cast<void>(world_.faults().stretched(target, faults, duration{0}));
          }
          return (*real_stages)[static_cast<std::size_t>(stage)](input, found, cut_short);
        };
  }
  return out;
}

caf::actor own_process_node::decorate(const std::string& path, const caf::actor& spawned) {
  fault_target target{number_, path, kind_of(path)};
  std::shared_ptr<live_gate> gate;
  if (target.kind == actor_kind::worker) {
    gate =
        std::make_shared<live_gate>(actors_.jobs(), caf::actor_cast<caf::actor_addr>(spawned),
                                    concat({target.text(), "#", std::to_string(++worker_starts_)}));
  }
  return actors_.decorate(std::move(target), spawned, std::move(gate));
}

void own_process_node::record_lifecycle(std::uint64_t start_number,
                                        const supervision::lifecycle_event& event) {
  const std::lock_guard hold(world_.lock());
  const auto now = world_.clock().now();
  auto recorded = record_of(event, {number_, start_number}, now, now);
  if (!recorded) return;
  if (recorded->kind == event_kind::started)
    actors_.started({number_, event.path, kind_of(event.path)}, now);
  world_.recorder().add(std::move(*recorded));
}

void own_process_node::restart_if_dead() {
  if (instance_ && !instance_->live()) end(restart_delay, "it gave up");
}

// The instance is stopped on a separate thread, because it waits for its open requests.
void own_process_node::end(duration downtime, const std::string& reason) {
  if (!instance_ || stopping_) return;
  record({.kind = event_kind::node_down, .text = reason, .incarnation = start_number_});
  end_thread_ =
      std::thread([this, downtime, instance = std::exchange(instance_, nullptr)]() mutable {
        instance->stop();
        if (instance->left_actors()) ++left_behind_;
        instance.reset();
        world_.clock().call_after(downtime, [this] { start(); });
      });
}

std::thread own_process_node::stop() {
  stopping_ = true;
  if (end_thread_.joinable()) end_thread_.join();
  if (!instance_) return {};
  record({.kind = event_kind::node_down,
          .text = "stopped",
          .incarnation = start_number_,
          .orderly = true});
  return std::thread([instance = instance_] { instance->stop(); });
}

std::size_t own_process_node::starts_with_actors_left() const {
  return left_behind_ + (instance_ && instance_->left_actors() ? 1 : 0);
}

bool own_process_node::crash(duration downtime) {
  // Faults act on any thread. Nodes are started and stopped on that of the event loop only.
  world_.clock().call_after(duration{0}, [this, downtime] {
    free_leaked();
    end(downtime, "ended by its system");
  });
  return true;
}

std::uint64_t own_process_node::leak(std::uint64_t bytes) {
  const std::lock_guard hold(world_.lock());
  leaked_.emplace_back(bytes, '\1');
  return leaked_.size() * bytes;
}

void own_process_node::free_leaked() {
  const std::lock_guard hold(world_.lock());
  leaked_.clear();
}

void own_process_node::record(event_record event) {
  event.time = world_.clock().now();
  event.node = number_;
  world_.recorder().add(std::move(event));
}

}  // namespace troupe::chaos
