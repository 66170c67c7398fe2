#pragma once

#include <deque>
#include <string>
#include <utility>

namespace troupe::cluster {

/// Serialized events in their order, bounded by number and by size.
class topic_buffer {
 public:
  static constexpr std::size_t max_bytes = 16U << 20U;

  explicit topic_buffer(std::size_t max_events) : max_events_(max_events) {}

  /// Returns false if there is no room.
  [[nodiscard]] bool push(const std::string& event) {
    if (events_.size() == max_events_ || bytes_ + event.size() > max_bytes) return false;
    bytes_ += events_.emplace_back(event).size();
    return true;
  }
  [[nodiscard]] std::string pop() {
    std::string oldest = std::move(events_.front());
    events_.pop_front();
    bytes_ -= oldest.size();
    return oldest;
  }
  [[nodiscard]] std::size_t size() const noexcept { return events_.size(); }
  [[nodiscard]] bool empty() const noexcept { return events_.empty(); }

 private:
  std::size_t max_events_;
  std::size_t bytes_ = 0;
  std::deque<std::string> events_;
};

}  // namespace troupe::cluster
