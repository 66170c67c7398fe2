#pragma once

#include <troupe/module/caf.hpp>
#include <troupe/module/child_spec.hpp>

#include <string>

namespace troupe::supervision {

/// Classifies the reason in an actor's down message.
[[nodiscard]] exit_kind exit_kind_of(const caf::error& exit_reason);

/// Converts the reason in an actor's down message to a plain value. Returns no error for a normal
/// end.
[[nodiscard]] error reason_of(const caf::error& exit_reason);

/// The exit reason of an actor that gives up in an orderly way. `reason_of` returns its text.
[[nodiscard]] caf::error shutdown_reason(std::string text);

}  // namespace troupe::supervision
