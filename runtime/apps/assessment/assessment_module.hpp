#pragma once

#include <troupe/options.hpp>

#include "runtime/apps/assessment/summary.hpp"

namespace troupe::assessment {

/// For commands: starts the service "llm" in a node of its own, which lives as long as the sender.
[[nodiscard]] result<chat_sender> start_chat_node(const options& settings);

}  // namespace troupe::assessment
