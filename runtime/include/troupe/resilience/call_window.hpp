#pragma once

#include <troupe/ids.hpp>

#include <chrono>
#include <cstdint>
#include <vector>

namespace troupe::resilience {

/// Counts the outcomes of recent calls: of the last `calls` ones, or of those within the last
/// `span` (the count-based and time-based sliding windows of Resilience4j). Pure. Its memory is
/// fixed, and a call costs O(1).
///
/// The time-based window is a ring of slices, so calls leave it with a precision of one slice. The
/// time must not go back.
class call_window {
 public:
  enum class kind : std::uint8_t { count, time };

  struct options {
    kind by = kind::count;
    std::uint32_t calls = 100;                 // for kind::count
    duration span = std::chrono::seconds(10);  // for kind::time
    std::uint32_t slices = 10;
  };

  struct tally {
    std::uint64_t calls = 0;
    std::uint64_t failed = 0;
    std::uint64_t slow = 0;

    [[nodiscard]] double failure_rate() const noexcept { return ratio(failed); }
    [[nodiscard]] double slow_rate() const noexcept { return ratio(slow); }
    friend bool operator==(const tally&, const tally&) = default;

   private:
    [[nodiscard]] double ratio(std::uint64_t part) const noexcept {
      return calls == 0 ? 0 : static_cast<double>(part) / static_cast<double>(calls);
    }
  };

  explicit call_window(options settings);

  void add(bool failed, bool slow, time_point now);
  [[nodiscard]] tally read(time_point now);
  void clear();

 private:
  void move_to(time_point now);
  void drop(std::size_t index);

  options settings_;
  std::vector<tally> ring_;  // kind::count: one call in each entry
  std::int64_t newest_ = 0;  // kind::time: number of the newest slice; kind::count: number of calls
  tally sum_;
};

}  // namespace troupe::resilience
