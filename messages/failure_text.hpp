#pragma once

#include "messages/span.hpp"

// What the exception or the error of a failed span says. It may hold personal data, so it stands in an event of its own,
// which is removed from all that viewers, collectors and the feeds of programs get.

namespace troupe::tracing {

inline constexpr std::string_view failure_event = "troupe.failure";
inline constexpr std::size_t max_failure_bytes = 2048;  // before control characters are escaped

/// Its text is valid UTF-8 without control characters but line ends. A long one loses its middle, since a traceback has
/// its exception at the end.
[[nodiscard]] span_event make_failure_event(std::string_view marked);

void add_event(span& target, span_event event);

/// Empty if the span has none.
[[nodiscard]] std::string_view failure_text_of(const span& source);

void remove_failure_text(span& target);

}  // namespace troupe::tracing
