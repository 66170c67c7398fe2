#include <nlohmann/json.hpp>
#include <troupe/finding_reporter.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include "actors/apps/detection/baseline/baseline_monitor.hpp"
#include "runtime/apps/detection/detection_module.hpp"
#include "runtime/apps/detection/feedback/alert_finding.hpp"
#include "runtime/apps/detection/input/incident_json.hpp"
#include "runtime/apps/detection/streams/stream_stories.hpp"

namespace troupe::detection {
namespace {

using route_json = nlohmann::ordered_json;

constexpr std::uint64_t max_unpacked_request_bytes = 1U << 30U;
constexpr std::size_t max_request_flows = 200'000;  // that are open at once

http_response response_with(const route_json& body) {
  return {.body = body.dump(-1, ' ', false, route_json::error_handler_t::replace) + '\n'};
}

route_json engines_json(const std::map<std::string, engine_counts>& engines) {
  route_json out = route_json::array();
  for (const auto& [name, counts] : engines)
    out.push_back(
        {{"name", name}, {"suspicions", counts.suspicions}, {"abstentions", counts.abstentions}});
  return out;
}

http_response detect_in_body(threats_module& module, const http_request& request) {
  if (auto rejection = project_rejection(module.learning(), request)) return *std::move(rejection);
  const finding_reporter keep = reporter_for(module.learning(), request);
  if (const error problem = module.start()) return error_response(problem);
  const line_form form{.is_eve = request.parameter("format") == "eve",
                       .explains = request.parameter("explain") == "true"};
  route_json incidents = route_json::array();
  std::uint64_t incident_count = 0;
  pipeline_options options =
      module.options_until(request.stop, request.parameter("explain") == "true");
  options.on_closed = [&](const incident& closed) {
    if (keep && is_threat(closed)) keep(finding_of(closed, "a request"));
    if (++incident_count <= stream_board::max_incidents)
      incidents.push_back(route_json::parse(incident_line(closed, "request", form)));
  };
  pipeline detector(std::move(options));
  input_options input{.on_record = std::bind_front(&pipeline::add, &detector),
                      .name_protocol = module.streams().name_protocol,
                      .stop = request.stop,
                      .max_open_flows = max_request_flows,
                      .limit_bytes = max_unpacked_request_bytes,
                      .zone = module.streams().zone};
  std::optional<baseline_monitor> monitor;
  if (const auto& learned = module.streams().learned) {
    monitor.emplace(*learned, std::bind_front(&pipeline::add_evidence, &detector));
    input.on_packet = std::bind_front(&baseline_monitor::add, &*monitor);
  }
  const result<input_report> report = read_traffic(as_bytes(request.body), "the body", input);
  if (!report) return error_response(report.error());
  if (monitor) monitor->finish();
  detector.finish();

  const pipeline_counts counts = detector.counts();
  route_json dropped{{"late", counts.late_records}, {"evicted", counts.evicted}};
  for (const unused_input& each : report->unused) dropped[each.reason] = each.messages;
  std::vector<std::string> problems = module.problems();
  if (!report->problem.empty()) problems.push_back(report->problem);
  return response_with(
      {{"format", report->format},
       {"records", counts.records},
       {"messages", monitor ? monitor->counts().messages : 0},
       {"incident_count", incident_count},
       {"incidents", std::move(incidents)},
       {"stories", route_json::parse(hunt_line(detector.stories().hunt({}), "request"))},
       {"engines", engines_json(counts.engines)},
       {"dropped", dropped},
       {"problems", problems}});
}

http_response list_threats(const threats_module& module, const http_request& request) {
  constexpr std::size_t max_explained = 20;
  const bool explains = request.parameter("explain") == "true";
  route_json incidents = route_json::array();
  for (const auto& listed : module.board().incidents()) {
    const listed_incident& each = *listed;
    if (request.parameter("id").value_or(each.content.id) != each.content.id) continue;
    const line_form form{.explains = explains && incidents.size() < max_explained};
    route_json& entry =
        incidents.emplace_back(route_json::parse(incident_line(each.content, each.input, form)));
    entry["open"] = each.is_open;
    if (explains && !form.explains)
      entry["explanation"]["missing"] = "it is not among the latest 20; ask for it by its id";
  }
  const stream_counts counts = module.board().counts();
  route_json dropped;
  for (std::size_t index = 0; index < counts.losses.size(); ++index)
    dropped[std::string(stream_loss_names[index])] = counts.losses[index];
  return response_with({{"inputs", module.inputs()},
                        {"records", counts.records},
                        {"messages", counts.messages},
                        {"incidents", std::move(incidents)},
                        {"engines", engines_json(counts.engines)},
                        {"dropped", dropped},
                        {"waiting_sets", counts.waiting_sets},
                        {"last_rejection", counts.last_problem},
                        {"problems", module.problems()}});
}

http_response list_stories(const threats_module& module, const http_request& request) {
  hunt_query query{.is_below_alert = request.parameter("below_alert") == "true",
                   .is_present = true};
  if (const auto host = request.parameter("host")) {
    query.host = address::parse(*host);
    if (!query.host)
      return error_response({errc::bad_input, "host is no IP address; write one such as 10.0.0.5"});
  }
  if (const auto top = request.parameter("top")) {
    query.limit = parse_number<std::size_t>(*top).value_or(0);
    if (query.limit == 0 || query.limit > hunt_query::max_limit)
      return error_response({errc::bad_input, "top is a number from 1 to 1000"});
  }
  const result<hunt_result> found = hunt_in(*module.streams().running, query);
  if (!found) return error_response(found.error());
  return {.body = hunt_line(*found, join(module.inputs(), " and ")) + '\n'};
}

http_response export_forest(const threats_module& module, const http_request& request) {
  const forest_ptr forest =
      module.forests().latest(std::string(request.parameter("input").value_or(netflow_input)));
  if (forest) return {.content_type = "application/octet-stream", .body = forest->bytes()};
  return error_response({errc::bad_input,
                         "this node has no forest for that input; an input is netflow or "
                         "TOPIC/PARTITION, and has one after 2,048 flows"});
}

}  // namespace

std::vector<http_route> detection_routes(threats_module& module) {
  return {
      {.method = "POST",
       .path = "/v1/detect",
       .name = "detect",
       .description = "Returns the incidents in a capture or a log of flows. They raise no alert.",
       .access = http_access::local,
       .parameters = {{.name = "format",
                       .description = "The form of each incident.",
                       .choices = {"jsonl", "eve"}},
                      {.name = "project",
                       .description = "Where the findings are kept; needs learning.enabled."},
                      {.name = "explain",
                       .description = "Explains the vote and the models.",
                       .choices = {"false", "true"}}},
       .request_body = {{"application/octet-stream"}},
       .handler = [&module](
                      const http_request& request,
                      const http_responder& respond) { respond(detect_in_body(module, request)); },
       .admits_readers = true,
       .admits_limited_tokens = true},
      {.path = "/v1/threats/forest",
       .name = "threats_forest",
       .description = "Returns the forest that an input has fitted, as a file for the registry.",
       .access = http_access::viewer,
       .parameters = {{.name = "input", .description = "TOPIC/PARTITION, or by default netflow."}},
       .response_body = {{"application/octet-stream"}},
       .handler = [&module](
                      const http_request& request,
                      const http_responder& respond) { respond(export_forest(module, request)); }},
      {.path = "/v1/threats/hosts",
       .name = "threats_hosts",
       .description = "Ranks the hosts in the inputs of this node, and tells the story of each.",
       .access = http_access::viewer,
       .parameters = {{.name = "host",
                       .description = "Returns only the story of this address.",
                       .example = "10.0.0.5"},
                      {.name = "top",
                       .description = "How many hosts and pairs: 1 to 1000, by default 20.",
                       .type = "integer",
                       .example = "20"},
                      {.name = "below_alert",
                       .description = "Leaves out what has an alert.",
                       .choices = {"false", "true"}}},
       .handler = [&module](
                      const http_request& request,
                      const http_responder& respond) { respond(list_stories(module, request)); }},
      {.path = "/v1/threats",
       .name = "threats",
       .description =
           "Returns the latest incidents in the NetFlow and the partitions of this node.",
       .access = http_access::viewer,
       .executor = http_executor::status,
       .parameters = {{.name = "id", .description = "Returns only this incident."},
                      {.name = "explain",
                       .description = "Explains the vote and the models for the latest 20.",
                       .choices = {"false", "true"}}},
       .handler = [&module](const http_request& request, const http_responder& respond) {
         respond(list_threats(module, request));
       }}};
}

}  // namespace troupe::detection
