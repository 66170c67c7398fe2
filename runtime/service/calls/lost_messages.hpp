#pragma once

#include <array>
#include <atomic>

#include "runtime/service/service_host.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

[[nodiscard]] prometheus::Counter& lost_message_count(telemetry::metrics& metrics,
                                                      const std::string& receiver,
                                                      const std::string& reason);

/// Reports the messages of one receiver that have failed, and for which nobody waits. Thread-safe.
class lost_messages {
 public:
  lost_messages(std::shared_ptr<service_host> host, std::string receiver, logger log)
      : host_(std::move(host)), receiver_(std::move(receiver)), log_(std::move(log)) {}

  /// For each code, the log gets the first loss, and then a line whenever their number has doubled or a minute has passed.
  void count(const error& reason, std::uint64_t messages = 1);

 private:
  struct tally {
    std::atomic<std::uint64_t> total = 0;
    std::atomic<time_point> next_line = time_point{};
  };

  const std::shared_ptr<service_host> host_;
  const std::string receiver_;
  const logger log_;
  std::array<tally, static_cast<std::size_t>(errc::internal) + 1> by_code_;
};

}  // namespace troupe::detail
