#pragma once

#include <troupe/node.hpp>

namespace troupe::test {

/// Options of a node without log.
inline options quiet() {
  options settings;
  settings.log.level = "off";
  settings.node.drain_time =
      std::chrono::seconds(2);  // Tests leave calls open that have `long_time`.
  return settings;
}

/// Enough for every request of a test, on a busy machine, too.
inline constexpr duration long_time = std::chrono::seconds(20);

}  // namespace troupe::test
