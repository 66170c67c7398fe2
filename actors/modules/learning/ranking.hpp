#pragma once

#include <span>

#include "actors/modules/learning/thresholds.hpp"

namespace troupe::learning {

inline constexpr std::size_t first_page_size = 20;

/// The parts of a ranking, from its top.
enum class standing : std::uint8_t { critical, ordinary, held_back, dismissed };
[[nodiscard]] std::string_view to_string(standing value) noexcept;

struct ranked_finding {
  std::size_t index = 0;  // among the candidates
  double score = 0;       // 0 to 100; it never rises along the ranking
  double confidence = 0;  // calibrated
  standing part = standing::ordinary;
  bool is_uncertain = false;  // It was moved up because more feedback is needed.
  bool is_new = false;
  int group_ahead = 0;  // near repeats that stand before it
  int rule_ahead = 0;   // other groups of its rule that stand before it
};

/// Returns all candidates, the most important first. Their order in the argument does not matter.
[[nodiscard]] std::vector<ranked_finding> rank(std::span<const candidate> candidates,
                                               const knowledge& learned,
                                               const threshold_table& thresholds, unix_seconds now);

/// Says in a line why the finding stands where it does.
[[nodiscard]] std::string reason_for(const ranked_finding& entry, const candidate& item,
                                     const knowledge& learned, bool uses_feedback = true);

}  // namespace troupe::learning
