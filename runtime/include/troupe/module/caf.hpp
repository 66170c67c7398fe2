#pragma once

// Defines the atoms, the error category and what actors may send, for CAF 0.17. Headers with actor
// handles include it; decision classes never do.

#include <troupe/error.hpp>

#include <caf/all.hpp>

#include <cstdint>
#include <string>
#include <utility>

namespace troupe {

using tick_atom = caf::atom_constant<caf::atom("tick")>;

inline constexpr caf::atom_value errc_category = caf::atom("troupe");

/// Converts an `errc` to an error that CAF can send. The first context value is the text for
/// people.
template <class... Context>
[[nodiscard]] caf::error make_error(errc code, Context&&... context) {
  return {static_cast<std::uint8_t>(code), errc_category,
          caf::make_message(std::forward<Context>(context)...)};
}

[[nodiscard]] inline caf::error make_error(const error& error) {
  if (error.retry_after == duration{0}) return make_error(error.code, error.text);
  return make_error(error.code, error.text, error.retry_after);
}

/// Returns the `errc` of an error, including CAF's own errors: a receiver that has ended is
/// `unavailable`, an exception without a handler is `crashed`, a timeout is `deadline_exceeded`,
/// and everything else that CAF reports is `internal`.
[[nodiscard]] errc code_of(const caf::error& error) noexcept;

/// Converts an error to a plain value, for callers that do not use CAF.
[[nodiscard]] error to_error(const caf::error& error);

/// Registers the error category. The configuration of every actor system in Troupe must be passed
/// to this function first.
void register_troupe(caf::actor_system_config& config);

}  // namespace troupe
