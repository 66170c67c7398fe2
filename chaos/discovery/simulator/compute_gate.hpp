#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>

#include "chaos/engine/simulator/simulation.hpp"
#include "chaos/engine/world/interposer.hpp"
#include "chaos/engine/world/job_gate.hpp"
#include "messages/discovery/stage.hpp"

namespace troupe::chaos {

/// Makes the computations of a stage worker take virtual time. Jobs reach the worker one at a time.
/// Its response is delivered when the time has passed that the handler computed
/// (`simulation::compute`). If a job is asked to stop in the meantime, its response follows shortly
/// after and is marked as cut short. If the worker ends in the meantime, its job and all waiting
/// jobs fail, as in production.
class compute_gate final : public job_gate, public std::enable_shared_from_this<compute_gate> {
 public:
  /// Time from the stop request to the response: a stage reads its stop token at least every 50 us.
  static constexpr duration stop_reaction = std::chrono::microseconds(50);

  compute_gate(simulation& simulation, caf::strong_actor_ptr worker);

  void accept(caf::mailbox_element_ptr job, bool must_crash) override;
  void hang(bool on) override;

  /// Called with the deadline of the job when a stage has computed. May be empty.
  std::function<void(time_point deadline)> on_computed;

  [[nodiscard]] std::size_t waiting() const noexcept { return queue_.size(); }

 private:
  class response_channel;
  struct running_job {
    caf::strong_actor_ptr requester;
    caf::mailbox_element_ptr response;  // null until the handler has run
    time_point finished;
    std::stop_token stop;
    time_point deadline;
    std::optional<std::stop_callback<std::function<void()>>> on_stop;
  };

  void start_watching();
  void start_next();
  void on_response(caf::mailbox_element_ptr response);
  void on_stop_requested(std::uint64_t job);
  void release(std::uint64_t job);
  void on_worker_ended();

  simulation& simulation_;
  caf::actor_addr worker_;
  // The worker sees this address as the sender of its jobs. There is no actor behind it.
  caf::strong_actor_ptr response_address_;
  struct waiting_job {
    caf::mailbox_element_ptr message;
    bool must_crash = false;
  };

  std::deque<waiting_job> queue_;
  std::unique_ptr<running_job> running_;  // null while the worker is idle
  std::uint64_t job_number_ = 0;          // number of the job in `running_`
  bool hanging_ = false;
  bool ended_ = false;
  bool watched_ = false;
};

}  // namespace troupe::chaos
