#pragma once

#include <troupe/ids.hpp>
#include <troupe/resilience/monotonic_time.hpp>
#include <troupe/resilience/slot_table.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace troupe::resilience {

/// Limits the number of calls to one dependency, both those that run and those that wait, so that a
/// slow dependency cannot block more of its callers (Nygard, "Release It!", Bulkheads). Pure: the
/// caller passes the time, which may jump.
///
///   enter --> inside --> leave     first come, first served
///     |         ^
///     +--> waiting --> rejected at its deadline, or leave
///
/// A call that never leaves, for example because its caller died unnoticed, gives up its slot
/// `lost_after` its deadline.
class bulkhead {
  struct call_record {
    time_point deadline;
    bool inside = false;
  };

 public:
  using permit = slot_table<call_record>::key;

  struct options {
    std::uint32_t concurrent = 16;
    std::uint32_t waiting = 64;
    duration lost_after = std::chrono::seconds(10);
  };

  enum class verdict : std::uint8_t { inside, waiting, full, expired };

  struct decision {
    verdict outcome = verdict::full;
    permit granted;  // none if rejected
  };

  /// What happens to waiting calls, in order.
  struct orders {
    std::vector<permit> enter;
    std::vector<permit> reject;  // their deadline has passed; they hold no slot any more

    friend bool operator==(const orders&, const orders&) = default;
  };

  explicit bulkhead(options limits);

  [[nodiscard]] decision enter(time_point deadline, time_point now);
  /// Reports that a call has ended, or that a waiting one was withdrawn. Unknown permits have no
  /// effect.
  [[nodiscard]] orders leave(permit granted, time_point now);
  /// Applies changes that only depend on time.
  [[nodiscard]] orders tick(time_point now);

  [[nodiscard]] std::uint32_t inside() const noexcept { return inside_; }
  [[nodiscard]] std::size_t waiting() const noexcept { return queue_.size(); }

 private:
  [[nodiscard]] time_point end_of(const call_record& call) const noexcept;
  [[nodiscard]] orders let_in(time_point now, orders out);

  options limits_;
  monotonic_time time_;
  slot_table<call_record> calls_;
  std::deque<permit> queue_;
  std::uint32_t inside_ = 0;
};

}  // namespace troupe::resilience
