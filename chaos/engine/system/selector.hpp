#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "chaos/engine/system/fault_target.hpp"

namespace troupe::chaos {

/// Selects the actors or links that a fault may affect.
struct selector {
  // Pattern for fault_target::text(): `*` matches any text and `?` one character.
  std::string path = "*";
  std::optional<actor_kind> kind = {};  // `nullopt` means any kind
  double fraction = 1;                  // of the matching targets, chosen by the seed
};

/// Whether the selector of the fault with this name selects this target. The answer depends only on
/// the arguments, so a fault always affects the same targets of a run.
[[nodiscard]] bool selects(const selector& selector, const fault_target& target, std::uint64_t seed,
                           std::string_view fault_name);

}  // namespace troupe::chaos
