#pragma once

#include <troupe/http.hpp>

#include "runtime/modules/alerts/channel.hpp"

namespace troupe::alerts {

/// What is sent for a notification.
struct payload {
  std::string body = {};     // of a mail, with its headers
  http_fields headers = {};  // of HTTP, beside the content type
};

/// `cluster` is the name of the sender, and `now` the time of this attempt.
[[nodiscard]] payload payload_of(const channel& target, const channel_access& access,
                                 const notification& message, const std::string& cluster,
                                 store_time now);

/// "[FIRING:2] critical: backlog (shop)", in 200 bytes at most.
[[nodiscard]] std::string title_of(const notification& message, const std::string& cluster);

}  // namespace troupe::alerts
