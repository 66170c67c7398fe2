#include "runtime/node/scheduler.hpp"

#include <troupe/module/external_request.hpp>
#include <troupe/module/spawn_on.hpp>

#include <caf/policy/unprofiled.hpp>
#include <caf/scheduler/coordinator.hpp>

#include "runtime/node/borrowed_threads.hpp"
#include "runtime/node/job_queues.hpp"
#include "runtime/node/pool_thread.hpp"
#include "runtime/node/timer_thread.hpp"

namespace troupe::detail {

namespace {

thread_local caf::execution_unit* unit_of_this_thread = nullptr;
thread_local bool is_marked_shared = false;
thread_local bool prefers_idle_thread = false;
thread_local caf::actor_system* system_of_links = nullptr;

class function_job final : public caf::ref_counted, public caf::resumable {
 public:
  explicit function_job(std::function<void()> function) : function_(std::move(function)) {}
  ~function_job() override { run(); }  // A scheduler that stops only releases its jobs.

  resume_result resume(caf::execution_unit*, std::size_t) override {
    run();
    return resumable::done;
  }
  void intrusive_ptr_add_ref_impl() override { ref(); }
  void intrusive_ptr_release_impl() override { deref(); }

 private:
  void run() {
    if (const auto function = std::exchange(function_, {})) function();
  }

  std::function<void()> function_;
};

class sliced_job final : public caf::ref_counted, public caf::resumable {
 public:
  explicit sliced_job(std::shared_ptr<sliced_work> work) : work_(std::move(work)) {}
  ~sliced_job() override {
    while (resume(nullptr, 0) == resumable::resume_later) {
    }
  }

  subtype_t subtype() const override { return function_object; }
  resume_result resume(caf::execution_unit*, std::size_t) override {
    if (work_ && work_->run_slice()) return resumable::resume_later;
    work_.reset();
    return resumable::done;
  }
  void intrusive_ptr_add_ref_impl() override { ref(); }
  void intrusive_ptr_release_impl() override { deref(); }

 private:
  std::shared_ptr<sliced_work> work_;
};

/// The interface that CAF's `coordinator` and `worker` expect of a policy.
class local_first : public caf::policy::unprofiled {
 public:
  struct coordinator_data {
    explicit coordinator_data(caf::scheduler::abstract_coordinator* parent)
        : queues(caf::get_or(parent->system().config(), "scheduler.max-threads", std::size_t{1})) {}
    job_queues<caf::resumable> queues;
  };
  struct worker_data {
    explicit worker_data(caf::scheduler::abstract_coordinator*) {}
  };

  template <class Coordinator>
  void central_enqueue(Coordinator* self, caf::resumable* job) {
    self->data().queues.add(job, prefers_idle_thread);
  }
  template <class Worker>
  void external_enqueue(Worker* self, caf::resumable* job) {
    self->parent()->data().queues.add(job);
  }
  template <class Worker>
  void internal_enqueue(Worker* self, caf::resumable* job) {
    // A blocking actor has a thread of its own, but sends with the unit of the actor that spawned it.
    if (unit_of_this_thread != self) return external_enqueue(self, job);
    self->parent()->data().queues.add_own(self->id(), job);
  }
  template <class Worker>
  void resume_job_later(Worker* self, caf::resumable* job) {
    internal_enqueue(self, job);
  }
  /// Runs actors and sliced work itself, and returns only other jobs. For each job that it gets, CAF's worker makes a
  /// dynamic_cast and takes a lock of all threads, only to tell its logger the actor.
  template <class Worker>
  caf::resumable* dequeue(Worker* self) {
    unit_of_this_thread = self;
    this_pool_thread = {&self->system(), self->id()};
    auto& queues = self->parent()->data().queues;
    for (;;) {
      caf::resumable* job = queues.next(self->id());
      const caf::resumable::subtype_t kind = job->subtype();
      if (kind != caf::resumable::scheduled_actor && kind != caf::resumable::function_object)
        return job;
      if (job->resume(self, self->max_throughput()) == caf::resumable::resume_later) {
        queues.add_own(self->id(), job);
      } else {
        intrusive_ptr_release(job);
      }
    }
  }

  template <class Worker, class Function>
  void foreach_resumable(Worker*, Function) {}
  template <class Coordinator, class Function>
  void foreach_central_resumable(Coordinator* self, Function release) {
    while (auto* job = self->data().queues.remove_any()) release(job);
  }
};

class node_scheduler final : public caf::scheduler::coordinator<local_first> {
 public:
  explicit node_scheduler(caf::actor_system& system) : coordinator(system), borrowed_(system) {}

  static caf::actor_system::module* make(caf::actor_system& system, caf::detail::type_list<>) {
    return new node_scheduler(system);
  }

  [[nodiscard]] borrowed_threads& borrowed() noexcept { return borrowed_; }

 private:
  void start() override {
    coordinator::start();
    coordinator::clock().cancel_dispatch_loop();  // This ends the thread of CAF's own clock.
    timers_.start(system());
  }

  void stop() override {
    borrowed_.stop();
    coordinator::stop();
    timers_.stop();
  }

  timer_thread& clock() noexcept override { return timers_; }

  borrowed_threads borrowed_;
  timer_thread timers_;
};

}  // namespace

void use_own_scheduler(caf::actor_system_config& config) { config.load<node_scheduler>(); }

caf::execution_unit* borrowed_threads_of(caf::actor_system& system) {
  auto* const own = dynamic_cast<node_scheduler*>(&system.scheduler());
  return own == nullptr ? nullptr : &own->borrowed();
}

caf::execution_unit* current_unit(const caf::actor_system& system) noexcept {
  auto* unit = unit_of_this_thread;
  return unit != nullptr && &unit->system() == &system ? unit : nullptr;
}

// Without a unit, CAF hands each actor that it wakes to the coordinator.
waking_idle_threads::waking_idle_threads() noexcept
    : unit_(std::exchange(unit_of_this_thread, nullptr)) {
  prefers_idle_thread = true;
}

waking_idle_threads::~waking_idle_threads() {
  prefers_idle_thread = false;
  unit_of_this_thread = unit_;
}

bool on_shared_thread() noexcept { return unit_of_this_thread != nullptr || is_marked_shared; }

void mark_thread_as_shared() noexcept { is_marked_shared = true; }

void mark_thread_as_links(caf::actor_system& system) noexcept {
  mark_thread_as_shared();
  system_of_links = &system;
}

void run_off_links(std::function<void()> function) {
  if (system_of_links == nullptr) return function();
  run_on_pool(*system_of_links, std::move(function));
}

void run_on_pool(caf::actor_system& system, std::function<void()> function) {
  // The scheduler takes over the reference.
  system.scheduler().enqueue(caf::make_counted<function_job>(std::move(function)).release());
}

void run_on_pool(caf::actor_system& system, std::shared_ptr<sliced_work> work) {
  caf::resumable* const job = caf::make_counted<sliced_job>(std::move(work)).release();
  caf::execution_unit* const unit = current_unit(system);
  unit != nullptr ? unit->exec_later(job) : system.scheduler().enqueue(job);
}

}  // namespace troupe::detail
