#include "runtime/node/node_routes.hpp"

#include <troupe/support/media_ranges.hpp>

#include <unistd.h>

#include <cmath>
#include <nlohmann/json.hpp>
#include <utility>

#include "runtime/http/http_rules.hpp"
#include "runtime/http/openapi.hpp"
#include "runtime/http/responses.hpp"
#include "runtime/node/health.hpp"
#include "runtime/node/node_core.hpp"
#include "runtime/node/process_identity.hpp"
#include "runtime/node/watchdog.hpp"
#include "runtime/sla_report/status_json.hpp"
#include "runtime/telemetry/open_metrics.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::detail {

/// Contains status_schemas.json. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> node_files();

namespace {

using json = nlohmann::json;

constexpr const char* metrics_type = "text/plain; version=0.0.4; charset=utf-8";

http_response json_response(const json& body) {
  return {.body = body.dump(-1, ' ', false, json::error_handler_t::replace) + "\n"};
}

http_response liveness(node_core& node, const http_request&) {
  if (node.is_stalled()) return error_response({errc::unavailable, watchdog::stall_reason});
  if (node.live()) return {.body = "{\"status\":\"live\"}\n"};
  if (node.tree().lifecycle().live())
    return error_response({errc::unavailable, "too many threads of workers hang"});
  return error_response({errc::unavailable, "the node's tree of actors has given up"});
}

http_response readiness(node_core& node, const http_request&) {
  if (const auto reason = node.check_readiness()) return error_response(reason);
  return {.body = "{\"status\":\"ready\"}\n"};
}

// With equal values, OpenMetrics wins. It has to be named, because `*/*` comes from anybody.
bool prefers_open_metrics(std::string_view accept) {
  const double any = quality_of(accept, "text/*").value_or(quality_of(accept, "*/*").value_or(0));
  const double named = quality_of(accept, "application/openmetrics-text").value_or(0);
  return named > 0 && named >= quality_of(accept, "text/plain").value_or(any);
}

// Only exemplars are worth the other format.
http_response metrics_page(node_core& node, const http_request& request) {
  const bool is_asked = prefers_open_metrics(request.header("Accept").value_or(""));
  if (!is_asked || !node.parts().traces->is_on())
    return {.content_type = metrics_type, .body = node.metrics_text()};
  return {.content_type = telemetry::open_metrics_type, .body = node.metrics_text(true)};
}

json held_json(const held_by_path& actors) {
  auto held = json::array();
  auto unresponsive = json::array();
  for (const auto& [path, resources] : actors) {
    if (!resources) {
      unresponsive.push_back(path);
      continue;
    }
    for (const auto& [name, count] : resources->entries()) {
      held.push_back({{"path", path}, {"name", name}, {"count", count}});
    }
  }
  return {{"at_rest", held.empty() && unresponsive.empty()},
          {"held", held},
          {"unresponsive", unresponsive}};
}

http_response health_page(node_core& node, const http_request& request) {
  const auto components = node.health_report();
  const health_scores scores = node.is_stalled() ? score_health(components, {})
                                                 : score_health(components, node.objectives());
  const auto rounded = [](double score) { return std::round(score * 1000) / 1000; };
  json body{{"node", node.parts().settings.node.name},
            {"status", to_string(overall(components))},
            {"score", rounded(scores.node)},
            {"components", json::array()}};
  for (std::size_t index = 0; index < components.size(); ++index) {
    const auto& [name, state, reason] = components[index];
    body["components"].push_back({{"name", name},
                                  {"status", to_string(state)},
                                  {"score", rounded(scores.components[index])},
                                  {"why", reason}});
  }
  if (request.parameter("deep").value_or("false") != "false") {
    const auto held = node.tree().held();
    if (!held) return error_response(held.error());
    body.update(held_json(*held));
    body["open_requests"] = node.open_requests();
  }
  return json_response(body);
}

http_response tree_page(node_core& node, const http_request&) {
  auto entries = json::array();
  for (const auto& entry : node.snapshot().entries) {
    entries.push_back({{"path", entry.path},
                       {"supervisor", entry.supervisor},
                       {"incarnation", entry.incarnation},
                       {"restarts", entry.restarts},
                       {"running", entry.running},
                       {"last_reason", entry.last_reason},
                       {"mailbox_length", entry.mailbox_length}});
  }
  return json_response({{"entries", std::move(entries)}});
}

http_response objectives_page(node_core& node, const http_request&) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  sla_report::sla_document document{
      node.parts().settings.node.name, std::chrono::duration<double>(now).count(), {}};
  for (const auto& objective : node.objectives()) document.objectives.push_back(*objective);
  return {.body = sla_report::to_json(document)};
}

http_response breakers_page(node_core& node, const http_request&) {
  auto breakers = json::array();
  for (const auto& [dependency, status] : node.breakers()) {
    breakers.push_back({{"dependency", dependency},
                        {"state", to_string(status.view.state)},
                        {"connected", status.connected},
                        {"calls", status.calls},
                        {"failure_rate", status.failure_rate},
                        {"failure_threshold", status.failure_threshold},
                        {"slow_rate", status.slow_rate},
                        {"slow_threshold", status.slow_threshold}});
  }
  return json_response({{"breakers", std::move(breakers)}});
}

// The server has checked both parameters.
http_response apply_order(node_core& node, const http_request& request) {
  const auto name = request.parameter("order");
  auto order = breaker_order::reset;
  if (name == "force_open") order = breaker_order::force_open;
  if (name == "force_closed") order = breaker_order::force_closed;
  const auto problem = node.order_breaker(request.parameter("dependency").value(), order);
  return problem ? error_response(problem) : breakers_page(node, request);
}

http_response identify_process(const std::string& key, node_core& node,
                               const http_request& request) {
  const auto& settings = node.parts().settings;
  if (!settings.chaos.allowed)
    return http::rejection(403, "this node may not be broken: chaos.allowed is off");
  if (key.empty())
    return http::rejection(403, "this node has no key for it: chaos.key_file is empty");
  if (!http::constant_time_equal(request.header("X-Chaos-Key").value_or(""), key)) {
    return http::rejection(403, "show the key of chaos.key_file in X-Chaos-Key");
  }
  return json_response({{"process", getpid()},
                        {"identity", process_identity(getpid())},
                        {"node", settings.node.name}});
}

std::string read_chaos_key(const chaos_section& section) {
  if (section.key_file.empty()) return {};
  auto key = http::read_token(section.key_file, "chaos.key_file");
  if (!key) throw std::runtime_error(key.error().text);
  return *std::move(key);
}

// Orchestrators have other names for the same probes.
void add_alias(std::vector<http_route>& routes, const char* alias, const std::string& path) {
  auto route = *std::ranges::find(routes, path, &http_route::path);
  route.path = alias;
  route.description = "Is another name for " + path + ".";
  routes.push_back(std::move(route));
}

}  // namespace

void add_status_schemas(std::vector<http_route>& routes) {
  const auto schemas = json::parse(node_files().at("status_schemas.json"));
  for (auto& route : routes) {
    const auto& name = route.response_body.front().schema;
    if (!name.empty()) route.schemas[name] = schemas.at(name).dump();
  }
}

std::vector<http_route> node_routes(node_core& node, const http::route_table& table) {
  const auto serve = [&node](std::function<http_response(node_core&, const http_request&)> page) {
    return [&node, page = std::move(page)](const http_request& request,
                                           const http_responder& respond) {
      respond(page(node, request));
    };
  };
  std::vector<http_route> routes{
      {.path = "/health/live",
       .name = "live",
       .description = "Answers 200 unless the process should be restarted.",
       .access = http_access::anybody,
       .executor = http_executor::event_loop,
       .handler = serve(liveness)},
      {.path = "/health/ready",
       .name = "ready",
       .description =
           "Answers 200 if clients should use this node, and otherwise 503 with the reason.",
       .access = http_access::anybody,
       .executor = http_executor::event_loop,
       .handler = serve(readiness)},
      {.path = "/health",
       .name = "health",
       .description = "Returns the health of each component.",
       .access = http_access::local,
       .executor = http_executor::status,
       .parameters = {{.name = "deep",
                       .description = "Also asks each actor what it holds on behalf of requests.",
                       .type = "boolean",
                       .example = "true"}},
       .response_body = {{.schema = "Health"}},
       .handler = serve(health_page)},
      {.path = "/metrics",
       .name = "metrics",
       .description = "Returns all metrics for Prometheus.",
       .access = http_access::local,
       .executor = http_executor::metrics,
       .response_body = {{metrics_type}},
       .handler = serve(metrics_page)},
      {.path = "/v1/tree",
       .name = "tree",
       .description = "Returns the supervision tree with restarts and the lengths of mailboxes.",
       .access = http_access::local,
       .executor = http_executor::status,
       .response_body = {{.schema = "Tree"}},
       .handler = serve(tree_page)},
      {.path = "/v1/sla",
       .name = "sla",
       .description = "Returns each objective with its error budget, burn rates and forecast.",
       .access = http_access::local,
       .executor = http_executor::status,
       .response_body = {{.schema = "Objectives"}},
       .handler = serve(objectives_page)},
      {.path = "/v1/breakers",
       .name = "breakers",
       .description = "Returns the state of each circuit breaker.",
       .access = http_access::local,
       .executor = http_executor::status,
       .response_body = {{.schema = "Breakers"}},
       .handler = serve(breakers_page)},
      {.method = "POST",
       .path = "/v1/breakers/order",
       .name = "order_breaker",
       .description = "Forces a circuit breaker open or closed, or lets it decide again.",
       .access = http_access::operator_,
       .executor = http_executor::control,
       .parameters = {{.name = "dependency",
                       .description = "The name of the breaker in /v1/breakers.",
                       .required = true,
                       .example = "grammar"},
                      {.name = "order",
                       .description = "What the breaker has to do.",
                       .choices = {"force_open", "force_closed", "reset"},
                       .required = true,
                       .example = "reset"}},
       .response_body = {{.schema = "Breakers"}},
       .handler = serve(apply_order)},
      {.path = "/v1/chaos",
       .name = "chaos",
       .description =
           "Identifies the process to troupe-chaos. It needs chaos.allowed, and the key of "
           "chaos.key_file in the header X-Chaos-Key.",
       .access = http_access::local,
       .executor = http_executor::status,
       .handler =
           serve(std::bind_front(identify_process, read_chaos_key(node.parts().settings.chaos)))},
      {.path = "/openapi.json",
       .name = "openapi",
       .description = "Describes all paths of this node in OpenAPI 3.1.",
       .access = http_access::local,
       .executor = http_executor::status,
       .handler =
           [&table](const http_request&, const http_responder& respond) {
             respond({.body = http::openapi_document(table.all(), TROUPE_VERSION)});
           }},
  };
  add_status_schemas(routes);
  for (auto& route : routes) {
    route.is_traced = false;
    route.admits_limited_tokens = route.method == "GET" && route.name != "chaos";
  }
  add_alias(routes, "/healthz", "/health/live");
  add_alias(routes, "/livez", "/health/live");
  add_alias(routes, "/ready", "/health/ready");
  add_alias(routes, "/readyz", "/health/ready");
  return routes;
}

}  // namespace troupe::detail
