#pragma once

#include <troupe/support/mix.hpp>

#include <array>
#include <deque>
#include <unordered_map>
#include <vector>

#include "messages/span.hpp"

namespace troupe::tracing {

struct trace_hash {
  [[nodiscard]] std::size_t operator()(const trace_id& id) const noexcept {
    return mix_bits(id.high ^ mix_bits(id.low));
  }
};

/// The second half of the sampler "errors". Sampled spans pass at once. The others wait: they are kept if a span
/// of their trace fails or is slow, here or on another node, and dropped when it has ended well. Those of traces
/// that cross nodes or come from another system wait for as long as there is time and room.
class tail_sampler {
 public:
  struct rules {
    duration slow = std::chrono::seconds(1);  // An operation's own past may set a lower bar.
    // Failed traces in a second that are all kept, and as many slow ones. Above that they are sampled.
    double max_rate = 200;
    duration wait = std::chrono::minutes(1);
    std::size_t max_bytes = 0;
  };
  struct verdicts {
    std::vector<span> kept;
    std::vector<kept_trace> for_members;
  };
  struct counters {
    std::uint64_t traces_over_rate = 0;
    std::uint64_t spans_without_room = 0;  // that could not wait for long enough
  };

  void configure(const rules& settings) { rules_ = settings; }

  /// Takes the spans that have ended since the last call, and leaves `batch` empty. `now` is the time since 1970.
  [[nodiscard]] verdicts add(std::vector<span>& batch, const std::vector<kept_trace>& from_members,
                             duration now);
  /// Gives a span the probability that its trace has by now.
  void update_probability(span& kept) const;
  /// Calls `change` with each span that waits.
  void rewrite(const auto& change) {
    for (span& each : waiting_) {
      waiting_bytes_ -= each.bytes();
      change(each);
      waiting_bytes_ += each.bytes();
    }
  }

  /// Of the traces that have failed or were slow.
  [[nodiscard]] bool keeps(const trace_id& trace) const { return wanted_.contains(trace); }
  [[nodiscard]] bool keeps_any() const noexcept { return !wanted_.empty(); }
  [[nodiscard]] std::uint64_t verdicts_so_far() const noexcept { return verdicts_; }

  [[nodiscard]] const counters& dropped() const noexcept { return dropped_; }
  [[nodiscard]] std::size_t bytes() const noexcept;

 private:
  /// Slow is twice the 90th percentile of an operation's latest durations.
  struct duration_history {
    std::array<std::uint32_t, 128> counts = {};  // by thirds of powers of two
    std::uint32_t total = 0;
    duration slow = duration::max();

    void add(duration elapsed);
  };
  struct wish {
    float probability = 1;
    bool is_announced = false;
  };
  using recent_counts = std::deque<std::pair<duration, std::size_t>>;

  void find_interesting(const std::vector<span>& batch, duration now);
  void want_some(std::vector<trace_id> traces, recent_counts& recent, duration now);
  void want(const kept_trace& trace, bool is_announced, duration now);
  [[nodiscard]] bool keep(span& ended, verdicts& out);
  void expire(duration now);

  rules rules_;
  std::unordered_map<const operation*, duration_history> histories_;
  recent_counts failed_;
  recent_counts slow_;
  std::unordered_map<trace_id, wish, trace_hash> wanted_;
  std::deque<std::pair<duration, trace_id>> wanted_since_;
  std::deque<span> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::uint64_t verdicts_ = 0;
  counters dropped_;
};

}  // namespace troupe::tracing
