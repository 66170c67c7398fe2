#pragma once

#include "runtime/modules/alerts/alerts_parts.hpp"

namespace troupe::alerts {

/// The worker "services/alerts-NAME". Each channel has its own, so one that hangs delays no other.
///
/// A notification leaves the store only after the receiver has accepted it. If the node is killed between
/// the two, another node sends it again with the same id. If only this worker is, its heir knows of the attempt.
class channel_sender {
 public:
  static constexpr duration period = std::chrono::milliseconds(200);

  channel_sender(alerts_parts& parts, channel_line& line, worker_context& context);

  void tick();
  void operator()(const notifications_wait& /*notice*/) { state_->stored_due = time_point::min(); }

 private:
  struct finished_attempt {
    std::string holder;
    notification message;
    delivery_decision decision;
    std::string problem;
  };
  struct progress {
    time_point stored_due = time_point::max();
    std::optional<finished_attempt> unrecorded = {};  // The store has failed after this attempt.
    time_point unstored_due = time_point::min();
    std::int64_t unstored_failures = 0;
  };

  // These return whether there may be more to send.
  bool send_unstored();
  bool send_stored();
  [[nodiscard]] finished_attempt deliver(notification message, std::int64_t failures);
  bool record_attempt();

  alerts_parts& parts_;
  channel_line& line_;
  const channel& target_;
  const std::stop_token worker_stop_;
  const std::shared_ptr<progress> state_;
};

/// Sends a notification of the rule "test" at once, and returns why it was not accepted. Thread-safe.
[[nodiscard]] error send_test(alerts_parts& parts, const channel& target);

}  // namespace troupe::alerts
