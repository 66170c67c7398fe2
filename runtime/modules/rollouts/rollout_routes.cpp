#include "runtime/modules/rollouts/rollout_routes.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include "runtime/modules/rollouts/order_parameters.hpp"
#include "runtime/modules/rollouts/rollouts_module.hpp"
#include "runtime/modules/rollouts/status_json.hpp"

namespace troupe::rollouts {
namespace {

constexpr const char* versions_schema =
    R"({"type": "object", "required": ["services", "problem"], "properties": {
  "problem": {"type": "string", "description": "Why this node may be behind; empty if it is not."},
  "services": {"type": "array", "items": {"type": "object", "required": ["name", "versions"], "properties": {
    "name": {"type": "string"},
    "versions": {"type": "array", "items": {"type": "object",
      "required": ["version", "role", "share", "requests", "errors", "state"], "properties": {
        "version": {"type": "string"},
        "role": {"enum": ["primary", "canary", "shadow", "variant", "previous", "standby"]},
        "share": {"type": "number", "description": "In percent."},
        "requests": {"type": "integer"}, "errors": {"type": "integer"},
        "state": {"enum": ["stored", "loading", "ready", "failed", "missing"]}}}}}}}}})";

http_parameter service_parameter(bool is_required = true) {
  return {.name = "service",
          .description = "The name of a service or a model.",
          .required = is_required};
}

node_view view_for(const http_request& request, node_view view) {
  if (request.role >= http_access::operator_) return view;
  for (auto& [id, node] : view.nodes) hide_file_names(node);
  return view;
}

// They name the fields of other callers' answers, and the keys of an answer can be personal data.
void hide_changed_answers(json& overview) {
  for (json& service : overview["services"]) {
    if (service.contains("rollout") && service["rollout"].is_object())
      service["rollout"]["answers"] = json::array();
  }
}

result<json> overview(const rollouts_module& module, const node_view& view, const std::string& only,
                      json (*describe)(const std::string&, const node_view&)) {
  if (!only.empty() && !view.services.contains(only)) return unknown_service(only, view.nodes);
  json out{{"services", json::array()},
           {"judge", module.follower().judge()},
           {"problem", module.follower().problem()},
           {"members_without_reports", module.silent_members(view.nodes)}};
  for (const auto& [name, service] : view.services) {
    if (only.empty() || name == only) out["services"].push_back(describe(name, view));
  }
  return out;
}

result<json> history(const rollouts_module& module, const http_request& request) {
  const auto limit = parse_number<std::int64_t>(request.parameter("limit").value_or("100"));
  if (!limit || *limit < 1 || *limit > 10'000)
    return error{errc::bad_input, "parameter \"limit\": expected 1 to 10000"};
  json out{{"changes", json::array()}};
  if (!module.follower().is_awake()) return out;
  const error problem = read_tables(module.store(), [&](sql_connection& connection) {
    for (const history_entry& entry :
         read_history(connection, parameter_of(request, "service"), *limit)) {
      out["changes"].push_back({{"time_ms", entry.time.count()},
                                {"user", entry.user},
                                {"action", entry.action},
                                {"subject", entry.subject},
                                {"detail", entry.detail}});
    }
  });
  if (problem) return problem;
  return out;
}

result<json> examples(const rollouts_module& module, const http_request& request) {
  const node_view view = module.versions().view();
  const auto found = view.services.find(parameter_of(request, "service"));
  if (found == view.services.end())
    return unknown_service(parameter_of(request, "service"), view.nodes);
  json out{{"examples", json::array()}};
  for (const shadow_example& each : found->second.tally.shadow.examples)
    out["examples"].push_back(
        {{"request", each.request}, {"primary", each.primary}, {"shadow", each.shadow}});
  return out;
}

result<json> reward(rollouts_module& module, const http_request& request) {
  const auto call = parse_number<std::uint64_t>(parameter_of(request, "request"));
  const auto value = parse_number<double>(parameter_of(request, "value"));
  if (!call || !value)
    return error{errc::bad_input, "the parameters request and value are numbers"};
  if (auto problem = module.reward(parameter_of(request, "service"), {*call}, *value))
    return problem;
  return json{{"accepted", true}};
}

result<json> forget(rollouts_module& module, const http_request& request) {
  const order_note note = note_of(request);
  const error problem = module.give_order(note, [&](sql_connection& connection) -> error {
    const std::string user = parameter_of(request, "user");
    if (!forget_user(connection, user)) return {errc::bad_input, "no change was made by this user"};
    record_change(connection, "rollout", "people", {"forget", "the name of a user was erased"},
                  &note, module.random());
    forget_user(connection, user);  // who may have given this order
    return {};
  });
  if (problem) return problem;
  return json{{"erased", true}};
}

error start_rollout(rollouts_module& module, const std::string& service,
                    const http_request& request) {
  const auto options = options_in(request);
  if (!options) return options.error();
  return module.start(service, split_at(parameter_of(request, "version"), ','), *options,
                      note_of(request));
}

void add_orders(rollouts_module& module, std::vector<http_route>& routes) {
  using order = error (*)(rollouts_module&, const std::string& service, const http_request&);
  const auto add = [&](const char* name, const char* description,
                       std::vector<http_parameter> parameters, order execute) {
    parameters.insert(parameters.begin(), service_parameter());
    const auto answer = [&module, execute](const http_request& request) -> result<json> {
      const std::string service = parameter_of(request, "service");
      if (auto problem = execute(module, service, request)) return problem;
      return overview(module, view_for(request, module.versions().view()), service, service_json);
    };
    routes.push_back(order_route(concat({"/v1/rollouts/", name}), "rollout_order", description,
                                 std::move(parameters), answer));
  };
  std::vector<http_parameter> to_start = start_parameters();
  to_start.insert(to_start.begin(), {.name = "version",
                                     .description = "An experiment takes several, with commas.",
                                     .required = true});
  add("start", "Starts a canary, a shadow or an experiment.", std::move(to_start), start_rollout);
  add("activate", "Makes a version the active one, as soon as all nodes have it ready.",
      {{.name = "version", .description = "The version.", .required = true}},
      [](rollouts_module& target, const std::string& service, const http_request& request) {
        return target.activate(service, parameter_of(request, "version"), note_of(request));
      });
  add("promote", "Makes the version of the running rollout the active one.",
      {{.name = "version", .description = "For an experiment with several."}},
      [](rollouts_module& target, const std::string& service, const http_request& request) {
        return target.promote_version(service, parameter_of(request, "version"), note_of(request));
      });
  add("abort", "Ends the running rollout.", {},
      [](rollouts_module& target, const std::string& service, const http_request& request) {
        return target.abort(service, note_of(request));
      });
  add("rollback",
      "Ends the running canary or experiment, or else goes back to the previous version.",
      {{.name = "local",
        .description = "Only on this node, and without the store.",
        .type = "boolean",
        .choices = {"true", "false"}}},
      [](rollouts_module& target, const std::string& service, const http_request& request) {
        if (request.parameter("local").value_or("false") != "false")
          return target.roll_back_locally(service, note_of(request));
        return target.roll_back(service, note_of(request));
      });
}

}  // namespace

std::vector<http_route> rollout_routes(rollouts_module& module) {
  const auto shown_by = [&module](json (*describe)(const std::string&, const node_view&)) {
    return json_handler([&module, describe](const http_request& request) {
      result<json> shown = overview(module, view_for(request, module.view_with_workers()),
                                    parameter_of(request, "service"), describe);
      if (shown && request.role == http_access::anybody) hide_changed_answers(*shown);
      return shown;
    });
  };
  std::vector<http_route> routes{
      {.path = "/v1/versions",
       .name = "versions",
       .description =
           "Returns the versions of services and models, with their figures on all nodes.",
       .access = http_access::local,
       .executor = http_executor::status,
       .parameters = {service_parameter(false)},
       .response_body = {{.schema = "Versions"}},
       .schemas = {{"Versions", versions_schema}},
       .handler = shown_by(versions_json)},
      {.path = "/v1/rollouts",
       .name = "rollouts",
       .description = "Returns the same with the latest rollout of each, and its verdict.",
       .access = http_access::local,
       .executor = http_executor::status,
       .parameters = {service_parameter(false)},
       .handler = shown_by(service_json)},
      {.path = "/v1/rollouts/history",
       .name = "rollouts",
       .description = "Returns the latest changes of rollouts, gates and models, with who and why.",
       .access = http_access::viewer,
       .parameters =
           {service_parameter(false),
            {.name = "limit", .description = "1 to 10000.", .type = "integer", .example = "100"}},
       .handler = json_handler(std::bind_front(history, std::cref(module)))},
      {.path = "/v1/rollouts/examples",
       .name = "rollouts",
       .description = "Returns calls that the latest shadow has answered differently.",
       .access = http_access::admin,
       .executor = http_executor::status,
       .parameters = {service_parameter()},
       .handler = json_handler(std::bind_front(examples, std::cref(module)))},
      {.method = "POST",
       .path = "/v1/rollouts/reward",
       .name = "reward",
       .description = "Reports the reward of an earlier call.",
       .parameters =
           {service_parameter(),
            {.name = "request",
             .description = "Its X-Request-Id.",
             .type = "integer",
             .required = true},
            {.name = "value", .description = "The reward.", .type = "number", .required = true}},
       .handler = json_handler(std::bind_front(reward, std::ref(module)))}};
  add_orders(module, routes);
  routes.push_back(order_route(
      "/v1/rollouts/forget", "rollout_order", "Erases the name behind a pseudonym of the history.",
      {{.name = "user", .description = "The name of the token.", .required = true}},
      std::bind_front(forget, std::ref(module)), http_access::admin));
  return routes;
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of a std::function

}  // namespace troupe::rollouts
