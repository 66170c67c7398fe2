#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

/// Predicts the answers of a cluster that nothing disturbs and that can serve its load. Each answer is
/// whole and in time. It is cached exactly if the same node has computed the same before and still
/// keeps it. While it computes, a second request may get either.
class prediction {
 public:
  /// `kept_for`: how long a node keeps an answer at least; 0 if it keeps none.
  explicit prediction(duration kept_for) : kept_for_(kept_for) {}

  /// Takes all requests before any is compared, because one that crosses a link may be overtaken.
  void add(const request_record& request);
  /// Returns how the answer differs from the prediction, or an empty text.
  [[nodiscard]] std::string compare(const request_record& request);

 private:
  [[nodiscard]] std::string compare_origin(const request_record& request);

  const duration kept_for_;
  // The requests that were computed and not cached, by content and mode.
  std::map<std::pair<std::size_t, std::uint8_t>, std::vector<request_record>> computed_;
};

}  // namespace troupe::chaos
