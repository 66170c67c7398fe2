#pragma once

#include <functional>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/work.hpp>
#include <troupe/result.hpp>

#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"
#include "actors/apps/explanation/decision.hpp"

namespace troupe::explanation {

/// Says whether work of this cost would end in time.
using time_check = std::function<bool(duration cost)>;

/// What networks of the grammar model were asked about one sequence.
struct network_question {
  /// A position whose answer became a part of the format.
  struct outcome {
    std::size_t position = 0;
    std::string subject;
  };

  bool is_about_keyword = false;               // or else about borders
  std::span<const grammar::network> networks;  // that answered
  std::vector<float> inputs = {};
  std::vector<float> probabilities = {};  // by position; a position that cannot be chosen has 0
  salient_message sample = {};            // It has no bytes if the positions are none.
  std::vector<outcome> outcomes = {};
};

/// Inference keeps nothing for explanations. It is a pure function, so this repeats it and records the
/// questions: first those for keywords, then the header, then the types by frequency. It is an error if the
/// time ends, or if another format comes out.
[[nodiscard]] result<std::vector<network_question>> repeat_inference(
    const traffic_group& group, const format& found, work_context work,
    const grammar::grammar_model& model, const time_check& has_time);

}  // namespace troupe::explanation
