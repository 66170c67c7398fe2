#pragma once

#include <troupe/support/thread_stripe.hpp>

#include <array>
#include <atomic>
#include <cstdint>
#include <forward_list>
#include <mutex>

#include "messages/span.hpp"

namespace troupe::tracing {

/// Decides about a trace when it begins. `adaptive` shares its rate between the operations so that the rare
/// ones are all kept and the others get equal parts. `errors` does the same, and leaves the other traces to
/// the `tail_sampler`. Thread-safe: it locks only once in a second, and for the first trace of an operation.
class head_sampler {
 public:
  void configure(const sampling_rules& rules);

  /// The position of the result has no span.
  [[nodiscard]] trace_position decide(const trace_id& trace, const operation& root, time_point now);

 private:
  struct alignas(detail::cache_line_bytes) traffic {  // Operations share no cache line.
    const operation* root = nullptr;
    traffic* next = nullptr;              // in its bucket
    std::atomic<double> rate = 0;         // in a second
    std::atomic<std::int64_t> count = 0;  // in this window
  };

  [[nodiscard]] double adaptive_probability(const operation& root, time_point now);
  [[nodiscard]] traffic& traffic_of(const operation& root);
  void end_window(time_point now);

  std::atomic<sampler_kind> kind_ = sampler_kind::none;
  std::atomic<float> ratio_ = 1;
  std::atomic<bool> follows_parent_ = true;
  std::atomic<double> allowance_ = 0;  // the rate that each operation may have
  std::atomic<time_point> window_end_ = time_point::min();
  std::array<std::atomic<traffic*>, 256> buckets_ = {};  // a hash table that only grows
  std::mutex lock_;  // of all changes above, and of all that follows
  std::forward_list<traffic> traffic_;
  time_point window_start_;
  double rate_ = 0;
};

}  // namespace troupe::tracing
