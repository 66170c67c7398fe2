#pragma once

#include <deque>
#include <map>
#include <set>
#include <tuple>
#include <vector>

#include "actors/tracing/trace_tree.hpp"

// Where the failures and delays of one trace begin.

namespace troupe::tracing {

enum class symptom : std::uint8_t {
  crash,
  error,
  timeout,   // It has used up the time of a call.
  no_reply,  // of another node
  slow,
  // These three may follow from a service that it calls.
  queue,
  rejection,
  open_breaker,
  unseen  // Another node has reported a failure, and its spans are missing.
};

enum class consequence : std::uint8_t { none, slow_request, failed_request };

struct origin {
  const trace_tree* trace = nullptr;
  std::size_t index = 0;  // of the span
  symptom kind = symptom::error;
  consequence effect = consequence::none;
  duration delay{0};  // 0 for a failure

  [[nodiscard]] const tree_span& where() const { return trace->spans[index]; }
};

/// What many origins have in common.
struct origin_place {
  std::string_view node;
  std::string_view version;
  std::string error;
  std::string root;                    // the name of the trace's root
  std::vector<std::string_view> path;  // the services from the origin up to that

  friend bool operator<(const origin_place& a, const origin_place& b) {
    return std::tie(a.node, a.version, a.error, a.root, a.path) <
           std::tie(b.node, b.version, b.error, b.root, b.path);
  }
};

/// What is left of an `origin` when its tree is gone.
struct noted_origin {
  const origin_place* place = nullptr;
  std::size_t trace = 0;  // its position among the traces
  double weight = 1;
  duration start{0};
  duration end{0};
  duration delay{0};
  symptom kind = symptom::error;
  consequence effect = consequence::none;
};

class origin_notes {
 public:
  /// The result is valid for as long as this object.
  [[nodiscard]] const noted_origin& add(const origin& found, std::size_t trace);

 private:
  std::set<origin_place> places_;
  std::deque<noted_origin> origins_;
};

/// The own time that each operation usually has. It is a low quantile, so that a fault may last for most of
/// the time that the traces cover.
class usual_times {
 public:
  explicit usual_times(const trace_sequence& traces);
  /// 0 for an operation that has never succeeded.
  [[nodiscard]] duration of(const tree_span& each) const;

 private:
  using key = std::tuple<std::string_view, std::string, span_role>;
  std::map<key, duration> times_;
};

/// Follows each failure down to the span that no failed child explains, also those that a retry has hidden. A
/// missed deadline belongs to the span that took most beyond its usual time, since the last one to be called
/// is rarely the slow one. Also finds spans that have delayed the request by a fifth or more.
[[nodiscard]] std::vector<origin> origins_of(const trace_tree& tree, const usual_times& usual);

}  // namespace troupe::tracing
