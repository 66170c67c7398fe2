#pragma once

#include <optional>
#include <string>
#include <vector>

#include "runtime/node/node_context.hpp"

// A process of an isolated service runs `main` again. Its nodes are inert: see docs/guides/isolation.md.

namespace troupe::detail {

/// Which `add` of the program this process is to serve.
struct worker_order {
  static constexpr const char* service_variable = "TROUPE_WORKER";
  static constexpr const char* version_variable = "TROUPE_WORKER_VERSION";
  static constexpr const char* count_variable = "TROUPE_WORKER_COUNT";
  static constexpr const char* module_variable = "TROUPE_WORKER_MODULE";

  std::string service;  // "shop/pricing"
  std::string version;  // of `add_version`; empty for `add`
  std::string count;    // among the program's calls with these two names; empty for the first
  std::string module;   // that makes the call; empty if `main` does
};

/// Empty unless a node has started this process as a worker.
[[nodiscard]] const std::optional<worker_order>& order_of_this_process() noexcept;

/// The module whose `add_services` runs on this thread, or an empty text.
[[nodiscard]] std::string& module_that_adds_services();

/// Changes nothing outside of a worker process. There, the node gets no port and no log, and empty modules take the
/// place of all but the one that adds its service, the cluster, and those that these two need or use.
[[nodiscard]] std::vector<module_factory> confined_in_worker(std::vector<module_factory> modules,
                                                             options& settings);

/// In a worker process, only the module of its service adds anything.
void add_services_of(node_module& module, const module_factory& factory, group& services);

}  // namespace troupe::detail
