#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "runtime/isolation/child_watch.hpp"
#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/fault_agent.hpp"
#include "runtime/service/process/failure_streak.hpp"
#include "runtime/service/process/process_relay.hpp"
#include "runtime/service/process/process_streams.hpp"

namespace troupe::detail {

/// The attempts that one worker has for its process, from the dispatcher's `taken` to its `reports`. A batch is one
/// attempt with an id for each of its requests. For the thread of its worker.
class process_requests {
 public:
  /// Frames are appended to `unsent`.
  process_requests(const process_service::setup& service, worker_queue& queue,
                   process_relay::poster post, std::string& unsent, failure_streak& failures)
      : service_(service),
        queue_(queue),
        post_(std::move(post)),
        unsent_(unsent),
        failures_(failures) {
    failures_.clear();
  }

  /// Takes over `taken`. Returns whether there was any.
  bool take();
  /// Writes waiting attempts while little is unsent.
  void write(time_point now);
  /// A chaos test makes a request slow by a pause of the process. Returns the time for which it must stand still,
  /// once, and before it gets what was written. Until `note_resumed` it counts as running that request.
  [[nodiscard]] duration take_pause() noexcept { return std::exchange(pause_, {}); }
  void note_resumed() noexcept { is_paused_ = false; }
  void note_hello() const {
    if (seam_) seam_->note_hello();
  }
  void note_abilities(const process_hello& hello) noexcept {
    may_stream_ = hello.streams;
    suspends_ = is_concurrent_ = hello.is_concurrent;
  }
  /// Writes the next request of `service_options::warm_up`, unless one is open. Returns false when all are answered.
  [[nodiscard]] bool warm_up(time_point deadline);
  /// Takes a chunk, a response or an error. Throws isolation::protocol_error.
  void answer(const isolation::frame& arrived, time_point now);
  /// Learns from the page whether the process goes on while requests are open, as one with coroutines does.
  void observe(const isolation::child_status& status, time_point now);
  /// The attempts of this worker behind which a further one would not wait. See `worker_pace`.
  [[nodiscard]] std::uint64_t through(bool serves) const;
  /// Ends the requests that the process has begun, has left open, and has not answered by their deadline.
  void expire(const isolation::child_status& status, time_point now);
  /// Adds what the requests say about the page of the process.
  [[nodiscard]] isolation::child_watch::sample sample(isolation::child_status status) const;
  /// The process has ended. `culprit` gets the blame, and the others go back. Returns the crash of the worker.
  [[nodiscard]] caf::error lose(std::uint64_t culprit, std::uint64_t begun,
                                const std::string& reason);
  /// The same without a crash.
  void give_back(std::uint64_t begun);

  // Each worker copies the id of a request into its calls, so the origin need not cross the border.
  /// Like `call_context::nested_origin`. If several open requests have the id, all of them count as waiting.
  [[nodiscard]] call_origin nested_origin(request_id request) const;
  /// Unless the call was refused for good, a failure of that request says nothing about the process.
  void note_failed_call(request_id request, const error& failure);

  [[nodiscard]] std::uint64_t taken() const noexcept { return taken_; }
  [[nodiscard]] log_context ids_of(std::uint64_t number) const;
  [[nodiscard]] crash_counter::cause cause_of(std::uint64_t culprit) const;
  [[nodiscard]] std::uint64_t oldest() const { return open_.empty() ? 0 : open_.begin()->first; }
  [[nodiscard]] std::size_t size() const noexcept { return open_.size() + waiting_.size(); }
  /// Those of a slow process count only when it is free, so that each gets a pause of its own.
  [[nodiscard]] bool has_waiting() const;
  [[nodiscard]] bool has_sent_any() const noexcept { return last_number_ > warm_ups_; }

 private:
  struct open_attempt {
    assigned_attempt attempt;
    std::vector<std::unique_ptr<std::stop_callback<std::function<void()>>>> on_cancel = {};
    // Of a batch: a result for each member, and the members that have none yet, by their ids.
    any_results results = {};
    std::map<std::uint64_t, std::size_t> unanswered = {};
    bool has_failed_call = false;
  };
  using open_table = std::map<std::uint64_t, open_attempt>;  // by the first id

  [[nodiscard]] std::shared_ptr<live_seam> make_seam() const;
  void write_batch(open_attempt& added, time_point now);
  [[nodiscard]] error write_request(const service_job& job, open_attempt& added, time_point now);
  /// Returns the request of the attempt that has this id, or null.
  [[nodiscard]] const service_job* job_in(const open_attempt& open, request_id request) const;
  void record_outcome(const open_attempt& open, const any_result& response, time_point now);
  void end_warm_up(const any_result& response);
  /// Also finds a batch by any of its open ids.
  [[nodiscard]] open_table::const_iterator find(std::uint64_t number) const;
  void report(const attempt_ticket& ticket, any_result response);

  const process_service::setup& service_;
  worker_queue& queue_;
  const process_relay::poster post_;
  std::string& unsent_;
  failure_streak& failures_;
  const std::shared_ptr<process_hub::fault_slot> fault_ = service_.node.processes->faults_of(
      queue_.path, service_.options.isolation.max_memory_bytes > 0);
  const std::shared_ptr<live_seam> seam_ = make_seam();  // null in production
  duration pause_{0};
  bool is_paused_ = false;
  std::deque<assigned_attempt> waiting_;
  open_table open_;
  std::uint64_t last_number_ = 0;
  std::uint64_t taken_ = queue_.through;  // also by the earlier processes of this worker
  time_point run_start_;                  // of the oldest open attempt
  isolation::child_status last_status_;
  process_streams streams_{service_, post_, unsent_};
  std::size_t next_warm_up_ = 0;  // index
  std::uint64_t warm_ups_ = 0;    // They have the first ids.
  bool awaits_warm_up_ = false;
  bool may_stream_ = false;
  bool is_concurrent_ = false;
  bool suspends_ = false;
};

}  // namespace troupe::detail
