#pragma once

#include <troupe/error.hpp>

#include <cstdint>
#include <string_view>

namespace troupe {

/// What a JSON text from outside of the process may cost. A limit of its size is not enough: a parser
/// needs some 200 bytes for each open bracket, and that of Protobuf goes on after a wrong value and
/// writes the whole path to each of them.
struct json_limits {
  std::uint32_t max_depth = 200;  // Protobuf allows 100 objects in each other, each in an array.
  std::uint64_t max_values = 1U << 20U;  // the members of all objects and the items of all arrays
};

/// For the results and reports that Troupe writes to files, which grow with their input.
inline constexpr json_limits report_limits{.max_values = 1U << 24U};

/// Call this before any parser reads JSON that comes from a request, a file or another node. Returns
/// `errc::bad_input` for a text that is too deep, and `errc::too_large` for one with too many values.
/// It reads each byte once, allocates nothing, and leaves the syntax to the parser.
[[nodiscard]] error check_json_limits(std::string_view text, const json_limits& limits = {});

}  // namespace troupe
