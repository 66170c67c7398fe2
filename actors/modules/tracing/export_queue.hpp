#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "messages/span.hpp"

namespace troupe::tracing {

/// What a collector has said to one batch.
struct export_response {
  int status = 0;  // 0: the connection failed, or no response came in time
  std::optional<duration> retry_after = {};
  std::uint64_t rejected_spans = 0;  // of a partial success
};

/// Cuts spans into batches, and decides when each is sent and sent again, as the specification of OTLP/HTTP
/// says. One batch is under way at a time.
class export_queue {
 public:
  struct rules {
    std::size_t max_batch = 512;
    duration delay = std::chrono::seconds(5);  // of a batch that is not full
    std::size_t max_bytes = 0;
  };
  struct counters {
    std::uint64_t sent = 0;
    std::uint64_t without_room = 0;
    std::uint64_t rejected = 0;
    std::uint64_t given_up = 0;
    std::uint64_t retries = 0;  // of batches
  };
  static constexpr duration max_retry_time = std::chrono::minutes(5);

  explicit export_queue(const rules& settings) : rules_(settings) {}

  void add(const span& kept, time_point now);
  /// Returns a copy of the batch that is due, which may be empty. With `is_last`, every span is due.
  [[nodiscard]] std::vector<span> next_batch(time_point now, bool is_last);
  /// To be called for each batch. `jitter` is a random number from 0 to 1.
  void handle(const export_response& response, time_point now, double jitter);
  /// Counts all that is left as given up.
  void abandon();
  /// Calls `change` with each span that waits.
  void rewrite(const auto& change) {
    for (span& each : spans_) {
      bytes_ -= each.bytes();
      change(each);
      bytes_ += each.bytes();
    }
  }

  [[nodiscard]] const counters& totals() const noexcept { return totals_; }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

 private:
  void end_batch();

  rules rules_;
  std::deque<span> spans_;  // The batch under way comes first.
  std::size_t bytes_ = 0;
  std::size_t batch_size_ = 0;
  time_point waiting_since_;
  time_point first_attempt_;
  time_point next_attempt_;
  std::uint32_t failures_ = 0;  // in a row
  counters totals_;
};

}  // namespace troupe::tracing
