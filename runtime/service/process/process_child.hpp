#pragma once

#include <troupe/group.hpp>

#include <atomic>

#include "runtime/isolation/node_link.hpp"

namespace troupe::detail {

/// Makes one worker, serves the node with it, and ends the process.
[[noreturn]] void serve_in_this_process(const service_definition& definition);

/// Null until that function runs.
[[nodiscard]] std::atomic<isolation::node_link*>& link_of_this_process() noexcept;

}  // namespace troupe::detail
