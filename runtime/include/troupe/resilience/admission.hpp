#pragma once

#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/resilience/gradient_limit.hpp>
#include <troupe/resilience/monotonic_time.hpp>
#include <troupe/resilience/slot_table.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace troupe::resilience {

/// Decides whether a request runs now, waits, or is rejected, so that a server accepts only work
/// that it can finish in time. Pure: the caller passes the time, which may jump.
///
///   offer --> running --> finish     at most the adaptive limit (gradient_limit) run at once
///     |          ^
///     +--> waiting --> rejected, or finish if its caller withdraws it
///
/// The waiting time is bounded: normally by `interval`, so that a burst passes, and in overload by
/// `target`. This is the controlled delay of CoDel (RFC 8289) as servers use it (Maurer, "Fail at
/// Scale", ACM Queue 13(8), 2015). Overload begins when the longest wait has been above `target`
/// for a whole `interval` and is still at least three quarters of its maximum in that time. It ends
/// when no request was rejected because of others for an `interval`. A queue that shrinks faster is
/// the result of a pause of the machine, and is processed normally.
///
/// A request that would wait longer than allowed is rejected on arrival. Little's law predicts the
/// wait: number of requests before it * typical duration / limit. Requests with a higher priority
/// go first. Within a priority the oldest request goes first, but in overload the newest (adaptive
/// LIFO, same source), since it can still be in time. If the queue is full, the newest request of
/// the lowest priority is rejected.
///
/// A request that cannot finish before its deadline, given its cost, does not start. If its
/// deadline is the only reason, it is rejected with `deadline_exceeded`. Otherwise it is rejected
/// with `overloaded` and a time after which all recently rejected requests would have been served.
///
/// The caller must call `finish` for every request that was started, even if its worker died. A
/// forgotten request gives up its slot `lost_after` its deadline.
class admission {
 public:
  enum class priority : std::uint8_t { background, normal, urgent };

  struct options {
    gradient_limit::options limit = {};
    std::uint32_t waiting = 1'024;
    duration target = std::chrono::milliseconds(20);
    duration interval = std::chrono::milliseconds(100);
    duration max_retry_after = std::chrono::seconds(10);
    duration lost_after = std::chrono::seconds(10);
  };

 private:
  struct job_record {
    std::size_t rank = 0;  // the index of its queue
    bool running = false;
    time_point deadline;
    duration cost{0};
    time_point since;  // waiting or running
  };

 public:
  using ticket_id = slot_table<job_record>::key;

  struct rejection {
    ticket_id ticket;  // none: the request that was just offered
    errc reason = errc::overloaded;
    duration retry_after{0};

    friend bool operator==(const rejection&, const rejection&) = default;
  };

  struct orders {
    std::vector<ticket_id> start;
    std::vector<rejection> reject;

    friend bool operator==(const orders&, const orders&) = default;
  };

  struct decision {
    ticket_id ticket;  // none: rejected, see `todo`
    orders todo;
  };

  explicit admission(options settings);

  /// Offers a new request. `cost` is the predicted duration of its work.
  [[nodiscard]] decision offer(priority rank, time_point deadline, duration cost, time_point now);
  /// Like `offer`, for a caller above its share. The request ranks just below the others of its priority.
  [[nodiscard]] decision offer_above_share(priority rank, time_point deadline, duration cost,
                                           time_point now);
  /// Reports that a request has ended, or that a waiting one was withdrawn. `measured` is false if
  /// the duration says nothing about the load, for example because the request was cancelled.
  [[nodiscard]] orders finish(ticket_id ticket, time_point now, bool measured = true);
  /// Applies changes that only depend on time. Call it every few milliseconds while requests wait,
  /// and otherwise every few seconds.
  [[nodiscard]] orders tick(time_point now);

  [[nodiscard]] std::uint32_t running() const noexcept { return running_; }
  [[nodiscard]] std::uint32_t waiting() const noexcept { return jobs_.size() - running_; }
  [[nodiscard]] std::uint32_t limit() const noexcept { return limit_.limit(); }
  /// Returns whether a request was rejected within the last interval because of others, and not
  /// only because its own deadline was too near.
  [[nodiscard]] bool is_shedding(time_point now) noexcept { return is_shedding_at(time_.at(now)); }

 private:
  static constexpr std::size_t ranks = 6;  // two for each priority

  [[nodiscard]] decision offer_at(std::size_t rank, time_point deadline, duration cost,
                                  time_point reading);
  [[nodiscard]] bool is_shedding_at(time_point now) const noexcept;
  [[nodiscard]] duration wait_limit() const noexcept;
  [[nodiscard]] duration max_queue_wait(time_point now) noexcept;
  [[nodiscard]] duration wait_behind(std::size_t jobs, duration cost) const noexcept;
  [[nodiscard]] duration retry_after() const noexcept;
  [[nodiscard]] std::size_t jobs_before(std::size_t rank) const noexcept;
  [[nodiscard]] bool make_room(std::size_t rank, time_point now, orders& out);

  void start(ticket_id ticket, job_record& job, time_point now, orders& out);
  void reject(ticket_id ticket, errc reason, time_point now, orders& out);
  void start_queued(time_point now, orders& out);
  void drop_stale(time_point now, orders& out);
  void update_overload(time_point now);
  void roll_interval(time_point now);

  options settings_;
  monotonic_time time_;
  gradient_limit limit_;
  slot_table<job_record> jobs_;
  std::array<std::deque<ticket_id>, ranks> queues_;  // by priority, the oldest first
  std::uint32_t running_ = 0;
  bool overloaded_ = false;
  std::optional<time_point> last_rejection_;  // caused by other requests
  bool above_target_ =
      false;  // the longest wait has been above the target since `above_target_since_`
  time_point above_target_since_;
  duration peak_wait_{0};
  time_point interval_began_;
  std::uint64_t rejected_this_interval_ = 0;
  std::uint64_t rejected_last_interval_ = 0;
  duration last_cost_{0};
};

}  // namespace troupe::resilience
