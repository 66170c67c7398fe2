#pragma once

#include <troupe/module/caf.hpp>

namespace troupe {

/// Like `make_error`, but `to_error` also restores the cause. Actors of programs expect the shorter form.
[[nodiscard]] inline caf::error error_with_cause(const error& failure) {
  return make_error(failure.code, failure.text, failure.retry_after,
                    static_cast<std::uint8_t>(failure.cause), failure.is_passed_on);
}

[[nodiscard]] inline bool has_cause(const caf::error& failure) {
  return failure && failure.context().match_elements<std::string, duration, std::uint8_t, bool>();
}

}  // namespace troupe
