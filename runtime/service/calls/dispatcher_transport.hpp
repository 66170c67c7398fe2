#pragma once

#include "runtime/routing/job_router.hpp"
#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/calls/key_callers.hpp"
#include "runtime/service/calls/running_batches.hpp"

namespace troupe::detail {

/// The open calls of one incarnation of a service's router. Only the thread that routes uses it.
class dispatcher::transport final : private routing::job_transport,
                                    private routing::worker_monitor,
                                    private attempt_transport {
 public:
  transport(dispatcher& owner, const caf::actor_addr& actor, routing::router_setup setup,
            call_protection protection);

  /// Returns true if no code of the program has run.
  bool accept(std::shared_ptr<service_call>&& call, time_point now);
  /// See `dispatcher::adopt`. Returns false if the router stops or knows no worker.
  [[nodiscard]] bool adopt(const std::shared_ptr<service_call>& call, own_attempt& attempt);
  /// `now` may be empty.
  void receive(ended_attempt<any_value>& answer, time_point now) {
    if (batches_) return batches_->answered(answer.ticket.sent, answer.outcome);
    answered(answer.ticket.sent, std::move(answer.outcome), now);
  }
  void receive(const ended_attempt<caf::error>& failure) {
    if (batches_) return batches_->failed(failure.ticket.sent, failure.outcome);
    failed(failure.ticket.sent, failure.outcome);
  }
  void send_batches() { batches_->send_all(); }
  /// Also gives others the attempts that wait at a worker which stands still.
  void tick();
  /// Makes the supervisor replace the router, after a broken invariant.
  void crash(const std::exception_ptr& thrown) const;

  [[nodiscard]] routing::job_router& router() noexcept { return router_; }

 private:
  struct worker_link {
    incarnation_id incarnation;
    std::shared_ptr<worker_queue> queue = {};  // null if the worker had ended
    bool is_decorated = false;
    std::uint64_t last_assigned = 0;  // its `attempt::sequence`; 0 after a recall
    std::uint64_t last_message = 0;
  };

  void send(std::uint32_t call, const routing::dispatch& sent, time_point now) override;
  void respond(std::uint32_t call, any_value value, bool is_intercepted) override;
  void fail(std::uint32_t call, const caf::error& reason, bool may_have_run) override;
  void describe(std::uint32_t call, interceptors::call_table& table) override;
  void wake_after(duration delay) override;
  [[nodiscard]] bool is_busy(routing::worker_index index, time_point now) override;
  [[nodiscard]] bool is_about_to_begin(routing::worker_index index) override;
  [[nodiscard]] bool has_room(routing::worker_index index, const routing::worker_slots& slots,
                              routing::slot_claim claim, time_point now) override;
  [[nodiscard]] bool were_computing_at(time_point time) override {
    return owner_.later_work_.was_busy_at(time);
  }
  void set_ejected(routing::worker_index index, bool is_ejected) override;

  void answered(const routing::dispatch& sent, any_value&& value, time_point now) override;
  void failed(const routing::dispatch& sent, const caf::error& reason) override;
  [[nodiscard]] std::shared_ptr<const service_job> job_of(std::uint32_t call,
                                                          const routing::dispatch& sent,
                                                          time_point now) override;
  void pass_on(assigned_attempt&& attempt) override;

  [[nodiscard]] bool gets_messages(routing::worker_index index) const;
  [[nodiscard]] bool may_recall(const worker_link& worker) const;
  void recall(routing::worker_index index);
  void link(routing::worker_index index);
  /// Null if the worker has ended.
  [[nodiscard]] worker_queue* queue_of(routing::worker_index index);
  [[nodiscard]] std::shared_ptr<const service_job> traced_job_of(std::uint32_t call,
                                                                 const routing::dispatch& sent,
                                                                 time_point now);
  void send_message(const caf::actor& worker, const assigned_attempt& attempt);
  void expire_if_late(const routing::dispatch& sent, time_point now);

  dispatcher& owner_;
  const caf::actor_addr actor_;
  const actor_clock time_;
  const bool repeats_requests_;
  const call_protection protection_;
  key_callers key_callers_;
  std::vector<std::shared_ptr<service_call>> calls_;  // by their index
  std::vector<worker_link> links_;                    // by `worker_index`
  std::unique_ptr<running_batches> batches_;          // null without batches
  routing::job_router router_;                        // Its destructor uses the others.
};

}  // namespace troupe::detail
