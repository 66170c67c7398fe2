#pragma once

#include "tests/structure/structure_rules.hpp"

// What holds in runtime/modules and runtime/apps, outside of the commands in cli/.

namespace troupe::structure {

/// Files whose paths begin with `path` may have `word` all the same.
struct allowance {
  std::string_view path;
  std::string_view word;  // the beginning of an include or of a banned word; empty stands for all
  std::string_view reason;
};

/// A module includes no private header of the runtime or of another module, has no thread, sleep, real clock or
/// random device, and says why it has a mutex. An allowance that nothing needs is a violation too.
[[nodiscard]] violations modules_stand_on_the_runtime(const source_tree& tree,
                                                      std::span<const allowance> allowances);

}  // namespace troupe::structure
