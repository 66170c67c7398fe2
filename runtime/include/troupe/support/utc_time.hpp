#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// Writes a Unix time in UTC, whatever the locale. `format` is one of `std::format` for times, and so begins with
/// "%". A time outside of the years 0 to 9999 is written as the nearest within them.
[[nodiscard]] std::string format_utc(std::int64_t seconds, std::string_view format);

}  // namespace troupe
