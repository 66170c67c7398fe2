#pragma once

#include <troupe/rollout_options.hpp>

#include <array>

#include "actors/modules/rollouts/answer_tally.hpp"

// Compares the answers of a new version with those of the active one. Each comparison is of one kind: in what
// fraction of its answers does a statement about a field hold?

namespace troupe::rollouts {

struct answer_aspect {
  const char* name;
  std::optional<rollout_criterion> rollout_criteria::* criterion;
};

inline constexpr std::array answer_aspects{answer_aspect{"nulls", &rollout_criteria::nulls},
                                           answer_aspect{"shape", &rollout_criteria::shape},
                                           answer_aspect{"values", &rollout_criteria::values}};

struct answer_change {
  std::size_t aspect = 0;  // an index into `answer_aspects`
  std::string field = {};
  std::string statement = {};  // such as "score has a value below 0.5"
  double fraction = 0;
  double active_fraction = 0;
  double min_difference = -1;  // It is proven if this is above 0.

  /// "score is null or NaN in 100 % of the answers of 2.0, against 0 % of 1.0"
  [[nodiscard]] std::string sentence(const std::string& version, const std::string& primary) const;
};

struct aspect_bounds {
  answer_change clearest = {};
  double max_difference = 0;  // of all its statements
};

struct answer_comparison {
  std::string version = {};
  std::uint64_t answers = 0;
  std::uint64_t active_answers = 0;
  std::vector<answer_change> changes = {};  // proven; of each field that of the first aspect
  std::array<aspect_bounds, answer_aspects.size()> aspects = {};
  // It is null in 90 % of the answers, and the active version has it in half of its own. It need not be proven.
  std::optional<answer_change> lost_value = {};
  // Each field that the active version has in half of its answers is missing in 90 %. It need not be proven either.
  std::optional<answer_change> lost_fields = {};
};

[[nodiscard]] answer_comparison compare_answers(
    const answer_tally& tally, std::size_t arm,
    const std::vector<std::string>& ignored_fields = {});

[[nodiscard]] bool has_answer_criterion(const rollout_criteria& criteria);
/// Whether any option needs nodes that compare answers.
[[nodiscard]] bool has_answer_options(const rollout_options& options);

}  // namespace troupe::rollouts
