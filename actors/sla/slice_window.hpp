#pragma once

#include <cstdint>
#include <limits>
#include <vector>

#include <troupe/ids.hpp>

namespace troupe::sla {

/// The number of events in one slice of time. If the slice is evaluated as a whole, it counts as
/// one event.
struct slice_counts {
  std::uint32_t good = 0;
  std::uint32_t bad = 0;

  [[nodiscard]] std::uint64_t all() const noexcept { return std::uint64_t{good} + bad; }
  friend bool operator==(const slice_counts&, const slice_counts&) = default;
};

struct window_counts {
  std::uint64_t good = 0;
  std::uint64_t bad = 0;

  [[nodiscard]] std::uint64_t all() const noexcept { return good + bad; }
  /// Returns the fraction of bad events, or 0 if there are no events.
  [[nodiscard]] double bad_ratio() const noexcept {
    return all() == 0 ? 0 : static_cast<double>(bad) / static_cast<double>(all());
  }
  friend bool operator==(const window_counts&, const window_counts&) = default;
};

/// The good and bad events of the last `window`, in slices of 10 s. A window of 24 h has 8 640
/// slices of 12 bytes, which are allocated once. Pure: the time is the number of a slice, which
/// only increases.
///
/// The window ends with the newest slice, and events leave it with a precision of one slice. A
/// slice can count up to 2^32 - 1 events of each kind.
class slice_window {
 public:
  static constexpr duration resolution = std::chrono::seconds(10);
  static constexpr duration max_window = std::chrono::hours(24);

  /// `window` is rounded up to whole slices. It has at least one slice and at most 24 h.
  explicit slice_window(duration window);

  /// Adds the slice number `slice` with its `counts` and the indicator's `value` (NaN
  /// means none). Skipped slices are empty. The number of the newest slice replaces that slice, and
  /// lower ones are ignored.
  void add(std::int64_t slice, slice_counts counts, float value = no_value);

  /// Returns the sum of the newest `slices` slices.
  [[nodiscard]] window_counts last(std::size_t slices) const noexcept;
  [[nodiscard]] const window_counts& total() const noexcept { return total_; }

  /// Returns the number of slices since the first one that was added, at most the length of the
  /// window.
  [[nodiscard]] std::size_t covered() const noexcept { return covered_; }
  [[nodiscard]] std::size_t slices() const noexcept { return ring_.size(); }

  /// Returns the slice that is `age` slices older than the newest one; age < covered().
  [[nodiscard]] slice_counts at(std::size_t age) const noexcept { return entry(age).counts; }
  [[nodiscard]] float value_at(std::size_t age) const noexcept { return entry(age).value; }

  static constexpr float no_value = std::numeric_limits<float>::quiet_NaN();

 private:
  struct slot {
    slice_counts counts;
    float value = no_value;
  };

  void push(slot added);
  [[nodiscard]] const slot& entry(std::size_t age) const noexcept {
    return ring_[(next_ + ring_.size() - 1 - age) % ring_.size()];
  }

  std::vector<slot> ring_;
  std::size_t next_ = 0;
  std::size_t covered_ = 0;
  std::int64_t newest_ = std::numeric_limits<std::int64_t>::min();
  window_counts total_;
};

}  // namespace troupe::sla
