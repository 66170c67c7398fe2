#include "runtime/modules/anomalies/incident_route.hpp"

#include <nlohmann/json.hpp>
#include <utility>

#include "runtime/modules/anomalies/incident_forms.hpp"

namespace troupe::anomalies {
namespace {

using nlohmann::json;

constexpr const char* incidents_schema = R"({
  "type": "object", "required": ["series", "unwatched_series", "missing_metrics", "incidents"],
  "properties": {
    "series": {"type": "integer"},
    "unwatched_series": {"type": "integer"},
    "missing_metrics": {"type": "array", "items": {"type": "string"}},
    "incidents": {"type": "array", "items": {
      "type": "object",
      "required": ["id", "open", "severity", "confidence", "service", "summary", "since", "until",
                   "root_cause", "changes", "anomalies"],
      "properties": {
        "id": {"type": "string"}, "open": {"type": "boolean"},
        "severity": {"enum": ["low", "medium", "high", "critical"]}, "confidence": {"type": "number"},
        "service": {"type": "string"}, "summary": {"type": "string"},
        "since": {"type": "number", "description": "Seconds since 1970."}, "until": {"type": "number"},
        "root_cause": {"type": "string"},
        "changes": {"type": "array", "items": {"type": "string"}},
        "anomalies": {"type": "array", "items": {"type": "object"}}}}}}})";

std::string status_text(const watch_status& status) {
  const json body{{"series", status.series},
                  {"unwatched_series", status.unwatched_series},
                  {"missing_metrics", status.missing_metrics},
                  {"incidents", incidents_json(status.incidents)}};
  return body.dump(-1, ' ', false, json::error_handler_t::replace) + '\n';
}

}  // namespace

http_route incident_route(std::function<watch_status()> status) {
  return {
      .path = "/v1/anomalies",
      .name = "anomalies",
      .description = "Returns the open incidents of this node, and the last that are over.",
      .access = http_access::viewer,
      .executor = http_executor::status,
      .response_body = {{.schema = "Anomalies"}},
      .schemas = {{"Anomalies", incidents_schema}},
      .handler = [status = std::move(status)](const http_request&, const http_responder& respond) {
        respond({.body = status_text(status())});
      }};
}

}  // namespace troupe::anomalies
