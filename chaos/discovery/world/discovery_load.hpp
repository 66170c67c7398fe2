#pragma once

#include <troupe/discovery/work.hpp>

#include <cstddef>
#include <vector>

#include "chaos/engine/scenario/scenario.hpp"

namespace troupe::chaos {

/// The fields of `load` that scenarios of discovery have.
struct discovery_load {
  [[nodiscard]] static std::vector<parameter> parameters() {
    using enum parameter_unit;
    return {{"contents", number, 20, 1, 100'000, "different inputs; with few, most are cached"},
            {"fresh", fraction, 0.2, 0, 1, "of requests that accept no cached answer"},
            {"mode", word, 0, 0, 0, "of the requests", {"balanced", "fast", "accurate"}},
            {"other_modes", fraction, 0, 0, 1, "of requests in a random mode"},
            {"strict", fraction, 0, 0, 1, "of requests that accept no fallback"},
            {"varied", fraction, 0, 0, 1, "of requests with other stages, levels or fallbacks"},
            {"visitors", number, 0, 0, 10'000, "HTTP clients a second; only in a simulation"}};
  }

  explicit discovery_load(const load_plan& load)
      : contents(static_cast<std::size_t>(load.settings.number("contents"))),
        fresh(load.settings.number("fresh")),
        other_modes(load.settings.number("other_modes")),
        strict(load.settings.number("strict")),
        varied(load.settings.number("varied")),
        visitors(load.settings.number("visitors")) {
    for (const auto named : {quality_mode::fast, quality_mode::accurate}) {
      if (to_string(named) == load.settings.word("mode")) mode = named;
    }
  }

  std::size_t contents;
  double fresh;
  quality_mode mode = quality_mode::balanced;
  double other_modes;
  double strict;
  double varied;
  double visitors;
};

}  // namespace troupe::chaos
