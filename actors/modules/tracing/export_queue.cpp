#include "actors/modules/tracing/export_queue.hpp"

#include <algorithm>

namespace troupe::tracing {
namespace {

bool is_retryable(int status) {
  return status == 0 || status == 429 || status == 502 || status == 503 || status == 504;
}

}  // namespace

void export_queue::add(const span& kept, time_point now) {
  if (bytes_ + kept.bytes() > rules_.max_bytes) {
    ++totals_.without_room;
    return;
  }
  if (spans_.size() == batch_size_) waiting_since_ = now;
  bytes_ += kept.bytes();
  spans_.push_back(kept);
}

std::vector<span> export_queue::next_batch(time_point now, bool is_last) {
  if (spans_.empty() || (now < next_attempt_ && !is_last)) return {};
  if (batch_size_ == 0) {
    const bool is_full = spans_.size() >= rules_.max_batch || bytes_ > rules_.max_bytes / 2;
    if (!is_full && now - waiting_since_ < rules_.delay && !is_last) return {};
    batch_size_ = std::min(spans_.size(), rules_.max_batch);
    first_attempt_ = now;
  }
  return {spans_.begin(), spans_.begin() + static_cast<std::ptrdiff_t>(batch_size_)};
}

void export_queue::handle(const export_response& response, time_point now, double jitter) {
  if (!is_retryable(response.status)) {
    const bool is_accepted = response.status / 100 == 2;
    const std::uint64_t rejected =
        is_accepted ? std::min<std::uint64_t>(response.rejected_spans, batch_size_) : batch_size_;
    totals_.rejected += rejected;
    totals_.sent += batch_size_ - rejected;
    failures_ = 0;
    return end_batch();
  }
  // From 1 s to 32 s, of which the last half is drawn.
  const std::chrono::duration<double> backoff((1U << std::min(failures_++, 5U)) * (1 + jitter) / 2);
  next_attempt_ = now + std::max(std::chrono::duration_cast<duration>(backoff),
                                 std::min<duration>(response.retry_after.value_or(duration{0}),
                                                    std::chrono::hours(1)));
  if (next_attempt_ - first_attempt_ <= max_retry_time) {
    ++totals_.retries;
    return;
  }
  totals_.given_up += batch_size_;
  end_batch();
}

void export_queue::abandon() {
  batch_size_ = spans_.size();
  totals_.given_up += batch_size_;
  end_batch();
}

void export_queue::end_batch() {
  for (; batch_size_ > 0; --batch_size_) {
    bytes_ -= spans_.front().bytes();
    spans_.pop_front();
  }
}

}  // namespace troupe::tracing
