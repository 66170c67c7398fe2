#pragma once

// What the answer of a channel means. docs/guides/alerts.md has the rules as a table.

#include <troupe/ids.hpp>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::alerts {

enum class channel_kind : std::uint8_t { alertmanager, pagerduty, slack, mail, webhook, log };
inline constexpr std::array all_channel_kinds{channel_kind::alertmanager, channel_kind::pagerduty,
                                              channel_kind::slack,        channel_kind::mail,
                                              channel_kind::webhook,      channel_kind::log};
[[nodiscard]] std::string_view to_string(channel_kind kind) noexcept;

/// The result of one attempt to send.
struct attempt {
  std::string problem = {};  // empty if the receiver has accepted it; contains no secret
  int status = 0;            // of HTTP or SMTP; 0 if there was none
  duration retry_after{0};
  bool is_about_content = false;  // The mail server has answered after it has read the mail.
  bool is_partial = false;        // Some recipients have the mail, and `problem` names the others.
};

enum class delivery_outcome : std::uint8_t { sent, failed, rejected };
[[nodiscard]] std::string_view to_string(delivery_outcome outcome) noexcept;

struct delivery_decision {
  delivery_outcome outcome = delivery_outcome::sent;  // Only what has `failed` is sent again.
  duration pause{0};                                  // before the channel is used again
};

/// `failures` counts the failed attempts in a row before this one. `jitter` is from 0 to 1.
[[nodiscard]] delivery_decision decide_delivery(channel_kind kind, const attempt& latest,
                                                std::int64_t failures, double jitter);

}  // namespace troupe::alerts
