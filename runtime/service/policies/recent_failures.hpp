#pragma once

#include <troupe/error.hpp>
#include <troupe/ids.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

namespace troupe::detail {

/// Decides whether most of the recent calls of a service have failed: those from the first failure within `window`
/// on. It gets successes as a running total, so that these need no clock.
class recent_failures {
 public:
  static constexpr duration window = std::chrono::seconds(10);
  static constexpr std::uint64_t min_failures = 5;

  struct summary {
    std::uint64_t failures = 0;
    std::uint64_t calls = 0;
    errc last_code = errc::none;  // `none` if no failure had a code
  };

  void add(errc code, std::uint64_t total_successes, time_point now) {
    if (slices_.empty() || now - slices_.back().begin >= slice_time) {
      std::erase_if(slices_, [now](const slice& old) { return now - old.begin >= window; });
      slices_.push_back({.begin = now, .earlier_successes = total_successes});
    }
    ++slices_.back().failures;
    if (code != errc::none) slices_.back().last_code = code;
  }

  /// Adds a failure that the total has as a success.
  void add_refusal(errc code, std::uint64_t total_successes, time_point now) {
    add(code, total_successes, now);
    ++slices_.back().refusals;
  }

  /// Returns `nullopt` unless the failures are the majority.
  [[nodiscard]] std::optional<summary> majority(std::uint64_t total_successes,
                                                time_point now) const {
    summary out;
    std::uint64_t successes = 0;
    std::uint64_t refusals = 0;
    for (const slice& recent : slices_) {
      if (now - recent.begin >= window) continue;
      successes = std::max(successes, total_successes - recent.earlier_successes);
      out.failures += recent.failures;
      refusals += recent.refusals;
      if (recent.last_code != errc::none) out.last_code = recent.last_code;
    }
    successes -= std::min(successes, refusals);
    if (out.failures < min_failures || out.failures <= successes) return std::nullopt;
    out.calls = out.failures + successes;
    return out;
  }

 private:
  static constexpr duration slice_time = std::chrono::seconds(1);

  struct slice {
    time_point begin;
    std::uint64_t earlier_successes = 0;
    std::uint64_t failures = 0;
    std::uint64_t refusals = 0;  // among the failures
    errc last_code = errc::none;
  };

  std::vector<slice> slices_;
};

}  // namespace troupe::detail
