#include "chaos/engine/simulator/simulation.hpp"

#include <caf/scheduled_actor.hpp>

#include <utility>

namespace troupe::chaos {

namespace {

caf::actor_system_config& configure(caf::actor_system_config& config) {
  config.set("scheduler.policy", caf::atom("testing"));
  register_troupe(config);
  return config;
}

// Every job of the test coordinator is an actor, because nothing else is spawned here.
caf::actor_id id_of(caf::resumable* job) { return static_cast<caf::scheduled_actor*>(job)->id(); }

}  // namespace

simulation::simulation(std::uint64_t seed)
    : order_rng_(seed, "order of actors"),
      system_(configure(config_)),
      scheduler_(&dynamic_cast<caf::scheduler::test_coordinator&>(system_.scheduler())),
      clock_(&scheduler_->clock()),
      processor_(*scheduler_) {
  clock_->current_time = origin;
}

simulation::~simulation() {
  calls_.clear();
  while (!paused_.empty()) resume(paused_.begin()->first);
  for (const auto& [actor, job] : held_) release(actor);
  clock_->cancel_all();
  settle();
}

simulation::domain simulation::domain_of(caf::resumable* job) const {
  const auto found = domains_.find(id_of(job));
  return found == domains_.end() ? 0 : found->second;
}

void simulation::pause(domain node) { paused_.try_emplace(node); }

void simulation::resume(domain node) {
  const auto found = paused_.find(node);
  if (found == paused_.end()) return;
  auto& jobs = scheduler_->jobs;
  jobs.insert(jobs.end(), found->second.begin(), found->second.end());
  paused_.erase(found);
}

// Does the same as test_coordinator::run_once, but creates the execution unit only once.
void simulation::run(caf::resumable* job) {
  switch (job->resume(&processor_, 1)) {
    case caf::resumable::resume_later: scheduler_->jobs.push_front(job); break;
    case caf::resumable::done:
    case caf::resumable::awaiting_message: caf::intrusive_ptr_release(job); break;
    case caf::resumable::shutdown_execution_unit: break;
  }
}

// Lets a random actor handle one message. Returns false if no actor has any.
bool simulation::run_next() {
  auto& jobs = scheduler_->jobs;
  if (jobs.empty()) return false;
  if (jobs.size() > 1) std::swap(jobs.front(), jobs[order_rng_.below(jobs.size())]);
  auto* const job = jobs.front();
  jobs.pop_front();
  if (!paused_.empty()) {
    const auto paused_domain = paused_.find(domain_of(job));
    if (paused_domain != paused_.end()) {
      paused_domain->second.push_back(job);
      return true;
    }
  }
  if (const auto held = held_.find(id_of(job)); held != held_.end()) {
    held->second = job;
    return true;
  }
  running_actor_ = id_of(job);
  log_.add(running_actor_, now());
  computed_ = duration{0};
  run(job);
  running_actor_ = 0;
  computed_ = duration{0};
  return true;
}

bool simulation::continue_released() {
  for (const caf::actor_id actor : released_) {
    const auto held = held_.extract(actor);
    if (held && held.mapped() != nullptr) scheduler_->jobs.push_back(held.mapped());
  }
  released_.clear();
  return !scheduler_->jobs.empty();
}

// A waiter that goes on may change the list, so the search ends with it.
bool simulation::continue_waiter() { return std::ranges::any_of(waiters_, &waiter::try_continue); }

void simulation::settle() {
  // Spawning an actor attaches CAF's logger to this thread. The logger writes nothing (Debian
  // compiles it out), but while it is attached, CAF looks up each running actor in the logger's
  // table twice.
  if (caf::logger::current_logger() != nullptr) caf::logger::set_current_actor_system(nullptr);
  while (run_next() || continue_released() || continue_waiter()) {
  }
}

// Advances the time to the next call or timer and runs it. Returns false if none is due by `end`.
bool simulation::advance(time_point end) {
  const auto& timers = clock_->schedule();
  const auto timer = timers.empty() ? time_point::max() : timers.begin()->first;
  if (!calls_.empty() && calls_.next_time() <= timer) {
    if (calls_.next_time() > end) return false;
    clock_->current_time = std::max(now(), calls_.next_time());
    const auto action = calls_.take_next();
    action();
    return true;
  }
  if (timer > end) return false;
  clock_->trigger_timeout();
  return true;
}

void simulation::run_until(time_point end) {
  do {
    settle();
  } while (advance(end));
  clock_->current_time = std::max(now(), end);
}

}  // namespace troupe::chaos
