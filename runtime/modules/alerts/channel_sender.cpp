#include "runtime/modules/alerts/channel_sender.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <prometheus/counter.h>

namespace troupe::alerts {
namespace {

// Beyond the timeout of the channel, for writing the outcome to the store.
constexpr duration claim_margin = std::chrono::seconds(3);
// Their pauses add up to 31 s. A full mailbox is deferred for days, and the others cannot wait for that.
constexpr std::int64_t max_deferrals = 5;

prometheus::Counter& attempts_of(metric_registry& metrics, const channel& target,
                                 delivery_outcome outcome) {
  return metrics.counter(
      "troupe_alert_notifications_total", "Attempts of this node to send a notification",
      {{"channel", target.name()}, {"outcome", std::string(to_string(outcome))}});
}

}  // namespace

channel_sender::channel_sender(channel target, dependencies deps)
    : target_(std::move(target)), deps_(std::move(deps)) {
  using enum delivery_outcome;
  for (const auto outcome : {sent, failed, rejected}) attempts_of(*deps_.metrics, target_, outcome);
}

void channel_sender::add_unstored(notification message) {
  const std::lock_guard hold(unstored_lock_);
  unstored_.push_back(std::move(message));
}

std::size_t channel_sender::unstored() const {
  const std::lock_guard hold(unstored_lock_);
  return unstored_.size();
}

void channel_sender::tick() {
  while (!deps_.context.stop.stop_requested() && (send_unstored() || send_stored())) {
  }
}

bool channel_sender::send_unstored() {
  std::unique_lock hold(unstored_lock_);
  if (unstored_.empty() || deps_.now() < unstored_due_) return false;
  notification message = unstored_.front();
  hold.unlock();
  const delivery_decision decision = deliver(std::move(message), unstored_failures_).decision;
  const bool has_failed = decision.outcome == delivery_outcome::failed;
  unstored_failures_ = has_failed ? unstored_failures_ + 1 : 0;
  unstored_due_ = deps_.now() + decision.pause;
  hold.lock();
  if (!has_failed) unstored_.pop_front();
  return true;
}

// If the store fails, the module reports that, and wakes this sender when it works again.
bool channel_sender::send_stored() {
  if (deps_.now() < stored_due_.load()) return false;
  stored_due_ = time_point::max();
  if (!record_attempt()) return false;
  const std::string holder = hex_number(deps_.random(), 16);
  claim found;
  const error problem = deps_.store.transaction([&](sql_connection& connection) {
    found = claim_notification(connection, target_.name(), holder,
                               std::chrono::ceil<store_time>(target_.timeout + claim_margin));
  });
  if (found.wait) stored_due_ = deps_.now() + *found.wait;
  if (problem || !found.message) return false;
  unrecorded_ = deliver(*std::move(found.message), found.failures);
  unrecorded_->holder = holder;
  if (record_attempt()) wake();
  return true;
}

bool channel_sender::record_attempt() {
  if (!unrecorded_) return true;
  const finished_attempt& last = *unrecorded_;
  const error problem = deps_.store.transaction([&](sql_connection& connection) {
    finish_claim(connection, target_.route, last.holder, last.message, last.decision, last.problem);
  });
  if (!problem) unrecorded_.reset();
  return !problem;
}

channel_sender::finished_attempt channel_sender::deliver(notification message,
                                                         std::int64_t failures) {
  send_context context = deps_.context;
  context.waits_for_deferred = failures < max_deferrals;
  const attempt latest = send(target_, message, context);
  const double jitter = static_cast<double>(deps_.random() % 1000) / 1000;
  const delivery_decision decision = decide_delivery(target_.kind, latest, failures, jitter);
  attempts_of(*deps_.metrics, target_, decision.outcome).Increment();
  if (decision.outcome != delivery_outcome::sent) {
    const bool is_lost = decision.outcome == delivery_outcome::rejected;
    const std::array<log_field, 3> fields{
        {{"channel", target_.name()}, {"notification", message.id}, {"reason", latest.problem}}};
    deps_.context.log.write(is_lost ? log_level::error : log_level::warn,
                            is_lost ? "notification_rejected" : "notification_failed", fields, {});
  }
  return {
      .holder = {}, .message = std::move(message), .decision = decision, .problem = latest.problem};
}

// An incident in PagerDuty stays until it is resolved. Alertmanager ends the alert by itself.
error channel_sender::test(const std::string& node) {
  const std::string incident = concat({"test-", hex_number(deps_.random(), 16)});
  const alert subject{.rule = "test",
                      .severity = target_.route.severities.front(),
                      .group = "test",
                      .summary = "This is a test",
                      .detail = concat({"the channel ", target_.name(), " works"}),
                      .is_firing = true,
                      .nodes = {node},
                      .since = wall_time()};
  notification message{.id = concat({incident, "-1"}),
                       .incident = incident,
                       .group = subject.group,
                       .time = subject.since,
                       .alerts = {subject}};
  attempt latest = send(target_, message, deps_.context);
  if (latest.problem.empty() && target_.kind == channel_kind::pagerduty) {
    message.alerts.front().ended = wall_time();
    latest = send(target_, message, deps_.context);
  }
  if (latest.problem.empty()) return {};
  return {errc::unavailable, concat({"channel ", target_.name(), ": ", latest.problem})};
}

}  // namespace troupe::alerts
