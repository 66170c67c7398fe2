#pragma once

// How a module keeps the findings of a call or a request: in the project of its caller, and within that caller's
// rights. A program that includes this header links the target troupe::finding_reporter.
//
//   if (auto rejection = troupe::project_rejection(learning, request)) return *rejection;
//   if (const auto report = troupe::reporter_for(learning, request)) report({.rule = "double_booking"});

#include <troupe/http.hpp>
#include <troupe/learning.hpp>

#include <functional>
#include <optional>

namespace troupe {

/// It is empty while findings are not kept. It never blocks, is thread-safe, and must not outlive the node.
using finding_reporter = std::function<void(finding)>;

/// For the program's own calls. `learning` may be null, also in the next two.
[[nodiscard]] finding_reporter reporter_for(learning_handle* learning);
/// Returns the response to a request whose findings cannot be kept where its parameter `project` asks for that.
[[nodiscard]] std::optional<http_response> project_rejection(const learning_handle* learning,
                                                             const http_request& request);
/// For a request without such a rejection.
[[nodiscard]] finding_reporter reporter_for(learning_handle* learning, const http_request& request);

}  // namespace troupe
