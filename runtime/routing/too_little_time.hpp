#pragma once

#include <troupe/error.hpp>

#include <string_view>

namespace troupe::routing {

inline constexpr std::string_view too_little_time =
    "no answer before the deadline, which left a worker too little time";

/// Whether a call has failed because of its caller or of overload, also in a service that it has called.
[[nodiscard]] inline bool had_too_little_time(const error& failure) {
  return failure.code == errc::deadline_exceeded && failure.text == too_little_time;
}

}  // namespace troupe::routing
