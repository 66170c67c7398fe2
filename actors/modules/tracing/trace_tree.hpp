#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "messages/span.hpp"

namespace troupe::tracing {

/// The year 2116, so that no sum or difference of two times overflows.
inline constexpr duration max_span_time = duration::max() / 2;

struct tree_span {
  static constexpr std::size_t none = SIZE_MAX;

  span data;
  std::size_t parent = none;
  std::size_t size = 1;  // of its subtree, which follows it
  std::size_t depth = 0;
  // Where its time is spent. The last two may be empty.
  std::string_view service = {};
  std::string_view node = {};
  std::string_view version = {};
  duration own{0};         // that no child covers; it includes the time in a queue
  duration critical{0};    // the part of that on which the end of its root has waited
  bool is_orphan = false;  // Its parent is missing.
};

/// The spans of one trace. It refers to their operations.
struct trace_tree {
  // Parents come before their children, and the root first. Never empty.
  std::vector<tree_span> spans;
  double weight = 1;        // how many requests it stands for
  duration clock_shift{0};  // the largest by which the spans of another node were moved

  [[nodiscard]] const span& root() const { return spans.front().data; }
  [[nodiscard]] std::size_t orphans() const;

  template <class Visit>
  void for_children(std::size_t parent, const Visit& visit) const {
    const std::size_t end = parent + spans[parent].size;
    for (std::size_t child = parent + 1; child < end; child += spans[child].size) visit(child);
  }
};

[[nodiscard]] bool share_process(const span& a, const span& b);

/// Sorts spans into traces, in the order of their start. It takes any input: repeated spans count once, those
/// without their parent or in a circle become further roots, and spans of another process that cannot have
/// had their times are moved into their parent.
[[nodiscard]] std::vector<trace_tree> assemble(std::vector<span> spans);

/// Traces in the order of their start. The analysis walks through them more than once and keeps no tree, since trees
/// need twice the memory of their spans.
class trace_sequence {
 public:
  using visitor = std::function<void(const trace_tree&)>;

  /// No traces.
  trace_sequence() : walk_([](const visitor&) {}) {}
  explicit trace_sequence(std::function<void(const visitor&)> walk) : walk_(std::move(walk)) {}
  // NOLINTNEXTLINE(google-explicit-constructor): it is a view of them
  trace_sequence(const std::vector<trace_tree>& trees)
      : walk_([&trees](const visitor& visit) {
          for (const trace_tree& tree : trees) visit(tree);
        }) {}

  /// The tree is valid during the call. The texts of its operations outlast it.
  void for_each(const visitor& visit) const { walk_(visit); }

 private:
  std::function<void(const visitor&)> walk_;
};

/// Values with their weights.
using weighted_times = std::vector<std::pair<duration, double>>;
/// `sorted` must not be empty.
[[nodiscard]] duration quantile_of(const weighted_times& sorted, double rank);

}  // namespace troupe::tracing
