#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "actors/modules/tracing/tail_sampler.hpp"
#include "messages/span.hpp"

namespace troupe::tracing {

/// Brief calls that wait for the verdict of a `tail_sampler`. They are looked at only while that keeps a trace.
class waiting_brief_calls {
 public:
  /// Adds the calls, and removes those of all traces that the sampler keeps by now.
  [[nodiscard]] std::vector<brief_call> add(std::vector<brief_call> added,
                                            const tail_sampler& tail) {
    std::vector<brief_call> kept;
    const auto take_kept = [&](std::vector<brief_call>& calls) {
      std::erase_if(calls, [&](const brief_call& call) {
        return tail.keeps(call.trace) && (kept.push_back(call), true);
      });
    };
    if (std::exchange(seen_verdicts_, tail.verdicts_so_far()) != tail.verdicts_so_far()) {
      for (std::vector<brief_call>& calls : batches_) take_kept(calls);
    }
    if (tail.keeps_any()) take_kept(added);
    if (added.empty()) return kept;
    bytes_ += bytes_of(added);
    batches_.push_back(std::move(added));
    return kept;
  }

  /// Drops the oldest: those from before `oldest_time`, and those beyond `max_bytes`.
  void expire(duration oldest_time, std::size_t max_bytes) {
    while (!batches_.empty()) {
      const std::vector<brief_call>& first = batches_.front();
      const bool is_over = first.empty() || first.back().time < oldest_time;
      if (!is_over && bytes_ <= max_bytes) return;
      if (!is_over) spans_without_room_ += 2 * first.size();
      bytes_ -= bytes_of(first);
      batches_.pop_front();
    }
  }

  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
  [[nodiscard]] std::uint64_t spans_without_room() const noexcept { return spans_without_room_; }

 private:
  [[nodiscard]] static std::size_t bytes_of(const std::vector<brief_call>& calls) noexcept {
    return calls.capacity() * sizeof(brief_call);
  }

  std::deque<std::vector<brief_call>> batches_;
  std::size_t bytes_ = 0;
  std::uint64_t seen_verdicts_ = 0;
  std::uint64_t spans_without_room_ = 0;
};

}  // namespace troupe::tracing
