// The routes of `learning_module`.

#include <troupe/support/enum_named.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include "runtime/modules/learning/learning_module.hpp"

namespace troupe::learning {
namespace {

constexpr const char* finding_schema = R"({"type": "object",
  "required": ["id", "project", "rule", "severity", "count", "score", "reason", "state"],
  "properties": {"id": {"type": "integer"}, "project": {"type": "string"}, "rule": {"type": "string"},
    "severity": {"enum": ["info", "low", "medium", "high", "critical"]}, "count": {"type": "integer"},
    "score": {"type": "number"}, "reason": {"type": "string"}, "summary": {"type": "string"},
    "confidence": {"type": ["number", "null"]}, "calibrated": {"type": "number"},
    "group": {"type": "string"}, "group_size": {"type": "integer"},
    "state": {"enum": ["open", "hidden", "judged", "archived"]}}})";
constexpr const char* finding_page_schema = R"({"type": "object",
  "required": ["total", "next_offset", "findings"],
  "properties": {"total": {"type": "integer"}, "next_offset": {"type": ["integer", "null"]},
    "findings": {"type": "array", "items": {"$ref": "#/components/schemas/StoredFinding"}}}})";

using route_body = std::function<result<std::string>(const http_request&)>;

std::string query_value(const http_request& request, const char* name, const char* fallback = "") {
  return std::string(request.parameter(name).value_or(fallback));
}

http_response forbidden_project(const http_request& request) {
  http_response response = error_response(
      {errc::bad_input,
       concat({"parameter \"project\": the token is limited to ", join(request.projects, ", ")})});
  response.status = 403;
  return response;
}

// A limited token does not learn which ids the findings of other projects have.
result<finding_details> within_limit(result<finding_details> details, const http_request& request) {
  if (details && !is_within(request.projects, details->shown.row.project)) return no_such_finding();
  return details;
}

// `body` must keep to the `projects` of the request.
http_route learning_route(const char* path, const char* description,
                          std::vector<http_parameter> parameters, route_body body,
                          const http_content& content = {}) {
  return {.path = path,
          .name = "learning",
          .description = description,
          .access = http_access::viewer,
          .parameters = std::move(parameters),
          .response_body = {content},
          .schemas = {{"StoredFinding", finding_schema}, {"FindingPage", finding_page_schema}},
          .handler =
              [body = std::move(body), type = content.type](const http_request& request,
                                                            const http_responder& respond) {
                const std::string project = query_value(request, "project");
                if (!project.empty() && !is_within(request.projects, project))
                  return respond(forbidden_project(request));
                result<std::string> text = body(request);
                if (text)
                  return respond({.content_type = type, .body = std::move(text->append("\n"))});
                http_response response = error_response(text.error());
                if (text.error() == no_such_finding()) response.status = 404;
                respond(std::move(response));
              },
          .admits_limited_tokens = true};
}

result<std::string> serve_finding_page(views& reader, const http_request& request) {
  const auto offset = parse_number<std::uint32_t>(query_value(request, "offset", "0"));
  const auto limit = parse_number<std::uint32_t>(query_value(request, "limit", "20"));
  if (!offset)
    return error{errc::bad_input, "parameter \"offset\": expected a whole number from 0"};
  if (!limit || *limit < 1 || *limit > 1000) {
    return error{errc::bad_input, "parameter \"limit\": expected a whole number from 1 to 1000"};
  }
  return reader.page_json({.project = query_value(request, "project"),
                           .state = query_value(request, "state", "all"),
                           .group = query_value(request, "group"),
                           .offset = *offset,
                           .limit = *limit,
                           .projects = request.projects});
}

result<std::string> serve_finding(views& reader, const http_request& request) {
  const auto id = parse_number<std::int64_t>(request.path.substr(request.path.rfind('/') + 1));
  const result<finding_details> details = within_limit(reader.details(id.value_or(0)), request);
  if (!details) return details.error();
  return json_text(*details);
}

result<std::string> serve_feedback(learning_handle& module, const views& reader,
                                   const http_request& request) {
  const std::string action = query_value(request, "verdict");
  const std::optional<verdict> value = enum_named(action, verdicts);
  const finding_feedback feedback{
      .finding_id = parse_number<std::int64_t>(query_value(request, "id")).value_or(0),
      .user = request.user,
      .verdict = static_cast<feedback_verdict>(value.value_or(verdict::right)),
      .corrected_name = query_value(request, "name"),
      .corrected_field = query_value(request, "field"),
      .comment = query_value(request, "comment")};
  if (!request.projects.empty()) {
    const auto details = within_limit(reader.unranked_details(feedback.finding_id), request);
    if (!details) return details.error();
  }
  error problem = value ? module.give_feedback(feedback)
                        : module.retract_feedback(feedback.finding_id, feedback.user);
  if (problem) return problem;
  return json_text(feedback, action);
}

result<std::string> serve_stored_feedback(const views& reader, const http_request& request) {
  const auto id = parse_number<std::int64_t>(query_value(request, "id"));
  const result<finding_details> details =
      within_limit(reader.unranked_details(id.value_or(0)), request);
  if (!details) return details.error();
  return feedback_json_text(*details);
}

http_parameter finding_parameter() {
  return {.name = "id", .description = "The finding.", .type = "integer", .required = true};
}

http_route feedback_route(learning_handle& module, const views& reader) {
  http_route route = learning_route(
      "/v1/feedback", "Stores or withdraws a judgement, under the name of the token.",
      {finding_parameter(),
       {.name = "verdict",
        .description = "It replaces this user's earlier one.",
        .choices = {"right", "wrong", "duplicate", "not_worth_it", "undo"},
        .required = true,
        .example = "right"},
       {"name", "The correct name of the protocol or threat."},
       {"field", "A corrected field."},
       {"comment", "Up to 2,000 bytes."}},
      std::bind_front(serve_feedback, std::ref(module), std::cref(reader)));
  route.method = "POST";
  route.access = http_access::operator_;
  return route;
}

}  // namespace

std::vector<http_route> learning_module::routes() {
  const http_parameter project{"project", "All projects by default."};
  const auto document = [this](document_kind kind) {
    return [this, kind](const http_request& request) {
      return views_.document(kind, query_value(request, "project"), true, request.projects);
    };
  };
  const auto list_projects = [this](const http_request& request) -> result<std::string> {
    const result<std::vector<project_row>> projects = team_.projects({}, request.projects);
    if (!projects) return projects.error();
    learning_settings shown = team_.settings;
    // The default of a limited token is its project. With several it has none.
    if (!request.projects.empty())
      shown.project = request.projects.size() == 1 ? request.projects.front() : "";
    return json_text(*projects, shown);
  };
  const auto show_reports = [this](const http_request& request) {
    return views_.latest_reports(query_value(request, "project"), request.projects);
  };
  return {
      learning_route(
          "/v1/findings", "A page of findings in ranked order.",
          {project,
           {.name = "state",
            .description = "By default, all that are not archived.",
            .choices = std::vector<std::string>(finding_states.begin(), finding_states.end())},
           {"group", "Only the near repeats with this key."},
           {"offset", "The next_offset of the page before.", "integer"},
           {"limit", "1 to 1000; 20 by default.", "integer"}},
          std::bind_front(serve_finding_page, std::ref(views_)), {.schema = "FindingPage"}),
      learning_route("/v1/findings/projects", "The names of the projects.", {}, list_projects),
      learning_route("/v1/findings/{id}", "A finding with its feedback.",
                     {{"{id}", "The number of the finding."}},
                     std::bind_front(serve_finding, std::ref(views_)), {.schema = "StoredFinding"}),
      learning_route("/v1/feedback", "The feedback on a finding.", {finding_parameter()},
                     std::bind_front(serve_stored_feedback, std::ref(views_))),
      feedback_route(*this, views_),
      learning_route("/v1/insights", "Trends, time saved, recurring problems and learning paths.",
                     {project}, document(document_kind::insights)),
      learning_route("/v1/learning/precision", "Precision with intervals, and the thresholds.",
                     {project}, document(document_kind::precision)),
      learning_route("/v1/learning/patterns", "Silences and rules that the feedback suggests.",
                     {project}, document(document_kind::patterns)),
      learning_route("/v1/learning/report", "The latest weekly report.", {project}, show_reports,
                     {.type = "text/plain; charset=utf-8"}),
      {.path = "/health/learning",
       .name = "learning",
       .description =
           "Backlog, jobs and checks of learning; status 503 if its tables cannot be read.",
       .access = http_access::local,
       .executor = http_executor::status,
       .handler =
           [this](const http_request& request, const http_responder& respond) {
             const learning_health found = check_health();
             std::string text =
                 request.projects.empty() ? json_text(found) : states_json_text(found);
             respond({.status = found.state == "unhealthy" ? 503 : 200,
                      .body = std::move(text.append("\n"))});
           },
       .admits_limited_tokens = true}};
}

}  // namespace troupe::learning
