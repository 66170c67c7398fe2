#include "runtime/page/page_routes.hpp"

#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>
#include <stdexcept>

#include "runtime/report/svg_chart.hpp"

namespace troupe::page {

/// The files of this folder by name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

namespace {

using file_map = std::map<std::string, std::string>;

// Empty for a file of another type.
std::string content_type_of(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  return name.ends_with(".svg") ? "image/svg+xml" : "";
}

void add_tab(const std::string& module, const page_tab& tab, file_map& files) {
  const auto reject = [&](std::string_view file, std::string_view reason) {
    throw std::runtime_error(
        concat({"module '", module, "', file ", file, " of its tab: ", reason}));
  };
  const auto& id = tab.id;
  if (!tab.files.contains(id + ".html")) reject(id + ".html", "it is missing");
  for (const auto& [name, content] : tab.files) {
    if (content_type_of(name).empty()) reject(name, "it must end in .html, .css, .js or .svg");
    if (!files.emplace(name, content).second) reject(name, "the page has one of this name already");
  }
  auto& index = files.at("index.html");
  if (tab.files.contains(id + ".css"))
    index.insert(index.find("</head>"),
                 concat({R"(<link rel="stylesheet" href="page/)", id, ".css\">\n"}));
  if (tab.files.contains(id + ".js"))
    index.insert(index.find("</head>"),
                 concat({R"(<script type="module" src="page/)", id, ".js\"></script>\n"}));
  index.insert(index.find("</nav>"),
               concat({"<a href=\"#", id, "\">", report::html_escaped(tab.title), "</a>\n"}));
  index.insert(index.rfind("</main>"), concat({"<div id=\"", id, "-view\" hidden>\n",
                                               tab.files.at(id + ".html"), "</div>\n"}));
}

http_route caller_route() {
  return {.path = "/v1/caller",
          .name = "page",
          .description = "Returns the role and the projects of the request's token.",
          .access = http_access::local,
          .executor = http_executor::event_loop,
          .response_body = {{.schema = "Caller"}},
          .schemas = {{"Caller", R"({"type": "object", "required": ["role", "projects"],
            "properties": {
              "role": {"enum": ["anybody", "viewer", "operator", "admin"]},
              "projects": {"type": "array", "items": {"type": "string"},
                           "description": "To which the token is limited; empty means all."}}})"}},
          .handler =
              [](const http_request& request, const http_responder& respond) {
                using nlohmann::json;
                const json body{{"role", to_string(request.role)}, {"projects", request.projects}};
                respond({.body = body.dump(-1, ' ', false, json::error_handler_t::replace) + '\n'});
              },
          .is_traced = false,
          .admits_limited_tokens = true};
}

}  // namespace

std::vector<http_route> page_routes(std::span<const module_declaration* const> modules) {
  file_map files;
  for (const auto& [name, content] : page_files()) files.emplace(name, content);
  for (const auto* module : modules) {
    for (const auto& tab : module->tabs) add_tab(module->name, tab, files);
  }
  std::vector<http_route> routes;
  for (const auto& [name, content] : files) {
    const http_response file{.content_type = content_type_of(name), .body = content};
    routes.push_back(
        {.path = name == "index.html" ? "/" : concat({"/page/", name}),
         .name = "page",
         .description = "Shows the node in a browser.",
         .access = http_access::anybody,
         .executor = http_executor::event_loop,
         .response_body = {{file.content_type}},
         .handler = [file](const http_request&, const http_responder& respond) { respond(file); },
         .is_traced = false});
  }
  routes.push_back(caller_route());
  return routes;
}

}  // namespace troupe::page
