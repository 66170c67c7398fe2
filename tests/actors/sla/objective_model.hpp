#pragma once

#include <troupe/objective.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace troupe::chaos {

inline constexpr duration slice_time = std::chrono::seconds(10);

/// The good and bad events of each slice that has ended, and what follows from them.
struct objective_model {
  struct counts {
    double good = 0;
    double bad = 0;
  };

  [[nodiscard]] counts last(duration time) const {
    counts out;
    const auto size = std::min(
        slices.size(), static_cast<std::size_t>((time + slice_time - duration(1)) / slice_time));
    for (const auto& slice : std::span(slices).last(size))
      out = {out.good + slice.good, out.bad + slice.bad};
    return out;
  }
  [[nodiscard]] double burn_rate(duration time) const {
    const auto [good, bad] = last(time);
    return bad == 0 ? 0 : bad / (good + bad) / (1 - definition.target);
  }

  [[nodiscard]] duration covered() const {
    return std::min<duration>(definition.window, slice_time * static_cast<int>(slices.size()));
  }
  [[nodiscard]] double budget_spent() const {
    const auto [good, bad] = last(definition.window);
    const auto scale = definition.window / std::chrono::duration<double>(covered());
    return bad == 0 ? 0 : bad / ((1 - definition.target) * (good + bad) * scale);
  }
  /// Called at the end of each slice.
  void finish_slice() {
    values.push_back(slices.back().good + slices.back().bad > 0 ? std::optional(value)
                                                                : std::nullopt);
    const bool was_violated = std::exchange(is_violated, budget_spent() > 1 + 1e-9);
    if (is_violated && !was_violated) ++violations;
  }

  objective definition;
  std::vector<counts> slices = {};
  double value = 0;                                // of the indicator in the last slice
  std::vector<std::optional<double>> values = {};  // of each slice
  bool is_violated = false;
  double violations = 0;
  std::optional<int> last_risky_slice = {};
};

}  // namespace troupe::chaos
