#include "runtime/http/route_table.hpp"

#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <set>

#include "runtime/grpc/server/grpc_channel.hpp"
#include "runtime/http/openapi.hpp"
#include "runtime/http/path_pattern.hpp"
#include "runtime/http/responses.hpp"
#include "runtime/shared/reserved_names.hpp"

namespace troupe::http {
namespace {

bool matches(const http_route& route, std::string_view path) {
  if (route.path.find('{') == std::string::npos) return route.path == path;
  return match_path(route.path, path).has_value();
}

std::string parameter_names(const http_route& route) {
  std::vector<std::string> names;
  for (const http_parameter& parameter : route.parameters) {
    if (!describes_path(parameter)) names.push_back(parameter.name);
  }
  return names.empty() ? "none" : join(names, ", ");
}

auto find_in_query(const std::vector<http_parameter>& known, std::string_view name) {
  return std::ranges::find_if(known, [name](const http_parameter& parameter) {
    return parameter.name == name && !describes_path(parameter);
  });
}

// A route with this schema belongs to a protocol whose errors are texts, as are those of the paths below it.
bool has_text_errors(const http_route& route, std::string_view path) {
  return route.schemas.contains("TextError") &&
         (matches(route, path) || path.starts_with(route.path + '/'));
}

// Returns an empty text if the route is valid.
std::string defect_of(const http_route& route) {
  constexpr std::array methods{"GET", "POST", "PUT", "PATCH", "DELETE"};
  if (std::ranges::find(methods, route.method) == methods.end()) {
    return "the method must be one of " + join(methods, ", ");
  }
  if (!is_path_pattern(route.path)) {
    return "a path begins with / and consists of letters, digits and /-._~, and of different parts "
           "such as /{id}";
  }
  if (route.name.empty() || !route.handler) return "it needs a name and a handler";
  if (route.max_time <= duration{0}) return "max_time must be above 0";
  return check_schemas(route).text;
}

// The page needs all of its files, and a served model is there because the user has asked for it.
bool precedes_patterns(const http_route& route) {
  return is_page_asset(route) || route.path.starts_with("/v1/services") ||
         route.path.starts_with("/v2");
}

}  // namespace

error route_table::add(http_route route, bool is_built_in) {
  auto defect = defect_of(route);
  const bool yields =
      is_built_in && !reserved::routes.contains(concat({route.method, ":", route.path}));
  const std::lock_guard hold(lock_);
  const auto known = std::ranges::find_if(routes_, [&](const entry& each) {
    return each.route->method == route.method && each.route->path == route.path;
  });
  const bool is_taken = known != routes_.end();
  if (is_taken && (known->is_built_in == is_built_in || !(yields || known->yields)))
    defect = "it exists already";
  if (!defect.empty()) {
    return {errc::bad_config, concat({"route ", route.method, " ", route.path, ": ", defect})};
  }
  if (is_taken && yields) return {};
  if (is_taken) {
    replaced_.push_back(known->route);
    routes_.erase(known);
  }
  routes_.push_back({std::make_shared<const http_route>(std::move(route)), is_built_in, yields});
  ++revision_;
  return {};
}

route_ptr route_table::find(std::string_view method, std::string_view path) const {
  if (method == "HEAD") method = "GET";
  const std::lock_guard hold(lock_);
  route_ptr yielding;
  for (const auto& [route, is_built_in, yields] : routes_) {
    if (yielding && is_built_in) continue;
    if (route->method != method || !matches(*route, path) || is_grpc_route(*route)) continue;
    if (!yields || precedes_patterns(*route)) return route;
    yielding = route;
  }
  return yielding;
}

http_response route_table::explain_missing(std::string_view path) const {
  std::set<std::string> paths;
  std::vector<std::string> methods;
  bool is_text = false;
  for (const auto& route : all()) {
    if (is_grpc_route(*route)) continue;
    if (!is_page_asset(*route)) paths.insert(route->path);
    is_text = is_text || has_text_errors(*route, path);
    const std::string method = route->method == "GET" ? "GET, HEAD" : route->method;
    if (matches(*route, path) && std::ranges::find(methods, method) == methods.end())
      methods.push_back(method);
  }
  const auto allowed = join(methods, ", ");
  const std::string text = methods.empty() ? "no such path; there are " + join(paths, ", ")
                                           : "this path answers only " + allowed;
  auto response =
      methods.empty() ? rejection(404, text) : rejection(405, text, {{"Allow", allowed}});
  if (is_text) response.body = nlohmann::json{{"error", text}}.dump();
  return response;
}

std::vector<route_ptr> route_table::all() const {
  const std::lock_guard hold(lock_);
  std::vector<route_ptr> out(routes_.size());
  std::ranges::transform(routes_, out.begin(), &entry::route);
  return out;
}

error check_parameters(const http_route& route, const http_request& request) {
  const auto reject = [](std::string_view name, std::string_view reason) {
    return error{errc::bad_input, concat({"parameter \"", name, "\": ", reason})};
  };
  const auto& known = route.parameters;
  for (const auto& [name, value] : request.parameters) {
    const auto parameter = find_in_query(known, name);
    // Monitors append parameters to get past caches.
    if (parameter == known.end() && route.method == "GET") continue;
    if (parameter == known.end()) {
      return reject(name, "it is not known; there are " + parameter_names(route));
    }
    const auto& choices = parameter->choices;
    if (!choices.empty() && std::ranges::find(choices, value) == choices.end()) {
      return reject(name, "expected one of " + join(choices, ", "));
    }
  }
  for (const auto& parameter : known) {
    if (parameter.required && !describes_path(parameter) && !request.parameter(parameter.name)) {
      return reject(parameter.name, "it is missing. " + parameter.description);
    }
  }
  return {};
}

}  // namespace troupe::http
