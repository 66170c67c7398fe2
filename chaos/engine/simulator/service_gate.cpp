#include "chaos/engine/simulator/service_gate.hpp"

#include <troupe/module/actor_base.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "chaos/engine/world/faulty_channel.hpp"
#include "chaos/engine/world/interposer.hpp"
#include "messages/respond.hpp"
#include "runtime/service/service_job.hpp"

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

namespace {

constexpr double leaked_bytes_per_second = 1 << 30;

/// How long a process lives once a request has met the defect. `time_left` is that of the request.
duration time_to_end(process_defect defect, const service_gate::process_limits& limits,
                     duration time_left) {
  if (defect == process_defect::segfault) return duration{0};
  const duration until_kill =
      limits.max_run_time > duration{0}
          ? limits.max_run_time
          : std::clamp<duration>(time_left, duration{0}, std::chrono::years(1)) + limits.hang_time;
  if (defect == process_defect::hang) return until_kill;
  const std::chrono::duration<double> until_full(static_cast<double>(limits.max_memory_bytes) /
                                                 leaked_bytes_per_second);
  const bool is_killed = limits.max_run_time + limits.hang_time > duration{0};
  return is_killed && until_kill < until_full ? until_kill
                                              : std::chrono::duration_cast<duration>(until_full);
}

const char* reason_for(process_defect defect) {
  if (defect == process_defect::segfault) return "injected segmentation fault";
  return defect == process_defect::hang ? "injected hang" : "injected leak";
}

}  // namespace

service_gate::service_gate(simulation& simulation, const caf::actor& worker,
                           std::optional<process_limits> limits)
    : simulation_(simulation), worker_(caf::actor_cast<caf::actor_addr>(worker)), limits_(limits) {}

// A defect is planted only where a limit would end it.
bool service_gate::plant(process_defect defect, const std::function<void()>& on_effect) {
  if (!limits_ || ended_) return false;
  if (defect == process_defect::leak && limits_->max_memory_bytes == 0) return false;
  if (defect == process_defect::hang && limits_->max_run_time + limits_->hang_time == duration{0})
    return false;
  planted_ = {defect, on_effect};
  return true;
}

// The request is blamed, and those that have waited behind it go back when the worker has ended.
void service_gate::end_process(caf::mailbox_element_ptr job) {
  const planted_defect met = std::exchange(planted_, {}).value();
  const auto& content = job->content().get_as<detail::service_job>(0);
  const auto thrown = std::make_exception_ptr(std::runtime_error(reason_for(met.defect)));
  const caf::error reason = crash_error(thrown, content.id, true);
  const time_point now = simulation_.now();
  const time_point end = now + time_to_end(met.defect, limits_.value(), content.deadline - now);
  met.on_effect();
  const auto crash = [address = worker_, reason](caf::mailbox_element_ptr request) {
    respond_to(*request, nullptr, reason);
    if (const auto worker = caf::actor_cast<caf::actor>(address))
      caf::anon_send_exit(worker, caf::exit_reason::kill);
  };
  simulation_.call_at(end, delayed_delivery(std::move(job), crash));
}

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
    if (busy_until_ > simulation_.now()) {  // with a callback
      handling_ = true;
      return finish_handler();
    }
    auto [job, must_crash] = std::move(queue_.front());
    queue_.pop_front();
    const auto worker = caf::actor_cast<caf::actor>(worker_);
    if (!worker || ended_) {
      respond_to(*job, nullptr, caf::make_error(caf::sec::request_receiver_down));
      continue;
    }
    handling_ = true;
    if (planted_ && job->content().match_elements<detail::service_job>())
      return end_process(std::move(job));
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

void service_gate::simulate_cost(duration cost) {
  busy_until_ = std::max(busy_until_, simulation_.now()) + cost;
}

// Callbacks of the worker may make it busy for longer in the meantime.
void service_gate::finish_handler() {
  has_run_ = true;
  if (busy_until_ > simulation_.now()) {
    return simulation_.call_at(busy_until_, [gate = weak_from_this()] {
      if (const auto self = gate.lock()) self->finish_handler();
    });
  }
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
  if (busy_until_ <= simulation_.now()) return deliver_response();
  simulation_.call_at(busy_until_, std::move(deliver_response));
}

void service_gate::hang(bool on) {
  hanging_ = on;
  if (on) return;
  for (const auto& deliver_response : std::exchange(held_responses_, {})) deliver_response();
}

}  // namespace troupe::chaos
