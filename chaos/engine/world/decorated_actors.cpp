#include "chaos/engine/world/decorated_actors.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <mutex>
#include <stdexcept>
#include <utility>

#include "chaos/engine/world/faulty_channel.hpp"
#include "runtime/service/worker/worker_seam.hpp"

namespace troupe::chaos {

namespace {

// A timer or a handle may keep an actor in memory long after its end.
bool is_running(const caf::actor_addr& address) {
  const auto actor = caf::actor_cast<caf::actor>(address);
  return actor && !actor->getf(caf::abstract_actor::is_cleaned_up_flag);
}

bool kill_at(const caf::actor_addr& address) {
  const auto actor = caf::actor_cast<caf::actor>(address);
  if (!actor) return false;
  caf::anon_send_exit(actor, caf::exit_reason::kill);
  return true;
}

}  // namespace

caf::actor decorated_actors::decorate(fault_target target, const caf::actor& spawned,
                                      std::shared_ptr<job_gate> gate) {
  const std::lock_guard hold(world_.lock());
  if (world_.faults().any_on() && world_.faults().fails_start(target)) {
    throw std::runtime_error("injected crash");
  }
  auto& entry = actors_[target.text()];
  std::erase_if(replaced_, [](const auto& address) { return !is_running(address); });
  if (is_running(entry.address)) replaced_.push_back(entry.address);
  entry = {target, caf::actor_cast<caf::actor_addr>(spawned), gate};
  if (target.kind == actor_kind::supervisor) return spawned;
  expose_to_poison(entry);
  if (gate) {
    gate->filter_costs([&faults = world_.faults(), target](duration cost) {
      return faults.any_on() ? faults.stretched(target, faults.faults_at(target), cost) : cost;
    });
  }
  return interpose(spawned->home_system(), spawned,
                   std::make_shared<faulty_channel>(world_, std::move(target), std::move(gate)));
}

std::vector<fault_target> decorated_actors::targets() const {
  const std::lock_guard hold(world_.lock());
  std::vector<fault_target> out;
  for (const auto& [name, entry] : actors_) {
    if (is_running(entry.address)) out.push_back(entry.target);
  }
  return out;
}

std::vector<std::string> decorated_actors::held_resources() const {
  std::vector<std::string> out;
  for (const auto& [name, entry] : actors_) {
    const auto actor = caf::actor_cast<caf::actor>(entry.address);
    if (!actor) continue;
    const auto held = held_by(actor);
    for (const auto& resource : held.entries()) {
      out.push_back(concat({name, " still holds ", resource.name}));
    }
  }
  return out;
}

void decorated_actors::kill_all() {
  const std::lock_guard hold(world_.lock());
  for (const auto& [name, entry] : actors_) kill_at(entry.address);
  for (const auto& address : replaced_) kill_at(address);
}

bool decorated_actors::kill(const fault_target& target) {
  const std::lock_guard hold(world_.lock());
  const auto found = actors_.find(target.text());
  return found != actors_.end() && kill_at(found->second.address);
}

bool decorated_actors::hang(const fault_target& worker) {
  const std::lock_guard hold(world_.lock());
  const auto found = actors_.find(worker.text());
  if (found == actors_.end() || !found->second.gate) return false;
  found->second.gate->hang(true);
  return true;
}

bool decorated_actors::plant(const fault_target& worker, process_defect defect,
                             const std::function<void()>& on_effect) {
  const std::lock_guard hold(world_.lock());
  const auto found = actors_.find(worker.text());
  return found != actors_.end() && found->second.gate &&
         found->second.gate->plant(defect, on_effect);
}

void decorated_actors::unplant(const fault_target& worker) {
  const std::lock_guard hold(world_.lock());
  const auto found = actors_.find(worker.text());
  if (found != actors_.end() && found->second.gate) found->second.gate->unplant();
}

bool decorated_actors::sicken(const fault_target& worker,
                              const std::optional<worker_sickness>& sickness) {
  const std::lock_guard hold(world_.lock());
  const auto found = actors_.find(worker.text());
  return found != actors_.end() && found->second.gate && found->second.gate->sicken(sickness);
}

void decorated_actors::poison(const std::optional<request_poison>& added) {
  const std::lock_guard hold(world_.lock());
  poison_ = added;
  poisoned_key_.reset();
  for (const auto& [name, entry] : actors_) expose_to_poison(entry);
}

void decorated_actors::expose_to_poison(const decorated_actor& actor) {
  if (!actor.gate) return;
  if (!poison_ || !poison_->affects(actor.target)) return actor.gate->test_for_poison({});
  actor.gate->test_for_poison([this, target = actor.target](
                                  const detail::service_job& job) -> std::optional<process_defect> {
    if (!poison_) return std::nullopt;
    const std::string* const key = detail::timed_key(job);
    if (key != nullptr && !poisoned_key_) poisoned_key_ = *key;
    const bool is_poisoned =
        poison_->of_timer ? key != nullptr && poisoned_key_ == *key : detail::is_poisoned(job);
    if (!is_poisoned) return std::nullopt;
    poison_->on_effect(target);
    return poison_->defect;
  });
}

void decorated_actors::end_hangs() {
  const std::lock_guard hold(world_.lock());
  for (const auto& [name, entry] : actors_) {
    if (entry.gate) entry.gate->hang(false);
  }
}

}  // namespace troupe::chaos
