#pragma once

#include <troupe/module/external_request.hpp>

#include <memory>
#include <utility>

#include "messages/error_with_cause.hpp"
#include "runtime/routing/job_router.hpp"
#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/worker_pool.hpp"

namespace troupe::detail {

/// Stands for the `dispatcher` of a service in the tree: the open calls end with it. It has the timer, learns
/// of the workers, and routes when none of them is free. It also times the steps of the `worker_pool`, which may be null.
class service_router_state {
 public:
  using step_atom = caf::atom_constant<caf::atom("step")>;
  using handle = child_listener::extend<caf::replies_to<service_job>::with<service_response>,
                                        caf::reacts_to<wake_atom>, caf::reacts_to<tick_atom>,
                                        caf::reacts_to<resize_atom>, caf::reacts_to<step_atom>>;
  static constexpr const char* name = "service_router";

  service_router_state(handle::pointer self, std::shared_ptr<dispatcher> calls,
                       routing::router_setup setup, call_protection protection,
                       std::shared_ptr<worker_pool> pool)
      : self_(self), calls_(std::move(calls)), pool_(std::move(pool)), time_(setup.time) {
    calls_->begin(address_, std::move(setup), protection);
    if (pool_) pool_->attach(address_);
  }
  ~service_router_state() {
    if (pool_) pool_->detach(address_);
    calls_->end_replaced_workers();
    calls_->end(address_);
  }
  service_router_state(const service_router_state&) = delete;
  service_router_state& operator=(const service_router_state&) = delete;

  void list_held(held_resources& held) const { calls_->list_held(held); }

  handle::behavior_type make_behavior() {
    using routing::job_router;
    self_->set_exit_handler([this](const caf::exit_msg& message) {
      calls_->run(address_, &job_router::stop);
      quit_after_workers(message.reason);
    });
    calls_->run(address_);
    plan_step();
    return {
        [this](wake_atom) { calls_->run(address_); },
        [this](tick_atom) { calls_->tick(address_); },
        [this](resize_atom) { plan_step(); },
        [this](step_atom) { take_step(); },
        [this](const child_up& event) { announce(&job_router::worker_up, event); },
        [this](const child_down& event) { announce(&job_router::worker_down, event); },
        [this](const children_gone& event) { announce(&job_router::workers_gone, event); },
        [this](const service_job& job) {
          calls_->run_call(std::make_shared<message_call>(job, *self_->current_mailbox_element()));
          return caf::delegated<service_response>{};
        },
    };
  }

 private:
  /// A call that has come through a `fault_seam`. CAF's promises are not for other threads.
  class message_call final : public service_call {
   public:
    message_call(const service_job& received, caf::mailbox_element& message)
        : service_call([&] { return received; }),
          sender_(message.sender),
          id_(message.mid.response_id()) {
      message.mid.mark_as_answered();
    }

    void respond(any_result&& response) override {
      sender_->enqueue(nullptr, id_,
                       response ? caf::make_message(service_response{job.request, *response})
                                : caf::make_message(error_with_cause(response.error())),
                       current_unit(*sender_->home_system));
      sender_ = nullptr;
    }

   private:
    caf::strong_actor_ptr sender_;
    caf::message_id id_;
  };

  template <class Event>
  void announce(void (routing::job_router::*receive)(const Event&), const Event& event) {
    calls_->run(address_,
                [receive, event](routing::job_router& router) { (router.*receive)(event); });
  }

  // No handler may run once the service has stopped.
  void quit_after_workers(const caf::error& reason) {
    const std::vector<caf::actor> replaced = calls_->end_replaced_workers();
    if (replaced.empty()) return self_->quit(reason);
    for (const caf::actor& worker : replaced) self_->monitor(worker);
    ending_workers_ += replaced.size();
    self_->set_down_handler([this, reason](const caf::down_msg&) {
      if (--ending_workers_ == 0) self_->quit(reason);
    });
  }

  void plan_step() {
    if (pool_ && pool_->needs_steps() && !std::exchange(is_step_planned_, true))
      time_.send_after(self_, worker_pool::step_period, step_atom::value);
  }

  void take_step() {
    is_step_planned_ = false;
    calls_->run(address_, [pool = pool_](routing::job_router& router) { pool->step(router); });
    plan_step();
  }

  handle::pointer self_;
  const caf::actor_addr address_ = self_->address();
  const std::shared_ptr<dispatcher> calls_;
  const std::shared_ptr<worker_pool> pool_;
  const actor_clock time_;
  bool is_step_planned_ = false;
  std::size_t ending_workers_ = 0;
};

}  // namespace troupe::detail
