#include "chaos/engine/simulator/service_gate.hpp"

#include <troupe/module/actor_base.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "chaos/engine/world/faulty_channel.hpp"
#include "chaos/engine/world/interposer.hpp"
#include "messages/respond.hpp"
#include "runtime/service/calls/service_job.hpp"

namespace troupe::chaos {

/// Receives the response to one request in place of the requester.
class service_gate::response_channel final : public message_channel {
 public:
  response_channel(std::shared_ptr<service_gate> gate, caf::strong_actor_ptr requester)
      : gate_(std::move(gate)), requester_(std::move(requester)) {}

  void pass(const caf::strong_actor_ptr&, caf::mailbox_element_ptr response,
            caf::execution_unit*) override {
    gate_->respond(requester_, std::move(response));
  }

 private:
  std::shared_ptr<service_gate> gate_;
  caf::strong_actor_ptr requester_;
};

void service_gate::accept(caf::mailbox_element_ptr job, bool must_crash) {
  watch_worker();
  queue_.push_back({std::move(job), must_crash});
  start_next();
}

void service_gate::watch_worker() {
  const auto worker = caf::actor_cast<caf::actor>(worker_);
  if (!worker || std::exchange(watched_, true)) return;
  worker->attach_functor([gate = weak_from_this()](const caf::error&) {
    if (const auto self = gate.lock()) self->on_worker_ended();
  });
}

void service_gate::start_next() {
  while (!handling_ && !queue_.empty()) {
    auto [job, must_crash] = std::move(queue_.front());
    queue_.pop_front();
    const auto worker = caf::actor_cast<caf::actor>(worker_);
    if (!worker || ended_) {
      respond_to(*job, nullptr, caf::make_error(caf::sec::request_receiver_down));
      continue;
    }
    handling_ = true;
    if (must_crash) simulation_.schedule_crash(worker.id());
    if (job->sender) {
      const auto address =
          interpose(simulation_.system(), caf::actor_cast<caf::actor>(job->sender),
                    std::make_shared<response_channel>(shared_from_this(), job->sender));
      job->sender = caf::actor_cast<caf::strong_actor_ptr>(address);
    }
    worker->enqueue(std::move(job), nullptr);
    // The worker handles this message after the job.
    caf::anon_send(worker, detail::posted_function{.call = [gate = weak_from_this()] {
                     if (const auto self = gate.lock()) self->finish_handler();
                   }});
  }
}

void service_gate::finish_handler() {
  handling_ = false;
  start_next();
}

// A real worker ends between two handlers, so the response of the last one still follows. If it hangs,
// there is never a response.
void service_gate::on_worker_ended() {
  ended_ = true;
  handling_ = false;
  held_responses_.clear();
  start_next();
}

void service_gate::respond(caf::strong_actor_ptr requester, caf::mailbox_element_ptr response) {
  auto deliver_response = delayed_delivery(
      std::move(response), [requester = std::move(requester)](caf::mailbox_element_ptr delayed) {
        requester->enqueue(std::move(delayed), nullptr);
      });
  if (hanging_) return held_responses_.push_back(std::move(deliver_response));
  work_->when_free(std::move(deliver_response));
}

void service_gate::hang(bool on) {
  hanging_ = on;
  if (on) return;
  for (const auto& deliver_response : std::exchange(held_responses_, {})) deliver_response();
}

}  // namespace troupe::chaos
