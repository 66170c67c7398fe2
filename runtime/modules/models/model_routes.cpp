#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include "runtime/modules/models/models_module.hpp"

namespace troupe::models {
namespace {

using json = nlohmann::ordered_json;
using role_map = version_source_handle::role_map;

http_handler json_handler(std::function<result<json>(const http_request&)> answer) {
  return [answer = std::move(answer)](const http_request& request, const http_responder& respond) {
    const result<json> body = answer(request);
    if (!body) return respond(order_error_response(body.error(), request));
    respond({.body = body->dump(-1, ' ', false, json::error_handler_t::replace) + '\n'});
  };
}

std::string parameter_of(const http_request& request, std::string_view name) {
  return std::string(request.parameter(name).value_or(""));
}

order_note note_of(const http_request& request) {
  return {parameter_of(request, "reason"), request.user};
}

json version_json(const version_row& row, const catalogue& stored, const role_map& roles) {
  const bool has_role = roles.contains(row.name) && roles.at(row.name).contains(row.version);
  json out{{"name", row.name},
           {"version", row.version},
           {"role", has_role ? roles.at(row.name).at(row.version) : "standby"},
           {"added_ms", row.added_ms},
           {"problem",
            (row.described ? stored.rules.admit(*row.described) : row.described.error()).text},
           {"metadata", json::object()},
           {"files", json::array()}};
  if (!row.described) return out;
  out["metadata"] = row.described->metadata;
  for (const manifest::file& file : row.described->files) {
    const auto proof = signature::parse(file.signature);
    out["files"].push_back({{"name", file.name},
                            {"bytes", file.bytes},
                            {"sha256", file.sha256},
                            {"key", proof ? key_id_of(proof->number) : ""}});
  }
  return out;
}

/// `check` may put another problem into each version.
result<json> list(const models_module& module,
                  const std::function<bool(const version_row&, json&)>& check) {
  const result<catalogue> stored = module.read();
  if (!stored) return stored.error();
  const trust& rules = stored->rules;
  json out{{"versions", json::array()},
           {"keys", json::array()},
           {"lowest_versions", rules.lowest_versions},
           {"requires_signatures", rules.requires_new_signatures()},
           {"max_bytes", rules.max_bytes}};
  const role_map roles = module.roles();
  for (const version_row& row : stored->versions) {
    if (row.is_removed) continue;
    json shown = version_json(row, *stored, roles);
    if (row.described && file_sets::is_listing(row.described->files))
      shown["folder"] = row.described->files.front().sha256;
    if (!check || check(row, shown)) out["versions"].push_back(std::move(shown));
  }
  for (const auto& [id, key] : rules.keys)
    out["keys"].push_back(
        {{"id", id}, {"key", key.line()}, {"revoked", rules.revoked.contains(id)}});
  return out;
}

result<json> verify(const models_module& module, const http_request& request) {
  const std::string name = parameter_of(request, "name");
  const std::string version = parameter_of(request, "version");
  result<json> out = list(module, [&](const version_row& row, json& shown) {
    if ((!name.empty() && row.name != name) || (!version.empty() && row.version != version))
      return false;
    shown["problem"] = module.verify(row.name, row.version).text;
    return true;
  });
  if (out && !name.empty() && out->at("versions").empty())
    return error{errc::bad_input,
                 "the registry has no such version; `models list` shows what it has"};
  return out;
}

void send_files(const models_module& module, const http_request& request,
                const http_responder& respond) {
  const auto model = module.fetch(parameter_of(request, "name"), parameter_of(request, "version"));
  auto package = model ? pack(*model) : model.error();
  if (!package) return respond(error_response(package.error()));
  respond({.content_type = "application/octet-stream", .body = *std::move(package)});
}

result<json> add_package(models_module& module, const http_request& request) {
  const result<model_version> model = unpack(request.body);
  if (!model) return model.error();
  const result<std::string> warning = module.add_with_warning(*model, note_of(request));
  if (!warning) return warning.error();
  result<json> out = list(module, {});
  if (out && !warning->empty()) (*out)["warning"] = *warning;
  return out;
}

result<json> begin_model_upload(const models_module& module, std::uint64_t body_limit_bytes,
                                const http_request& request) {
  const result<model_version> model = unpack(request.body);
  if (!model) return model.error();
  const result<bool> needs_files = module.begin_upload(*model);
  if (!needs_files) return needs_files.error();
  return json{{"key", sha256_of(model->files.front().bytes)},
              {"needs_files", *needs_files},
              {"piece_bytes", body_limit_bytes}};
}

result<json> write_model_piece(const models_module& module, const http_request& request) try {
  const auto index = parse_number<std::size_t>(parameter_of(request, "file"));
  const auto offset = parse_number<std::uint64_t>(parameter_of(request, "offset"));
  if (!index || !offset) return error{errc::bad_input, "file and offset are whole numbers"};
  module.content().write_piece(parameter_of(request, "key"), *index, *offset, request.body);
  return json::object();
} catch (const std::runtime_error& failure) {
  return error{errc::bad_input, failure.what()};
}

http_parameter required(const char* name, const char* description) {
  return {.name = name, .description = description, .required = true};
}

// They run with the executor `work`, so that they delay no rollback.
std::vector<http_route> model_upload_routes(models_module& module, const options& settings) {
  std::vector<http_route> routes{
      {.path = "/v1/models/add",
       .name = "model_order",
       .description = "Adds a version. The body is a line with its manifest, and then its files.",
       .parameters = {{.name = "reason", .description = "For the audit log."}},
       .handler = json_handler(std::bind_front(add_package, std::ref(module)))},
      {.path = "/v1/models/upload",
       .name = "model_order",
       .description = "Begins an upload to models.folder. The body is that of the later `add`, "
                      "whose one file lists the others.",
       .handler = json_handler(
           std::bind_front(begin_model_upload, std::cref(module), settings.http.body_limit_bytes))},
      {.path = "/v1/models/piece",
       .name = "model_order",
       .description = "Writes a piece of a file of an upload.",
       .parameters = {required("key", "As `upload` has returned it."),
                      required("file", "Its position in the listing, from 0."),
                      required("offset", "In bytes.")},
       .handler = json_handler(std::bind_front(write_model_piece, std::cref(module)))}};
  for (http_route& route : routes) {
    route.method = "POST";
    route.request_body = {{"application/octet-stream"}};
    route.max_time = std::chrono::hours(1);
  }
  return routes;
}

}  // namespace

std::vector<http_route> model_routes(models_module& module, const options& settings) {
  const http_parameter name = required("name", "The model.");
  const http_parameter version = required("version", "Its version.");
  std::vector<http_route> routes{
      {.path = "/v1/models",
       .name = "models",
       .description = "Returns the versions in the registry, and the keys that this node trusts.",
       .access = http_access::local,
       .handler = json_handler([&module](const http_request&) { return list(module, {}); })},
      {.path = "/v1/models/verify",
       .name = "models",
       .description = "Reads the stored files, and checks their hashes and signatures.",
       .parameters = {{.name = "name", .description = "Only this model."},
                      {.name = "version", .description = "Only this version."}},
       .max_time = std::chrono::hours(1),
       .handler = json_handler(std::bind_front(verify, std::cref(module)))},
      {.path = "/v1/models/files",
       .name = "models",
       .description = "Returns the verified files of a version, behind a line with their manifest.",
       .parameters = {name, version},
       .response_body = {{"application/octet-stream"}},
       .handler = std::bind_front(send_files, std::cref(module))}};
  const auto add = [&](const char* action, http_access access, const char* description,
                       std::vector<http_parameter> parameters,
                       error (*execute)(models_module&, const http_request&)) {
    const auto answer = [&module, execute](const http_request& request) -> result<json> {
      if (auto problem = execute(module, request)) return problem;
      return list(module, {});
    };
    parameters.push_back({.name = "reason", .description = "For the audit log."});
    routes.push_back({.method = "POST",
                      .path = concat({"/v1/models/", action}),
                      .name = "model_order",
                      .description = description,
                      .access = access,
                      .executor = http_executor::control,
                      .parameters = std::move(parameters),
                      .handler = json_handler(answer)});
  };
  std::ranges::move(model_upload_routes(module, settings), std::back_inserter(routes));
  add("remove", http_access::operator_, "Removes the files of a version.", {name, version},
      [](models_module& target, const http_request& request) {
        return target.remove(parameter_of(request, "name"), parameter_of(request, "version"),
                             note_of(request));
      });
  add("trust", http_access::admin, "Trusts the signatures of a key.",
      {required("key", "The public key: RW...")},
      [](models_module& target, const http_request& request) {
        return target.trust_key(parameter_of(request, "key"), note_of(request));
      });
  add("revoke", http_access::admin, "Revokes a key for good, and unloads what it has signed.",
      {required("id", "The id of the key.")},
      [](models_module& target, const http_request& request) {
        return target.revoke_key(parameter_of(request, "id"), note_of(request));
      });
  add("lowest", http_access::admin, "Sets the lowest version of a model that may be loaded.",
      {name, version}, [](models_module& target, const http_request& request) {
        return target.set_lowest_version(parameter_of(request, "name"),
                                         parameter_of(request, "version"), note_of(request));
      });
  return routes;
}

}  // namespace troupe::models
