#pragma once

#include <array>
#include <string_view>

#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

/// A kind of event at which a fault can strike, before the system has reacted to the event. Random times
/// hardly ever hit these moments, because they take no time.
struct moment {
  std::string_view name;
  std::string_view about;
  event_record::event_kind kind;
  std::string_view text = {};  // of the event; empty means any

  [[nodiscard]] bool matches(const event_record& event) const noexcept {
    return event.kind == kind && (text.empty() || event.text == text);
  }
};

inline constexpr std::array all_moments{
    moment{"start", "an actor has started, and has had no job yet",
           event_record::event_kind::started},
    moment{"end", "an actor has ended, and its supervisor has not decided yet",
           event_record::event_kind::ended},
    moment{"giving_up", "a supervisor gives up, and begins to stop its children",
           event_record::event_kind::gave_up},
    moment{"breaker_open", "a breaker has opened", event_record::event_kind::breaker, "open"},
    moment{"probe", "a breaker waits for its trial calls", event_record::event_kind::breaker,
           "half_open"},
    moment{"overload", "a node finds itself overloaded", event_record::event_kind::load,
           "overloaded"},
    moment{"invalidation", "an operator has invalidated a cache",
           event_record::event_kind::invalidated},
    moment{"stop", "a node begins to stop", event_record::event_kind::node_stopping},
};

/// Returns null if there is none of this name.
[[nodiscard]] inline const moment* find_moment(std::string_view name) noexcept {
  for (const auto& known : all_moments) {
    if (known.name == name) return &known;
  }
  return nullptr;
}

}  // namespace troupe::chaos
