#pragma once

#include <string>

#include <troupe/discovery/request.hpp>

namespace troupe::chaos {

/// What a client knows about an answer besides its content.
struct answer_circumstances {
  duration latency{0};          // from the request to the answer
  duration input_known_for{0};  // from the first request with this input to the answer
  duration max_added_age{0};    // what the warming of caches may have added to an age
  bool clocks_agree = true;     // no clock of a node runs fast, runs slow or jumps
};

/// Compares an answer with its request, with itself and with what the client knows. It follows the
/// public description of `discovery_result` only, and uses nothing of the system that it judges.
/// Returns what contradicts, or an empty text.
[[nodiscard]] std::string find_contradiction(const discovery_request& request,
                                             const discovery_result& answer,
                                             const answer_circumstances& known);

/// The part of an answer's time in which no stage worked for it.
[[nodiscard]] duration time_without_work(const discovery_result& answer);

}  // namespace troupe::chaos
