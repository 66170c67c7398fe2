#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

namespace troupe::cluster {

/// Counts things that any thread may end.
class shared_count : public std::enable_shared_from_this<shared_count> {
 public:
  /// One thing counts for as long as the result exists. It is null beyond the limit.
  [[nodiscard]] std::shared_ptr<void> add(std::size_t limit = SIZE_MAX) {
    if (value_ >= limit) return nullptr;
    ++value_;
    return {this, [self = shared_from_this()](void* /*own*/) { --self->value_; }};
  }
  [[nodiscard]] std::size_t value() const noexcept { return value_; }

 private:
  std::atomic<std::size_t> value_ = 0;
};

}  // namespace troupe::cluster
