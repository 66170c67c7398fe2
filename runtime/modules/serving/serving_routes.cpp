#include "runtime/modules/serving/serving_routes.hpp"

#include <troupe/http_streaming.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>

#include "runtime/modules/serving/handler_traits.hpp"
#include "runtime/modules/serving/model_responses.hpp"

namespace troupe::serving {
namespace {

constexpr const char* query_type = "application/x-www-form-urlencoded";
constexpr std::size_t small_body_bytes = 16U << 10U;

enum class body_form : std::uint8_t { json, bytes, message, upload, query, unsupported };

bool takes_body(std::string_view method) {
  return method == "POST" || method == "PUT" || method == "PATCH";
}

std::string_view media_type_of(const http_request& request) {
  const std::string_view content_type = request.header("Content-Type").value_or("");
  return trimmed(content_type.substr(0, content_type.find(';')));
}

body_form body_form_of(const http_request& request, const handler_options& declared) {
  if (!takes_body(request.method)) return body_form::query;
  const std::string_view type = media_type_of(request);
  if (equal_ignoring_case(type, json_type)) return body_form::json;
  if (equal_ignoring_case(type, message_type)) return body_form::message;
  if (equal_ignoring_case(type, bytes_type)) return body_form::bytes;
  const auto matches = [&](std::string_view pattern) {
    const std::size_t star = pattern.find('*');
    return equal_ignoring_case(type.substr(0, star), pattern.substr(0, star));
  };
  return std::ranges::any_of(declared.upload_types, matches) ? body_form::upload
                                                             : body_form::unsupported;
}

// A handler of bytes may decode them itself, so it has to ask.
bool needs_decompression(const served_model& model, const http_request& request) {
  const std::string_view type = media_type_of(request);
  return model.handler->declared().decompresses ||
         std::ranges::any_of(
             std::array{json_type, message_type, query_type, "multipart/form-data"},
             [type](const char* parsed) { return equal_ignoring_case(type, parsed); });
}

http_response unsupported_type(const served_model& model) {
  const std::vector<std::string>& uploads = model.handler->declared().upload_types;
  http_response out = error_response(
      {errc::bad_input,
       concat({"Content-Type must be ", join(uploads, ", "), uploads.empty() ? "" : ", ", json_type,
               ", ", bytes_type, " or ", message_type,
               model.platform == "trees" ? "" : "; `troupe serve --accept TYPE` allows others"})});
  out.status = 415;
  return out;
}

// The values of a repeated header are joined as in RFC 9110, section 5.3.
std::map<std::string, std::string> chosen_headers(const http_request& request,
                                                  const std::vector<std::string>& names) {
  std::map<std::string, std::string> out;
  for (const std::string& chosen : names) {
    for (const auto& [name, value] : request.headers) {
      if (!equal_ignoring_case(name, chosen)) continue;
      if (const auto [entry, is_first] = out.emplace(chosen, value); !is_first)
        entry->second.append(chosen == "cookie" ? "; " : ", ").append(value);
    }
  }
  return out;
}

// The server has decoded the query. As a form again, it gets the types of the handler.
std::string query_as_form(const http_request& request) {
  std::string out;
  const auto append = [&out](std::string_view text, char end) {
    for (const char letter : text) {
      switch (letter) {
        case '%': out += "%25"; break;
        case '&': out += "%26"; break;
        case '+': out += "%2B"; break;
        case ';': out += "%3B"; break;
        case '=': out += "%3D"; break;
        default: out += letter;
      }
    }
    out += end;
  };
  for (const auto& [name, value] : request.parameters) {
    if (name == "deadline_ms") continue;
    append(name, '=');
    append(value, '&');
  }
  return out;
}

// No header of HTTP has such a name.
void add_own_path(payload& content, const std::string& path, const http_request& request) {
  content.headers.emplace(":method", request.method == "HEAD" ? "GET" : request.method);
  content.headers.emplace(":path", path);
  for (const auto& [name, value] : request.path_parameters)
    content.headers.emplace(concat({"/", name}), value);
}

// The worker parses JSON and forms, so the node need not.
result<payload> take_payload(http_request& request, body_form form,
                             const handler_options& declared) {
  if (form == body_form::query) request.body = query_as_form(request);
  const payload::form kind = form == body_form::json ? payload::form::json : payload::form::bytes;
  result<payload> out = form == body_form::message ? payload::parse(request.body)
                                                   : payload{kind, std::move(request.body)};
  if (!out) return out;
  const std::size_t max_values = declared.max_json_values;
  if (out->kind == payload::form::json && max_values > 0 && out->body.size() > max_values) {
    if (const error excess = check_json_limits(out->body, {UINT32_MAX, max_values}))
      return error{excess.code, concat({excess.text, ", or raise serving.max_json_values"})};
  }
  // Those in a message are replaced, since a proxy in front may vouch for a header.
  out->headers = chosen_headers(request, declared.headers);
  out->content_type = form == body_form::upload ? request.header("Content-Type").value_or("") : "";
  if (form == body_form::query) out->content_type = query_type;
  return out;
}

result<duration> time_for(const http_request& request, duration max_time) {
  const auto text = request.parameter("deadline_ms");
  if (!text) return max_time;
  const auto milliseconds = parse_number<std::uint32_t>(*text).value_or(0);
  if (milliseconds == 0)
    return error{errc::bad_input, "parameter \"deadline_ms\": expected a whole number above 0"};
  return std::min<duration>(std::chrono::milliseconds(milliseconds), max_time);
}

// It is empty unless the caller has asked for more time than it gets.
std::string hint_on_limit(const served_model& model, const http_request& request) {
  const auto text = request.parameter("deadline_ms");
  if (!text || *time_for(request, duration::max()) <= model.deadline) return {};
  return concat(
      {"; deadline_ms cannot exceed the deadline of the service: raise --deadline, or services.",
       model.name, ".deadline"});
}

// A small response is not worth a change of threads.
bool is_small(const detail::any_result& outcome) {
  if (!outcome) return true;
  const auto& value = *static_cast<const payload*>(outcome->get());
  std::size_t bytes = value.body.size();
  for (const tensor& each : value.tensors) bytes += each.data.size();
  return bytes <= small_body_bytes;
}

// `own_path` is empty for the route below /v1/services.
void call_model(const served_model& model, const std::string& own_path, http_request request,
                const http_responder& respond) {
  const body_form form = body_form_of(request, model.handler->declared());
  if (form == body_form::unsupported) return respond(unsupported_type(model));
  const bool is_message = form == body_form::message;
  const result<duration> time = time_for(request, model.deadline);
  if (!time) return respond(error_response(time.error()));
  result<payload> content = take_payload(request, form, model.handler->declared());
  if (!content) return respond(error_response(content.error()));
  if (!own_path.empty()) add_own_path(*content, own_path, request);
  const time_point deadline = request.received + *time;
  // The service responds by its deadline. The server steps in only if the node is stuck.
  respond.expire_at(deadline + std::chrono::milliseconds(500));
  const auto attributes = std::make_shared<call_attributes>(request.idempotent_attributes());
  attributes->receipt = std::make_shared<call_receipt>();
  detail::outgoing_request call{.content = detail::to_any(*std::move(content)),
                                .deadline = deadline,
                                .id = request.id,
                                .trace = request.trace,
                                .attributes = attributes};
  if (model.handler->streams()) {
    return detail::respond_with_chunks(*model.calls.client(), std::move(call), request, respond,
                                       chunk_format_of(is_message, attributes->receipt));
  }
  model.calls.client()->send(
      std::move(call), [respond, is_message, receipt = attributes->receipt,
                        hint = hint_on_limit(model, request)](const detail::any_result& outcome) {
        if (!outcome && outcome.error().code == errc::deadline_exceeded && !hint.empty()) {
          error explained = outcome.error();
          explained.text += hint;
          return respond(response_of(explained, is_message, *receipt));
        }
        if (is_small(outcome)) return respond(response_of(outcome, is_message, *receipt));
        respond.resume([=] { respond(response_of(outcome, is_message, *receipt)); });
      });
}

nlohmann::json tensors_as_json(const std::vector<tensor_description>& tensors) {
  nlohmann::json out = nlohmann::json::array();
  for (const auto& [name, datatype, shape] : tensors)
    out.push_back({{"name", name}, {"datatype", datatype}, {"shape", shape}});
  return out;
}

http_response list_models(const serving_handle& served) {
  nlohmann::json models = nlohmann::json::array();
  for (const served_model& model : served.models()) {
    const served_model_status status = served.status(model);
    models.push_back({{"name", model.name},
                      {"platform", model.platform},
                      {"active", status.active},
                      {"versions", status.versions},
                      {"ready", status.problem.empty()},
                      {"problem", status.problem},
                      {"inputs", tensors_as_json(model.inputs)},
                      {"outputs", tensors_as_json(model.outputs)}});
  }
  const nlohmann::json page{{"services", models}};
  return {.body = page.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)};
}

http_route route_of(const serving_handle& served, const served_model& model) {
  const std::vector<http_content> forms{{json_type}, {bytes_type}, {message_type}};
  std::vector<http_content> request_forms = forms;
  for (const std::string& type : model.handler->declared().upload_types)
    request_forms.push_back({type});
  const auto add_schemas = [&served, &model](http_route& route) {
    if (model.platform == "python")
      model.handler->describe(route, served.status(model).active, "services." + model.name);
  };
  return {.method = "POST",
          .path = concat({"/v1/services/", model.name}),
          .name = concat({"services/", model.name}),
          .description = concat({"Calls the model ", model.name, "."}),
          .access = model.access,
          .parameters = {{.name = "deadline_ms",
                          .description = "Shortens the time that the call may take.",
                          .type = "integer"}},
          .request_body = request_forms,
          .response_body = forms,
          .handler = std::bind_front(call_model, std::cref(model), std::string()),
          .on_overload = [client = model.calls.client()] { client->count_rejection(); },
          .awaits_services = true,
          .cancels_calls = true,
          .admits_readers = true,
          .inline_below_bytes = small_body_bytes,
          .describe = add_schemas,
          .admits_origins = true,
          .decompresses = std::bind_front(needs_decompression, std::cref(model))};
}

void add_routes(std::vector<http_route>& routes, const serving_handle& served,
                const served_model& model) {
  routes.push_back(route_of(served, model));
  for (const auto& [method, path] : model.handler->declared().paths) {
    http_route& own = routes.emplace_back(route_of(served, model));
    own.method = method;
    own.path = path;
    own.handler = std::bind_front(call_model, std::cref(model), path);
    if (!takes_body(method)) own.request_body.clear();
  }
}

}  // namespace

std::vector<http_route> serving_routes(const serving_handle& served) {
  std::vector<http_route> routes{
      {.path = "/v1/services",
       .name = "services",
       .description = "Returns the served models, with their versions and whether they are ready.",
       .access = http_access::local,
       .executor = http_executor::status,
       .handler = [&served](const http_request&, const http_responder& respond) {
         respond(list_models(served));
       }}};
  for (const served_model& model : served.models()) add_routes(routes, served, model);
  return routes;
}

}  // namespace troupe::serving
