#pragma once

#include <troupe/log.hpp>

#include <stop_token>

#include "runtime/modules/alerts/channel.hpp"

namespace troupe::alerts {

struct send_context {
  std::string cluster = {};
  logger log = {};
  std::stop_token stop = {};  // ends an attempt within about a second
  store_time now{0};          // by the clock of this machine
  // A mail goes to nobody while its server says "later" (4xx) to one of the recipients.
  bool waits_for_deferred = false;
};

/// Makes one attempt, and blocks for about `target.timeout` at most. It follows no redirect, and verifies the
/// certificate of the receiver. Thread-safe.
[[nodiscard]] attempt send(const channel& target, const notification& message,
                           const send_context& context);

}  // namespace troupe::alerts
