#pragma once

#include <deque>
#include <set>
#include <tuple>
#include <vector>

#include "actors/modules/tracing/usual_calls.hpp"

// Where the failures and delays of one trace begin.

namespace troupe::tracing {

enum class symptom : std::uint8_t {
  crash,
  error,
  timeout,   // It has used up the time of a call.
  no_reply,  // Its caller has no response, and it has left no span.
  slow,
  // These three may follow from a service that it calls.
  queue,
  rejection,
  open_breaker,
  unseen  // Another node has reported a failure, and its spans are missing.
};

enum class consequence : std::uint8_t { none, slow_request, failed_request };

struct origin {
  std::size_t index = 0;  // of the span
  symptom kind = symptom::error;
  consequence effect = consequence::none;
  duration delay{0};  // 0 for a failure
};

/// What many origins have in common.
struct origin_place {
  site where;
  std::string error;
  std::string root;                    // the name of the trace's root
  std::vector<std::string_view> path;  // the services from the origin up to that

  friend bool operator<(const origin_place& a, const origin_place& b) {
    return std::tie(a.where, a.error, a.root, a.path) < std::tie(b.where, b.error, b.root, b.path);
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
using origin_list = std::vector<const noted_origin*>;
using expectations = std::vector<usual_calls::expectation>;

class origin_notes {
 public:
  /// The result is valid for as long as this object.
  [[nodiscard]] const noted_origin& add(const trace_tree& tree, std::size_t trace,
                                        const origin& found, const site& where);

 private:
  std::set<origin_place> places_;
  std::deque<noted_origin> origins_;
};

/// Follows each failure down to the span that no failed child explains, also those that a retry has hidden. A
/// missed deadline belongs to the span that took most beyond its usual time, since the last one to be called
/// is rarely the slow one.
[[nodiscard]] std::vector<origin> failures_of(const trace_tree& tree, const expectations& expected);

/// The spans that have taken five times as long as usual, and have delayed the request by a fifth or more.
[[nodiscard]] std::vector<origin> delays_of(const trace_tree& tree, const expectations& expected);

/// A delay of this part of a request's time makes it a slow request.
inline constexpr double slow_request_ratio = 0.2;

}  // namespace troupe::tracing
