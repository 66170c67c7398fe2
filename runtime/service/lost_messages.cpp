#include "runtime/service/lost_messages.hpp"

#include <bit>

namespace troupe::detail {

prometheus::Counter& lost_message_count(telemetry::metrics& metrics, const std::string& receiver,
                                        const std::string& reason) {
  return metrics.counter("troupe_lost_messages_total",
                         "Messages without a response that were rejected or have failed",
                         {{"receiver", receiver}, {"reason", reason}});
}

void lost_messages::count(const error& reason, std::uint64_t messages) {
  if (messages == 0) return;
  const std::string code(to_string(reason.code));
  if (const auto permit = host_->enter_nested()) {  // Otherwise nobody can read the metrics.
    lost_message_count(*host_->parts().readable_metrics, receiver_, code)
        .Increment(static_cast<double>(messages));
  }
  tally& counted = by_code_[static_cast<std::size_t>(std::min(reason.code, errc::internal))];
  const std::uint64_t before = counted.total.fetch_add(messages);
  const time_point now = host_->now();
  if (std::bit_width(before) == std::bit_width(before + messages) && now < counted.next_line.load())
    return;
  counted.next_line = now + std::chrono::minutes(1);
  log_.warn("message_lost", {{"receiver", receiver_},
                             {"code", code},
                             {"reason", reason.text},
                             {"total", std::to_string(before + messages)}});
}

}  // namespace troupe::detail
