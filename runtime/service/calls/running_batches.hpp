#pragma once

#include <memory>
#include <vector>
#include "runtime/routing/job_router.hpp"
#include "runtime/service/worker/worker_queue.hpp"

namespace troupe::detail {

struct batch_metrics;

/// What batches need of the path of single attempts.
class attempt_transport : public interface {
 public:
  /// Begins the span of the attempt.
  [[nodiscard]] virtual std::shared_ptr<const service_job> job_of(std::uint32_t call,
                                                                  const routing::dispatch& sent,
                                                                  time_point now) = 0;
  virtual void pass_on(assigned_attempt&& attempt) = 0;
  /// `now` may be empty.
  virtual void answered(const routing::dispatch& sent, any_value&& value, time_point now) = 0;
  virtual void failed(const routing::dispatch& sent, const caf::error& reason) = 0;
};

/// Sends many calls as one job, and gives each its part of the response. The ticket of a batch names its *leader*, the
/// member that has the slot. The router decides which calls form a batch. Only the thread that routes uses it.
class running_batches {
 public:
  running_batches(attempt_transport& transport, routing::job_router& router, batch_metrics& metrics,
                  std::uint64_t epoch)
      : transport_(transport), router_(router), metrics_(metrics), epoch_(epoch) {}

  void send_all();
  void answered(const routing::dispatch& leader, const any_value& value);
  void failed(const routing::dispatch& leader, const caf::error& reason);

 private:
  struct running_batch {
    std::uint64_t sequence = 0;  // of its attempts
    std::vector<routing::dispatch> members = {};
    time_point start = {};
  };

  void send_batch(std::vector<routing::dispatch> members, time_point now);
  [[nodiscard]] running_batch take_batch(const routing::dispatch& leader);
  void measure(const running_batch& ended);

  attempt_transport& transport_;
  routing::job_router& router_;
  batch_metrics& metrics_;
  const std::uint64_t epoch_;
  std::vector<std::vector<running_batch>> batches_;  // by `worker_index`
};

}  // namespace troupe::detail
