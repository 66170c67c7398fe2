#include "runtime/service/calls/lost_messages.hpp"

#include <bit>

#include "messages/failure_rules.hpp"
#include "runtime/service/policies/metrics_owner.hpp"

namespace troupe::detail {
namespace {

// Most messages are lost when the node stops, and gives no more permits.
std::shared_ptr<telemetry::metrics> metrics_of(const service_host& host) {
  if (const auto* const owner = dynamic_cast<const metrics_owner*>(&host))
    return owner->readable_metrics();
  const auto permit = host.enter_nested();
  return permit ? host.parts().readable_metrics : nullptr;
}

// The sender has named no deadline, so the log says where it comes from.
std::string explanation_of(const error& reason) {
  if (reason.code != errc::deadline_exceeded) return reason.text;
  return reason.text + "; a send has the deadline of its service, and at least a minute";
}

}  // namespace

prometheus::Counter& lost_message_count(telemetry::metrics& metrics, const std::string& receiver,
                                        const std::string& reason) {
  return metrics.counter("troupe_lost_messages_total",
                         "Messages without a response that were rejected or have failed",
                         {{"receiver", receiver}, {"reason", reason}});
}

void lost_messages::count(const error& reason, std::uint64_t messages) {
  if (messages == 0 || is_unwanted_notice(reason)) return;
  const std::string code(to_string(reason.code));
  if (const std::shared_ptr<telemetry::metrics> metrics = metrics_of(*host_))
    lost_message_count(*metrics, receiver_, code).Increment(static_cast<double>(messages));
  tally& counted = by_code_[static_cast<std::size_t>(std::min(reason.code, errc::internal))];
  const std::uint64_t before = counted.total.fetch_add(messages);
  const time_point now = host_->now();
  if (std::bit_width(before) == std::bit_width(before + messages) && now < counted.next_line.load())
    return;
  counted.next_line = now + std::chrono::minutes(1);
  log_.warn("message_lost", {{"receiver", receiver_},
                             {"code", code},
                             {"reason", explanation_of(reason)},
                             {"total", std::to_string(before + messages)}});
}

}  // namespace troupe::detail
