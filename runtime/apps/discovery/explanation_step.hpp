#pragma once

#include <troupe/module/thread_clock.hpp>

#include "actors/apps/explanation/explain_group.hpp"
#include "runtime/apps/discovery/additions.hpp"

namespace troupe::detail {

/// Explains a result with the models of `context`, in the time that its request has left.
[[nodiscard]] explanation::group_explanation explain_in_time(
    const addition_request& request, explanation::explanation_context context,
    const thread_clock& clock);

}  // namespace troupe::detail
