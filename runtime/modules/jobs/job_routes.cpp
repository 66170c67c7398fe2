#include "runtime/modules/jobs/job_routes.hpp"

#include <nlohmann/json.hpp>

#include "runtime/modules/jobs/scheduler.hpp"

namespace troupe::jobs {
namespace {

using nlohmann::json;

http_handler job_handler(
    std::function<result<json>(const std::string& name, const std::string& user)> answer) {
  return [answer = std::move(answer)](const http_request& request, const http_responder& respond) {
    const result<json> body =
        answer(std::string(request.parameter("name").value_or("")), request.user);
    if (!body) return respond(error_response(body.error()));
    respond({.body = body->dump(-1, ' ', false, json::error_handler_t::replace) + '\n'});
  };
}

}  // namespace

result<json> attempt_json(const result<job_attempt>& attempt) {
  if (!attempt) return attempt.error();
  return json{{"number", attempt->number},         {"scheduled_ms", attempt->scheduled_ms},
              {"started_ms", attempt->started_ms}, {"ended_ms", attempt->ended_ms},
              {"attempt", attempt->attempt},       {"node", attempt->node},
              {"outcome", attempt->outcome},       {"detail", attempt->detail}};
}

result<json> list_json(const jobs_handle& jobs) {
  const result<std::vector<job_status>> all = jobs.list();
  if (!all) return all.error();
  json out = json::array();
  for (const job_status& job : *all) {
    out.push_back({{"name", job.name},
                   {"description", job.description},
                   {"calendar", job.calendar},
                   {"time_zone", job.time_zone},
                   {"state", job.state},
                   {"next_ms", job.next_ms},
                   {"last_success_ms", job.last_success_ms},
                   {"failed_runs", job.failed_runs},
                   {"last", job.last ? *attempt_json(*job.last) : json()}});
  }
  return out;
}

result<json> history_json(const jobs_handle& jobs, const std::string& name) {
  const result<std::vector<job_attempt>> all = jobs.history(name);
  if (!all) return all.error();
  json out = json::array();
  for (const job_attempt& attempt : *all) out.push_back(*attempt_json(attempt));
  return out;
}

std::vector<http_route> job_routes(scheduler& jobs) {
  const http_parameter job{
      .name = "name", .description = "The job.", .required = true, .example = "store-check"};
  return {{.path = "/v1/jobs",
           .name = "jobs",
           .description = "Returns the jobs on a calendar, each with its last attempt.",
           .access = http_access::viewer,
           .handler = job_handler([&jobs](const auto&, const auto&) { return list_json(jobs); })},
          {.path = "/v1/jobs/history",
           .name = "jobs",
           .description = "Returns the attempts of a job, the latest first.",
           .access = http_access::viewer,
           .parameters = {job},
           .handler = job_handler(
               [&jobs](const auto& name, const auto&) { return history_json(jobs, name); })},
          {.method = "POST",
           .path = "/v1/jobs/run",
           .name = "job_order",
           .description = "Begins one attempt of a job, whose end the history will show.",
           .executor = http_executor::control,
           .parameters = {job},
           .handler = job_handler([&jobs](const auto& name, const auto& user) {
             return attempt_json(jobs.order(name, user));
           })}};
}

}  // namespace troupe::jobs
