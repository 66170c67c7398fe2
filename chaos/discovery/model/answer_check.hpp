#pragma once

#include <troupe/discovery/request.hpp>

#include <optional>
#include <string>
#include <vector>

#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

/// Finds answers that do not belong to their request or contradict themselves.
class answer_check {
 public:
  struct conditions {
    // Whether answers are compared with all that `answer_model` knows. Live nodes in other processes
    // do not report everything, and some faults falsify messages.
    bool complete = true;
    bool clocks_agree = true;
  };

  /// `contents` are the inputs of the requests.
  answer_check(const std::vector<traffic_group_ptr>& contents, conditions run);

  /// Records that a request was sent. Before its answer is checked.
  void note_sent(const request_record& record, time_point now);
  /// Describes what in `result` does not belong to the request. Empty if everything does.
  /// `max_added_age` is what the warming of caches may have added to an age.
  [[nodiscard]] std::string find_mismatch(const request_record& record,
                                          const discovery_request& request,
                                          const discovery_result& result, duration max_added_age);

 private:
  struct known_content {
    traffic_group_ptr input;
    content_hash hash;
    std::optional<time_point> first_sent;
    // The last statistics that added up. Cached answers share them, so that they need not be summed
    // again.
    decltype(findings::stats) checked_stats;
  };

  conditions run_;
  std::vector<known_content> contents_;
};

}  // namespace troupe::chaos
