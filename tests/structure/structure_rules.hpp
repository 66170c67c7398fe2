#pragma once

#include <string>
#include <vector>

#include "tests/structure/source_tree.hpp"

namespace troupe::structure {

/// Where a rule is violated, and what to do about it.
struct violation {
  std::string location;  // "actors/apps/discovery/cache/result_cache.cpp:12", or a folder
  std::string advice;
};

using violations = std::vector<violation>;

/// Includes follow messages <- actors <- runtime <- chaos. bench and tests may include everything.
[[nodiscard]] violations include_directions(const source_tree& tree);

/// Modules inside actors/ and actors/apps/discovery/ do not include each other. pipeline/ is one
/// module.
[[nodiscard]] violations module_boundaries(const source_tree& tree);

/// Only actors use CAF. No core includes it, neither directly nor through other headers.
[[nodiscard]] violations pure_cores(const source_tree& tree);

/// Words that are banned in some places: clocks, sleeps, threads, prints, unfinished work.
[[nodiscard]] violations banned_words(const source_tree& tree);

/// Nothing in the tree depends on one particular machine, such as absolute paths or package
/// mirrors.
[[nodiscard]] violations machine_traces(const source_tree& tree);

/// Headers that are installed include only each other and the standard library.
[[nodiscard]] violations public_headers(const source_tree& tree);

/// Protocol discovery includes only public headers and its own, and only the command line, the chaos
/// harness, tests and benchmarks include it.
[[nodiscard]] violations discovery_is_a_module(const source_tree& tree);

/// The engine of chaos, its kit and its live parts include no module and no workload: neither
/// discovery, nor the cluster, nor the store.
[[nodiscard]] violations chaos_engine_knows_no_module(const source_tree& tree);

/// On the path of a call, nothing compares or searches the text of an error.
[[nodiscard]] violations decisions_by_text(const source_tree& tree);

}  // namespace troupe::structure
