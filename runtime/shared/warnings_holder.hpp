#pragma once

#include <troupe/personal_data.hpp>

namespace troupe::detail {

inline constexpr const char* latest_warnings_name = "latest warnings of the log";

/// Exports the lines that a node keeps for GET /v1/log and that name a subject, and drops them at an erasure.
/// runtime/node/warnings_holder.cpp defines it.
[[nodiscard]] std::unique_ptr<personal_data_holder> make_warnings_holder(
    const module_context& node);

}  // namespace troupe::detail
