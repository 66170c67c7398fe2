#pragma once

#include <troupe/module/alarm.hpp>
#include <troupe/module/router.hpp>

#include <random>

#include "runtime/interceptors/call_table.hpp"
#include "runtime/routing/call_spans.hpp"
#include "runtime/routing/router_metrics.hpp"
#include "runtime/routing/routing_table.hpp"

namespace troupe::routing {

/// Keeps the jobs of a `job_router` by the index of their call, and moves them. No function calls back into it,
/// except to read it and for `spans`.
class job_transport : public interface {
 public:
  virtual void send(std::uint32_t call, const dispatch& sent, time_point now) = 0;
  /// Exactly one of these two ends each call. `is_intercepted` means that the value is no worker's.
  virtual void respond(std::uint32_t call, detail::any_value value, bool is_intercepted) = 0;
  virtual void fail(std::uint32_t call, const caf::error& reason, bool may_have_run) = 0;
  /// Is called before the interceptors see the end of a call. See `job_router::start` and `call_table::describe`.
  virtual void describe(std::uint32_t /*call*/, interceptors::call_table& /*table*/) {}
  /// Must lead to a call of `tick`.
  virtual void wake_after(duration delay) = 0;
};

/// Executes the decisions of `call_table` and, for the calls that pass it, of `routing_table`, for one
/// incarnation of a router. It fails the calls that are left when it is destroyed. Not thread-safe.
class job_router {
 public:
  /// `post_resume` is called on any thread, and must lead to a later call of `resume`.
  job_router(caf::actor_system& system, job_transport& transport, router_setup setup,
             detail::resume_function post_resume);
  ~job_router();
  job_router(const job_router&) = delete;
  job_router& operator=(const job_router&) = delete;

  /// See `routing_table::protect`.
  void protect(worker_monitor& monitor) { table_.protect(monitor, deps_.seed); }
  /// To be called when a worker is no longer busy.
  void continue_sending(time_point now);

  /// Where the transport must have the job before `accept`.
  [[nodiscard]] std::uint32_t next_call() const noexcept { return calls_.next_index(); }
  /// Unless it is 0, `turn` replaces the id of the job's caller.
  void accept(const job_spec& job, detail::call_content&& content, time_point now,
              std::size_t turn = 0);
  void resume(resumed_call call);
  void count_cached_answer();

  /// In place of `accept`, for a transport that knows that the interceptors would only count the call. Does nothing,
  /// and returns no attempt, unless a worker is free. The transport sends the attempt.
  [[nodiscard]] dispatch start(const job_spec& job, const call_attributes* attributes,
                               bool is_admitted, time_point now);
  /// In place of `answered`, for such a call while it is open. The transport counts it, responds, and continues sending.
  void succeed(const dispatch& sent, time_point now);

  /// Like `start`, for a job that a worker has begun by itself. See `routing_table::adopt`.
  [[nodiscard]] dispatch adopt(const job_spec& job, const call_attributes* attributes,
                               bool is_admitted, const std::string& worker, time_point arrival,
                               time_point start);
  void count_successes(const std::string& worker, std::uint64_t count, duration run_time,
                       time_point now) {
    table_.count_successes(worker, count, run_time, now);
    publish_metrics();
  }
  [[nodiscard]] bool is_under_pressure() const { return table_.is_under_pressure(); }

  /// Returns `nullopt` if the job has ended.
  [[nodiscard]] std::optional<std::uint32_t> call_of(const dispatch& sent) const {
    return table_.is_open(sent.job) ? std::optional(call_of_[sent.job.index]) : std::nullopt;
  }
  [[nodiscard]] duration wait_for_turn(job_key job) const { return table_.wait_for_turn(job); }
  void answered(const dispatch& sent, detail::any_value&& value, time_point now);
  /// `spares_worker` means that a crash of this job does not end its worker.
  void failed(const dispatch& sent, const caf::error& error, bool spares_worker = false,
              routing_table::answer kind = routing_table::answer::error);
  /// Ends the jobs whose deadline has passed, without waiting for the timer.
  void expire(time_point now);

  struct formed_batch {
    std::vector<dispatch> members = {};  // empty if none can leave now
    duration waited{0};
  };
  /// From now on, jobs leave only by `next_batch`, which the owner calls after the other functions until it is empty.
  void use_batches(const batch_planner& planner) {
    batches_ = std::make_unique<batch_planner>(planner);
  }
  [[nodiscard]] formed_batch next_batch(time_point now);
  /// Is called before the jobs of the batch are `answered`.
  void record_batch(std::size_t size, duration elapsed, time_point now);
  void split(std::span<const dispatch> batch, const caf::error& crash);

  void worker_up(const child_up& event);
  void worker_down(const child_down& event);
  void workers_gone(const children_gone& event);
  /// See `worker_set::prefer`.
  void prefer(worker_index index) noexcept { table_.prefer(index); }
  /// See `routing_table::workers_at`. `continue_sending` must follow a change.
  [[nodiscard]] worker_set& workers_at(time_point now) { return table_.workers_at(now); }
  [[nodiscard]] std::size_t waiting() const noexcept { return table_.waiting(); }
  /// See `routing_table::recall`. `continue_sending` must follow.
  void recall(const attempt& last_kept);
  /// Makes sure of a `tick` at this time or before.
  void tick_by(time_point due, time_point now) {
    if (const auto delay = alarm_.set(due, now, routing_table::min_check_delay))
      transport_.wake_after(*delay);
  }
  void tick();
  void stop();

  [[nodiscard]] const child_up& worker(worker_index index) const { return workers_[index]; }
  /// Suspects count too.
  [[nodiscard]] bool has_outliers() const noexcept { return table_.has_outliers(); }
  [[nodiscard]] bool has_siblings() const noexcept { return workers_.size() > 1; }
  [[nodiscard]] bool has_interceptors() const noexcept { return calls_.has_interceptors(); }
  [[nodiscard]] call_spans& spans() noexcept { return spans_; }
  [[nodiscard]] time_point read_clock() const {
    return deps_.time.clock ? deps_.time.clock->at(clock_.now()) : clock_.now();
  }
  [[nodiscard]] router_report report() const;
  void list_held(held_resources& held) const;

 private:
  struct cancellation {
    const detail::resume_function* resume;
    detail::held_call_key key;

    void operator()() const { (*resume)(key, {}); }
  };
  using cancel_callback = std::stop_callback<cancellation>;

  struct open_job {
    job_spec spec;
    job_caller caller;
    job_key admitted;
    std::unique_ptr<cancel_callback> on_cancel;
  };

  open_job& add_job(std::uint32_t call, const call_attributes* attributes);
  void link(std::uint32_t call, job_key admitted);
  void cancel(detail::held_call_key key, time_point now);
  void execute(interceptors::call_table::step step, time_point now);
  void send_waiting(time_point now);
  void end_attempt(const dispatch& sent, errc code, bool has_crashed, time_point now);
  void note_failure(const dispatch& sent, const caf::error& reason);
  void lost(const dispatch& sent, routing_table::loss cause, const std::string& reason,
            time_point now);
  [[nodiscard]] caf::error shed_error() const;
  void reject_unserved(job_key job, const char* reason);
  void arm(time_point now);
  void publish_metrics() const;
  void close(std::uint32_t call);
  void deliver_value(std::uint32_t call, bool is_intercepted);
  void deliver_error(std::uint32_t call, const caf::error& reason, bool was_sent);
  void deliver_intercepted(std::uint32_t call, bool was_sent);
  void fail(std::uint32_t call, error failure, const caf::error& original, bool was_accepted,
            time_point now);
  void reject(job_key job, errc code, const std::string& reason);
  void reject_as_excused(job_key job);
  void reject_all(const std::vector<job_key>& jobs, errc code, const std::string& reason);

  caf::actor_clock& clock_;
  job_transport& transport_;
  routing_table table_;
  router_setup deps_;
  std::uint64_t cached_answers_ = 0;
  const detail::resume_function resume_;
  interceptors::call_table calls_;
  call_spans spans_;
  std::vector<open_job> open_jobs_;     // by the index of their call
  std::vector<std::uint32_t> call_of_;  // that index, by `job_key::index`
  std::vector<child_up> workers_;       // by `worker_index`
  std::unique_ptr<batch_planner> batches_;
  bool gets_sends_ = false;
  alarm alarm_;
  std::mt19937_64 random_;
};

inline job_router::open_job& job_router::add_job(std::uint32_t call,
                                                 const call_attributes* attributes) {
  if (call >= open_jobs_.size()) open_jobs_.resize(call + 1);
  open_job& entry = open_jobs_[call];
  if (attributes != nullptr && attributes->cancel.stop_possible()) {
    entry.on_cancel = std::make_unique<cancel_callback>(
        attributes->cancel, cancellation{&resume_, calls_.cancellation_key(call)});
  }
  return entry;
}

inline void job_router::link(std::uint32_t call, job_key admitted) {
  if (admitted.index >= call_of_.size()) call_of_.resize(admitted.index + 1);
  call_of_[admitted.index] = call;
  open_jobs_[call].admitted = admitted;
}

inline dispatch job_router::start(const job_spec& job, const call_attributes* attributes,
                                  bool is_admitted, time_point now) {
  const dispatch sent = table_.start(job, now, is_admitted);
  if (!sent.attempt) return sent;
  const std::uint32_t call = calls_.reserve();
  add_job(call, attributes);
  link(call, sent.job);
  tick_by(job.deadline, now);
  if (deps_.metrics) deps_.metrics->publish(router_metrics::in_flight, table_.open());
  return sent;
}

inline void job_router::succeed(const dispatch& sent, time_point now) {
  const std::uint32_t call = call_of_[sent.job.index];
  table_.succeeded(sent, now);
  open_jobs_[call].on_cancel.reset();
  if (spans_.is_open(call)) {
    spans_.end_attempt(call, sent.attempt, errc::none, false, now);
    spans_.end(call, calls_, now);
  }
  calls_.forget(call);
  if (!deps_.metrics) return;
  deps_.metrics->publish(router_metrics::answered, table_.counters().answered);
  deps_.metrics->publish(router_metrics::in_flight, table_.open() - table_.waiting());
}

}  // namespace troupe::routing
