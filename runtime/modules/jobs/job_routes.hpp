#pragma once

#include <troupe/http.hpp>
#include <troupe/jobs.hpp>

#include <nlohmann/json_fwd.hpp>

namespace troupe::jobs {

class scheduler;

[[nodiscard]] std::vector<http_route> job_routes(scheduler& jobs);

// The bodies of these routes, which the commands also make without a node.
[[nodiscard]] result<nlohmann::json> list_json(const jobs_handle& jobs);
[[nodiscard]] result<nlohmann::json> history_json(const jobs_handle& jobs, const std::string& name);
[[nodiscard]] result<nlohmann::json> attempt_json(const result<job_attempt>& attempt);

}  // namespace troupe::jobs
