#include <troupe/support/utc_time.hpp>

#include <troupe/support/text.hpp>

#include <algorithm>
#include <chrono>
#include <format>

namespace troupe {

// It is not inline, since each unit that formats a time takes seconds longer to compile.
std::string format_utc(std::int64_t seconds, std::string_view format) {
  constexpr std::int64_t year_0 = -62'167'219'200;
  constexpr std::int64_t year_10000 = 253'402'300'800;
  const std::chrono::sys_seconds time{
      std::chrono::seconds(std::clamp(seconds, year_0, year_10000 - 1))};
  return std::vformat(concat({"{:", format, "}"}), std::make_format_args(time));
}

}  // namespace troupe
