#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/text.hpp>

#include <cmath>

#include "runtime/modules/rollouts/order_parameters.hpp"
#include "runtime/modules/rollouts/rollout_routes.hpp"
#include "runtime/modules/rollouts/rollouts_module.hpp"

namespace troupe::rollouts {
namespace {

json opening_json(const rollout& opening, const step_tally& own, const known_state& state,
                  const std::string& name) {
  step_tally tally = opening.empty_tally();
  tally.add(own);
  const assessment current = assess_opening(opening, state.with_others(name, std::move(tally)));
  const bool has_failed = opening.phase == rollout_phase::rolled_back;
  const rollout_verdict at_end = has_failed ? rollout_verdict::fail : rollout_verdict::pass;
  json out{{"phase", to_string(opening.phase)},
           {"step", opening.step + 1},
           {"steps", json::array()},
           {"since_ms", opening.since.count()},
           {"verdict", to_string(opening.splits() ? current.verdict : at_end)},
           {"reason", opening.splits() ? current.reason : opening.reason},
           {"objectives", opening.options.objectives},
           {"alerts", opening.options.alerts}};
  for (const rollout_step& step : opening.options.steps) out["steps"].push_back(step.percent);
  return out;
}

json gates_json(const rollouts_module& module) {
  json out{{"gates", json::array()}};
  const auto rules = module.gates().rules();
  auto openings = module.gates().openings();
  for (const auto& [name, rule] : *rules) {
    out["gates"].push_back({{"name", name},
                            {"state", rule.summary()},
                            {"off", rule.is_off},
                            {"share", rule.percent},
                            {"allowed", rule.allowed},
                            {"denied", rule.denied},
                            {"reason", rule.reason}});
    if (!rule.opening) continue;
    const gate_table::seen_opening& seen = openings[name];
    json& shown = out["gates"].back()["opening"] =
        opening_json(*rule.opening, seen.tally, *module.follower().state(), name);
    if (!seen.objection.empty()) shown.update({{"verdict", "fail"}, {"reason", seen.objection}});
  }
  return out;
}

result<json> change_gate(rollouts_module& module, gate_order::action kind,
                         const http_request& request) {
  result<gate_order> order =
      kind == gate_order::action::share ? share_order_in(request) : gate_order{kind};
  if (!order) return order.error();
  for (const auto& [name, value] : request.parameters) {
    if (name == "tenant") order->tenants.push_back(value);
  }
  if (auto problem = module.change_gate(parameter_of(request, "name"), *order, note_of(request)))
    return problem;
  return gates_json(module);
}

// The rest is OpenFeature's Remote Evaluation Protocol: https://github.com/open-feature/protocol

struct evaluation_context {
  std::string key = {};
  std::string tenant = {};
  json failure = {};
  bool is_malformed = false;  // Otherwise a failure concerns only the gates that need a context.
};

json failure_of(const char* code, const std::string& text) {
  return {{"errorCode", code}, {"errorDetails", text}};
}

// A whole number stands for its digits. From 2^53 on, a floating-point number may have lost some.
std::optional<std::string> identifier_in(const json& value, const std::string& fallback) {
  if (value.is_null()) return fallback;
  if (value.is_string()) return value.get<std::string>();
  if (value.is_number_integer()) return value.dump();
  if (!value.is_number()) return std::nullopt;
  const auto number = value.get<double>();
  if (std::trunc(number) != number || std::abs(number) >= 0x1p53) return std::nullopt;
  return std::to_string(static_cast<std::int64_t>(number));
}

evaluation_context context_in(const std::string& body) {
  const bool is_small = !check_json_limits(body, {.max_depth = 20, .max_values = 1000});
  json tree = is_small ? json::parse(body.empty() ? "{}" : body, nullptr, false) : json();
  if (!tree.is_object()) {
    return {
        .failure = failure_of("PARSE_ERROR", "the body is no JSON object of at most 1,000 values"),
        .is_malformed = is_small};
  }
  json& context = tree["context"];
  if (context.is_null() || context.is_object()) {
    const auto key = identifier_in(context["targetingKey"], "");
    const auto tenant = identifier_in(context["tenant"], key.value_or(""));
    if (key && tenant) return {*key, *tenant};
  }
  return {.failure =
              failure_of("INVALID_CONTEXT",
                         "targetingKey and tenant of the context are strings or whole numbers")};
}

// After an error, and in Go also for the reason DISABLED, the caller gets its own default, which may be true.
// So a gate that is the same for all answers STATIC, whatever the context is.
json evaluate(const std::string& name, const gate_rule& rule, const evaluation_context& context) {
  constexpr std::array reasons{"STATIC", "TARGETING_MATCH", "SPLIT", "STATIC"};  // by cause
  json out{{"key", name}};
  if (!context.failure.is_null() && !rule.is_same_for_all()) {
    out.update(context.failure);
    return out;
  }
  const auto [is_open, cause] = rule.decide(salt_of_gate(name), context.tenant, context.key);
  if (cause == gate_rule::cause::share && context.key.empty() && context.tenant.empty()) {
    out.update(failure_of("TARGETING_KEY_MISSING", "a share needs a targetingKey or a tenant"));
    return out;
  }
  out.update({{"value", is_open},
              {"reason", reasons.at(static_cast<std::size_t>(cause))},
              {"variant", is_open ? "on" : "off"}});
  return out;
}

http_response evaluate_flag(const gate_table& gates, const http_request& request) {
  const std::string name = request.path.substr(request.path.rfind('/') + 1);
  const auto rules = gates.rules();
  const auto rule = rules->find(name);
  const evaluation_context context = context_in(request.body);
  json out{{"key", name}};
  if (rule == rules->end()) {
    out.update(failure_of("FLAG_NOT_FOUND", "there is no such gate"));
    return json_response(out, 404);
  }
  out.update(context.is_malformed ? context.failure : evaluate(name, rule->second, context));
  return json_response(out, out.contains("errorCode") ? 400 : 200);
}

http_response evaluate_flags(const gate_table& gates, const http_request& request) {
  const evaluation_context context = context_in(request.body);
  if (context.is_malformed) return json_response(context.failure, 400);
  json out{{"flags", json::array()}};
  const auto rules = gates.rules();
  for (const auto& [name, rule] : *rules) out["flags"].push_back(evaluate(name, rule, context));
  http_response response = json_response(out);
  const std::string tag = concat({"\"", hex_number(salt_of_gate(response.body), 16), "\""});
  if (request.header("If-None-Match").value_or("").find(tag) != std::string_view::npos)
    response = {.status = 304};
  response.headers.emplace_back("ETag", tag);
  return response;
}

http_route flag_route(const gate_table& gates, const char* path, const char* description,
                      http_response (*answer)(const gate_table&, const http_request&)) {
  return {.method = "POST",
          .path = path,
          .name = "ofrep",
          .description = description,
          .access = http_access::local,
          .request_body = {http_content{}},
          .handler = [&gates, answer](
                         const http_request& request,
                         const http_responder& respond) { respond(answer(gates, request)); },
          .admits_readers = true,
          .decompresses = [](const http_request&) { return true; }};
}

}  // namespace

std::vector<http_route> gate_routes(rollouts_module& module) {
  using action = gate_order::action;
  std::vector<http_route> routes{
      {.path = "/v1/gates",
       .name = "gates",
       .description = "Returns the feature gates.",
       .access = http_access::viewer,
       .executor = http_executor::status,
       .handler = json_handler([&module](const http_request&) { return gates_json(module); })}};
  const auto add = [&](const char* name, action kind, const char* description,
                       std::vector<http_parameter> parameters) {
    parameters.insert(parameters.begin(),
                      {.name = "name", .description = "The gate.", .required = true});
    routes.push_back(order_route(concat({"/v1/gates/", name}), "gate_order", description,
                                 std::move(parameters),
                                 std::bind_front(change_gate, std::ref(module), kind)));
  };
  const http_parameter tenant{.name = "tenant", .description = "It may be repeated."};
  add("on", action::on, "Opens a gate, or allows tenants.", {tenant});
  add("off", action::off, "Closes a gate for all, or denies tenants.", {tenant});
  std::vector<http_parameter> to_share = opening_parameters();
  to_share.insert(to_share.begin(),
                  {{.name = "share", .description = "In percent.", .type = "number"}, tenant});
  add("share", action::share, "Opens a gate for a share of the tenants or keys.",
      std::move(to_share));
  add("remove", action::remove, "Removes the overrides of a gate.", {});
  routes.push_back(flag_route(module.gates(), "/ofrep/v1/evaluate/flags/{key}",
                              "Evaluates one gate for an OpenFeature provider.", evaluate_flag));
  routes.back().parameters.push_back({.name = "{key}", .description = "The name of the gate."});
  routes.push_back(flag_route(module.gates(), "/ofrep/v1/evaluate/flags",
                              "Evaluates all gates for an OpenFeature provider.", evaluate_flags));
  return routes;
}

}  // namespace troupe::rollouts
