#include "chaos/discovery/simulator/compute_gate.hpp"

#include <algorithm>
#include <utility>

#include "messages/respond.hpp"

namespace troupe::chaos {

namespace {

/// Changes the response to what a worker would have sent that was asked to stop and has left out
/// this much work.
caf::mailbox_element_ptr cut_short(caf::mailbox_element_ptr response, duration left_out) {
  auto& content = response->content();
  if (!content.match_elements<stage_response>()) return response;
  auto shortened = content.get_as<stage_response>(0);
  if (!shortened.runs.empty() && !shortened.runs.back().error)
    shortened.runs.back().cut_short = true;
  for (auto run = shortened.runs.rbegin(); run != shortened.runs.rend(); ++run) {
    const auto shorter_by = std::min(run->elapsed, left_out);
    run->elapsed -= shorter_by;
    left_out -= shorter_by;
  }
  return caf::make_mailbox_element(response->sender, response->mid, {}, std::move(shortened));
}

bool is_error(const caf::mailbox_element& response) {
  return response.content().match_elements<caf::error>();
}

}  // namespace

/// Receives the worker's responses in place of the requester.
class compute_gate::response_channel final : public message_channel {
 public:
  explicit response_channel(std::weak_ptr<compute_gate> gate) : gate_(std::move(gate)) {}

  void pass(const caf::strong_actor_ptr&, caf::mailbox_element_ptr message,
            caf::execution_unit*) override {
    if (const auto gate = gate_.lock()) gate->on_response(std::move(message));
  }

 private:
  std::weak_ptr<compute_gate> gate_;
};

compute_gate::compute_gate(simulation& simulation, caf::strong_actor_ptr worker)
    : simulation_(simulation), worker_(caf::actor_cast<caf::actor_addr>(worker)) {}

void compute_gate::start_watching() {
  if (std::exchange(watched_, true)) return;
  response_address_ = caf::actor_cast<caf::strong_actor_ptr>(interpose(
      simulation_.system(), caf::actor{}, std::make_shared<response_channel>(weak_from_this())));
  const auto worker = caf::actor_cast<caf::actor>(worker_);
  if (!worker) return on_worker_ended();
  worker->attach_functor([gate = weak_from_this()](const caf::error&) {
    if (const auto self = gate.lock()) self->on_worker_ended();
  });
}

void compute_gate::accept(caf::mailbox_element_ptr job, bool must_crash) {
  start_watching();
  queue_.push_back({std::move(job), must_crash});
  start_next();
}

void compute_gate::hang(bool on) {
  hanging_ = on;
  if (!on && running_ && running_->response && running_->finished <= simulation_.now())
    release(job_number_);
}

void compute_gate::start_next() {
  while (!running_ && !queue_.empty()) {
    auto [job, must_crash] = std::move(queue_.front());
    queue_.pop_front();
    const auto worker = caf::actor_cast<caf::strong_actor_ptr>(worker_);
    if (!worker) {  // rejects the job as a closed mailbox does
      respond_to(*job, nullptr, caf::make_error(caf::sec::request_receiver_down));
      continue;
    }
    if (ended_) {
      worker->enqueue(std::move(job), nullptr);
      continue;
    }
    ++job_number_;
    running_ = std::make_unique<running_job>();
    running_->requester = job->sender;
    if (job->content().match_elements<stage_job>()) {
      const auto& content = job->content().get_as<stage_job>(0);
      running_->stop = content.stop;
      running_->deadline = content.deadline;
    }
    if (must_crash) simulation_.schedule_crash(worker->id());
    job->sender = response_address_;
    worker->enqueue(std::move(job), nullptr);
  }
}

void compute_gate::on_response(caf::mailbox_element_ptr response) {
  if (!running_ || running_->response) return;
  running_->response = std::move(response);
  running_->finished = simulation_.now() + simulation_.computed();
  if (simulation_.computed() > duration{0} && on_computed) on_computed(running_->deadline);
  if (running_->finished <= simulation_.now() && !hanging_) return release(job_number_);
  simulation_.call_at(running_->finished, [gate = weak_from_this(), job = job_number_] {
    const auto self = gate.lock();
    if (self && !self->hanging_) self->release(job);
  });
  if (running_->stop.stop_possible()) {
    running_->on_stop.emplace(running_->stop, [gate = weak_from_this(), job = job_number_] {
      if (const auto self = gate.lock()) self->on_stop_requested(job);
    });
  }
}

void compute_gate::on_stop_requested(std::uint64_t job) {
  simulation_.call_after(stop_reaction, [gate = weak_from_this(), job] {
    const auto self = gate.lock();
    if (!self || self->job_number_ != job || !self->running_ || !self->running_->response ||
        self->hanging_)
      return;
    auto& job_response = self->running_->response;
    const auto left_out = self->running_->finished - self->simulation_.now();
    if (left_out > duration{0}) job_response = cut_short(std::move(job_response), left_out);
    self->release(job);
  });
}

void compute_gate::release(std::uint64_t job) {
  if (job != job_number_ || !running_ || !running_->response) return;
  const auto finished_job = std::move(running_);
  if (finished_job->requester)
    finished_job->requester->enqueue(std::move(finished_job->response), nullptr);
  start_next();
}

void compute_gate::on_worker_ended() {
  ended_ = true;
  if (running_ && running_->response) {
    // If the response is the error that ended the worker, it is passed on. Any other response was
    // not finished when the worker ended, so it becomes an error.
    if (!is_error(*running_->response)) {
      running_->response =
          caf::make_mailbox_element(running_->response->sender, running_->response->mid, {},
                                    make_error(caf::sec::request_receiver_down));
    }
    return release(job_number_);
  }
  start_next();
}

}  // namespace troupe::chaos
