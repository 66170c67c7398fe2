#pragma once

#include <troupe/module/metric_registry.hpp>

#include <atomic>
#include <deque>
#include <mutex>

#include "runtime/modules/alerts/alert_tables.hpp"
#include "runtime/modules/alerts/transport.hpp"

namespace troupe::alerts {

/// Sends the notifications of one channel. Each channel has a task of its own that calls `tick`, so one that
/// hangs delays no other. The other functions are thread-safe.
///
/// A notification leaves the store only after the receiver has accepted it. If the node is killed between
/// the two, another node sends it again with the same id.
class channel_sender {
 public:
  static constexpr duration period = std::chrono::milliseconds(200);

  struct dependencies {
    durable_store store;
    send_context context;
    std::shared_ptr<metric_registry> metrics;
    std::function<time_point()> now;
    std::function<std::uint64_t()> random;
  };

  channel_sender(channel target, dependencies deps);

  [[nodiscard]] const channel& target() const noexcept { return target_; }
  /// The store has notifications for this channel. Until then, `tick` does not use it.
  void wake() { stored_due_ = time_point::min(); }
  /// For a notification that cannot be stored. It waits in memory.
  void add_unstored(notification message);
  [[nodiscard]] std::size_t unstored() const;
  void tick();
  /// Sends a notification of the rule "test" at once, and returns why it was not accepted.
  [[nodiscard]] error test(const std::string& node);

 private:
  struct finished_attempt {
    std::string holder;
    notification message;
    delivery_decision decision;
    std::string problem;
  };

  // These return whether there may be more to send.
  bool send_unstored();
  bool send_stored();
  [[nodiscard]] finished_attempt deliver(notification message, std::int64_t failures);
  bool record_attempt();

  const channel target_;
  const dependencies deps_;
  std::atomic<time_point> stored_due_ = time_point::max();
  std::optional<finished_attempt> unrecorded_;  // The store has failed after this attempt.
  mutable std::mutex unstored_lock_;
  std::deque<notification> unstored_;
  time_point unstored_due_ = time_point::min();
  std::int64_t unstored_failures_ = 0;
};

}  // namespace troupe::alerts
