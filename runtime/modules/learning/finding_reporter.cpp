#include <troupe/finding_reporter.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe {
namespace {

finding_reporter reporter_to(learning_handle* learning, const std::string& project,
                             bool is_from_guest) {
  if (learning == nullptr || !learning->is_enabled() ||
      !learning->is_open(learning_part::findings, project))
    return {};
  return [learning, project, is_from_guest](finding item) {
    item.project = project;
    item.is_from_guest = is_from_guest;
    (void)learning->report(std::move(item));  // The module counts what it drops.
  };
}

http_response reject_project(int status, std::string_view reason) {
  http_response out =
      error_response({errc::bad_input, concat({"parameter \"project\": ", reason})});
  out.status = status;
  return out;
}

}  // namespace

finding_reporter reporter_for(learning_handle* learning) {
  return reporter_to(learning, {}, false);
}

std::optional<http_response> project_rejection(const learning_handle* learning,
                                               const http_request& request) {
  const bool is_enabled = learning != nullptr && learning->is_enabled();
  const auto project = request.parameter("project");
  if (!project) {
    if (!is_enabled || !request.may_write || request.projects.size() < 2) return std::nullopt;
    return reject_project(400, concat({"name one of ", join(request.projects, ", ")}));
  }
  if (!request.may_write) {
    return reject_project(
        403, "only the token of an operator may keep findings (http.writes_need_operator)");
  }
  if (!is_enabled) return reject_project(400, "this node keeps no findings; set learning.enabled");
  if (!is_project_name(*project))
    return reject_project(400, "use 1 to 64 letters, digits and _-./");
  if (!request.projects.empty() && std::ranges::count(request.projects, *project) == 0)
    return reject_project(403, concat({"the token is limited to ", join(request.projects, ", ")}));
  if (request.role >= http_access::operator_) return std::nullopt;
  const error full = learning->check_guest_quota(*project);
  return full ? std::optional(reject_project(403, full.text)) : std::nullopt;
}

finding_reporter reporter_for(learning_handle* learning, const http_request& request) {
  if (!request.may_write) return {};
  const std::string fallback = request.projects.empty() ? "" : request.projects.front();
  return reporter_to(learning, std::string(request.parameter("project").value_or(fallback)),
                     request.role < http_access::operator_);
}

}  // namespace troupe
