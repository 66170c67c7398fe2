#pragma once

#include <troupe/error.hpp>
#include <troupe/result.hpp>
#include <troupe/support/thread_stripe.hpp>

#include <array>
#include <atomic>
#include <mutex>
#include <shared_mutex>
#include <utility>

namespace troupe {

/// The phase of a node: starting, then ready, then stopping. In each phase its tree of actors may
/// give up; only a new node helps then.
///
/// Other threads use the actor system only while they hold a permit. They get one only while the
/// node is ready, and a stop waits until all are released, so the actor system is not destroyed
/// under them. Thread-safe.
class node_lifecycle {
 public:
  using permit = std::shared_lock<std::shared_mutex>;

  /// Returns an error unless the node is ready. Never blocks, so that the callbacks of metrics may
  /// call it: others hold a permit while they define metrics.
  [[nodiscard]] result<permit> enter() const {
    permit hold(own_mutex(), std::try_to_lock);  // fails only while the node stops
    if (gave_up_) return error{errc::unavailable, "the node's tree of actors has given up"};
    if (stopping_ || !hold) return error{errc::stopping, "the node is stopping"};
    if (!started_) return error{errc::unavailable, "the node is starting"};
    return result<permit>(std::move(hold));
  }

  [[nodiscard]] bool ready() const noexcept { return started_ && !stopping_ && !gave_up_; }
  /// False once the tree has given up, also after a stop.
  [[nodiscard]] bool live() const noexcept { return !gave_up_; }

  /// The tree has started. Returns false if it has already given up.
  [[nodiscard]] bool finish_start() noexcept {
    started_ = true;
    return !gave_up_;
  }

  /// The tree has ended. Returns false if it ended because the node stops.
  [[nodiscard]] bool give_up() noexcept {
    if (stopping_) return false;
    gave_up_ = true;
    return true;
  }

  /// A permit for a call that belongs to a request which was accepted before the stop began.
  [[nodiscard]] result<permit> enter_nested() const {
    permit hold(own_mutex());
    if (gave_up_) return error{errc::unavailable, "the node's tree of actors has given up"};
    if (closed_) return error{errc::stopping, "the node is stopping"};
    return result<permit>(std::move(hold));
  }

  /// Gives no more permits, except for nested calls, and waits until all are released. Returns
  /// whether the node was ready.
  bool begin_stop() {
    const bool was_ready = ready();
    stopping_ = true;  // before the lock: new readers could otherwise keep it for ever
    wait_for_permits();
    return was_ready;
  }

  /// Gives no more permits at all, and waits until all are released.
  void close() {
    closed_ = true;
    wait_for_permits();
  }

 private:
  struct stripe {
    std::shared_mutex mutex;
    std::array<char, detail::cache_line_bytes> padding = {};
  };

  [[nodiscard]] std::shared_mutex& own_mutex() const noexcept {
    return stripes_[detail::thread_stripe()].mutex;
  }
  void wait_for_permits() {
    for (stripe& each : stripes_) const std::unique_lock alone(each.mutex);
  }

  mutable std::array<stripe, detail::thread_stripes> stripes_;
  // Each is set once and never reset.
  std::atomic<bool> started_ = false;
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> closed_ = false;
  std::atomic<bool> gave_up_ = false;
};

}  // namespace troupe
