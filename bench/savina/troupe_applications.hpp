#pragma once

#include <string_view>

#include "bench/savina/troupe_arena.hpp"

namespace troupe::bench::savina::applications {

/// A program of the second group. README.md describes them.
struct application {
  std::string_view name;
  void (*start)(keys::arena& host, number size);  // `host.wait()` then gives the result.
  number (*expected_result)(number size);
};

/// Returns null if no application has this name.
[[nodiscard]] const application* find_application(std::string_view name);

}  // namespace troupe::bench::savina::applications
