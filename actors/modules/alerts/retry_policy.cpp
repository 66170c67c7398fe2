#include "actors/modules/alerts/retry_policy.hpp"

#include <algorithm>

namespace troupe::alerts {
namespace {

using namespace std::chrono_literals;

constexpr duration max_backoff = 5min;
constexpr duration max_retry_after = 1h;
constexpr duration slack_gap = 1s;             // Slack takes one message a second.
constexpr duration pagerduty_throttle = 2min;  // PagerDuty asks for minutes after a 429.
constexpr duration repair_time = 15min;        // for a person to correct an address or a secret

// This message will never be accepted, but the next one may be. The same codes of SMTP also
// reject a sender or a recipient, which a person can repair.
bool is_final(channel_kind kind, const attempt& latest) {
  const int status = latest.status;
  if (kind == channel_kind::mail) return status >= 500 && latest.is_about_content;
  return status == 400 || status == 413 || status == 422 ||
         (status == 410 && kind == channel_kind::webhook);
}

bool needs_repair(channel_kind kind, int status) {
  if (kind == channel_kind::mail) return status >= 500;
  // A receiver of our own that is being deployed answers with all kinds of statuses.
  const bool is_hosted = kind == channel_kind::slack || kind == channel_kind::pagerduty;
  return is_hosted && status >= 300 && status < 500 && status != 408 && status != 429;
}

}  // namespace

std::string_view to_string(channel_kind kind) noexcept {
  switch (kind) {
    case channel_kind::alertmanager: return "alertmanager";
    case channel_kind::pagerduty: return "pagerduty";
    case channel_kind::slack: return "slack";
    case channel_kind::mail: return "mail";
    case channel_kind::webhook: return "webhook";
    case channel_kind::log: return "log";
  }
  return "unknown";
}

std::string_view to_string(delivery_outcome outcome) noexcept {
  switch (outcome) {
    case delivery_outcome::sent: return "sent";
    case delivery_outcome::failed: return "failed";
    case delivery_outcome::rejected: return "rejected";
  }
  return "unknown";
}

delivery_decision decide_delivery(channel_kind kind, const attempt& latest, std::int64_t failures,
                                  double jitter) {
  const duration gap = kind == channel_kind::slack ? slack_gap : duration{0};
  if (latest.problem.empty()) return {delivery_outcome::sent, gap};
  if (latest.is_partial || is_final(kind, latest)) return {delivery_outcome::rejected, gap};
  const duration backoff =
      std::min<duration>(1s * (1LL << std::clamp<std::int64_t>(failures, 0, 10)), max_backoff);
  duration pause = std::chrono::duration_cast<duration>(backoff * (1 + jitter / 4));
  if (needs_repair(kind, latest.status)) pause = repair_time;
  if (kind == channel_kind::pagerduty && latest.status == 429)
    pause = std::max(pause, pagerduty_throttle);
  return {delivery_outcome::failed, std::max(pause, std::min(latest.retry_after, max_retry_after))};
}

}  // namespace troupe::alerts
