#pragma once

#include <deque>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "messages/span.hpp"

namespace troupe::tracing {

/// The spans of one trace as they were when a reader asked. Reading them copies nothing, and needs no lock.
struct shared_trace {
  std::shared_ptr<const std::vector<span>> spans;  // never empty
  float survival = 1;                              // the probability that the store still has it

  [[nodiscard]] const trace_id& id() const { return spans->front().trace; }
  /// With the probability that they have by now.
  void append_to(std::vector<span>& out) const;
};

[[nodiscard]] std::vector<span> spans_in(const std::vector<shared_trace>& traces);

/// The kept traces of one node. Half of its memory holds the latest ones. The other half holds a sample of the
/// older ones that thins out with their age, so a flood of failures does not push out how it began. That is
/// priority sampling with forward decay (Cormode and others, ICDE 2009); the probabilities stay true.
class trace_store {
 public:
  /// Beyond this, a trace takes only spans that have failed or entered the node, up to twice as many.
  static constexpr std::size_t max_spans_of_trace = 10'000;

  void configure(std::size_t max_bytes) { max_bytes_ = max_bytes; }
  /// Returns false if the trace is full.
  bool add(span kept);

  /// Those that began at `since` or later, the latest first.
  [[nodiscard]] std::vector<shared_trace> share_since(duration since);
  /// That one, or none.
  [[nodiscard]] std::vector<shared_trace> share(const trace_id& id);

  /// Calls `change` with each span. A trace keeps the size with which it was counted.
  void rewrite(const auto& change) {
    for (auto& [id, trace] : traces_) {
      for (span& each : trace.own_spans()) change(each);
    }
  }

  [[nodiscard]] std::size_t bytes() const noexcept { return latest_bytes_ + older_bytes_; }
  [[nodiscard]] std::size_t traces() const noexcept { return traces_.size(); }

 private:
  struct entry {
    /// For a change. Readers keep what they have got.
    [[nodiscard]] std::vector<span>& own_spans();

    std::shared_ptr<std::vector<span>> spans = std::make_shared<std::vector<span>>();
    duration time{0};  // the end of its first span
    std::size_t bytes = 0;
    bool is_older = false;
    bool is_shared = false;
  };

  void make_room();
  [[nodiscard]] shared_trace lend(entry& trace) const;

  std::size_t max_bytes_ = 0;
  std::map<trace_id, entry> traces_;
  std::deque<trace_id> latest_;
  std::set<std::pair<double, trace_id>> older_;  // by the logarithm of their priority
  std::size_t latest_bytes_ = 0;
  std::size_t older_bytes_ = 0;
  double cutoff_ = -std::numeric_limits<double>::infinity();  // the highest priority that had to go
};

}  // namespace troupe::tracing
