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

channel_sender::channel_sender(alerts_parts& parts, channel_line& line, worker_context& context)
    : parts_(parts),
      line_(line),
      target_(line.target),
      worker_stop_(context.stop),
      state_(context.heir.get<progress>()) {
  using enum delivery_outcome;
  for (const auto outcome : {sent, failed, rejected})
    attempts_of(*parts.node.parts.node_metrics, target_, outcome);
}

void channel_sender::tick() {
  while (!parts_.is_stopping && !worker_stop_.stop_requested() &&
         (send_unstored() || send_stored())) {
  }
}

bool channel_sender::send_unstored() {
  const auto waiting = line_.unstored.get();
  if (waiting->empty() || parts_.node.now() < state_->unstored_due) return false;
  const delivery_decision decision = deliver(waiting->front(), state_->unstored_failures).decision;
  const bool has_failed = decision.outcome == delivery_outcome::failed;
  state_->unstored_failures = has_failed ? state_->unstored_failures + 1 : 0;
  state_->unstored_due = parts_.node.now() + decision.pause;
  if (!has_failed) line_.unstored.update([](auto& messages) { messages.pop_front(); });
  return true;
}

// If the store fails, the `ledger_keeper` reports that, and wakes this sender when it works again.
bool channel_sender::send_stored() {
  if (parts_.node.now() < state_->stored_due) return false;
  state_->stored_due = time_point::max();
  if (!record_attempt()) return false;
  const std::string holder = hex_number(parts_.random(), 16);
  claim found;
  const error problem = parts_.store.transaction([&](sql_connection& connection) {
    found = claim_notification(connection, target_.name(), holder,
                               std::chrono::ceil<store_time>(target_.timeout + claim_margin));
  });
  if (found.wait) state_->stored_due = parts_.node.now() + *found.wait;
  if (problem || !found.message) return false;
  state_->unrecorded = deliver(*std::move(found.message), found.failures);
  state_->unrecorded->holder = holder;
  if (record_attempt()) state_->stored_due = time_point::min();
  return true;
}

bool channel_sender::record_attempt() {
  if (!state_->unrecorded) return true;
  const finished_attempt& last = *state_->unrecorded;
  const error problem = parts_.store.transaction([&](sql_connection& connection) {
    finish_claim(connection, target_.route, last.holder, last.message, last.decision, last.problem);
  });
  if (!problem) state_->unrecorded.reset();
  return !problem;
}

channel_sender::finished_attempt channel_sender::deliver(notification message,
                                                         std::int64_t failures) {
  send_context context = parts_.sending();
  context.waits_for_deferred = failures < max_deferrals;
  const attempt latest = send(target_, message, context);
  const double jitter = static_cast<double>(parts_.random() % 1000) / 1000;
  const delivery_decision decision = decide_delivery(target_.kind, latest, failures, jitter);
  attempts_of(*parts_.node.parts.node_metrics, target_, decision.outcome).Increment();
  if (decision.outcome != delivery_outcome::sent) {
    const bool is_lost = decision.outcome == delivery_outcome::rejected;
    const std::array<log_field, 3> fields{
        {{"channel", target_.name()}, {"notification", message.id}, {"reason", latest.problem}}};
    context.log.write(is_lost ? log_level::error : log_level::warn,
                      is_lost ? "notification_rejected" : "notification_failed", fields, {});
  }
  return {
      .holder = {}, .message = std::move(message), .decision = decision, .problem = latest.problem};
}

// An incident in PagerDuty stays until it is resolved. Alertmanager ends the alert by itself.
error send_test(alerts_parts& parts, const channel& target) {
  const std::string incident = concat({"test-", hex_number(parts.random(), 16)});
  const alert subject{.rule = "test",
                      .severity = target.route.severities.front(),
                      .group = "test",
                      .summary = "This is a test",
                      .detail = concat({"the channel ", target.name(), " works"}),
                      .is_firing = true,
                      .nodes = {parts.node_name},
                      .since = parts.calendar_time()};
  notification message{.id = concat({incident, "-1"}),
                       .incident = incident,
                       .group = subject.group,
                       .time = subject.since,
                       .alerts = {subject}};
  attempt latest = send(target, message, parts.sending());
  if (latest.problem.empty() && target.kind == channel_kind::pagerduty) {
    message.alerts.front().ended = parts.calendar_time();
    latest = send(target, message, parts.sending());
  }
  if (latest.problem.empty()) return {};
  return {errc::unavailable, concat({"channel ", target.name(), ": ", latest.problem})};
}

}  // namespace troupe::alerts
