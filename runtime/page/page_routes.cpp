#include "runtime/page/page_routes.hpp"

#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>
#include <set>
#include <stdexcept>

#include "runtime/report/svg_chart.hpp"
#include "runtime/shared/reserved_names.hpp"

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

// The files of the program's tabs to which built-in ones yield.
std::set<std::string> own_files(std::span<const module_declaration* const> modules) {
  std::set<std::string> names;
  for (const module_declaration* module : modules) {
    if (module->is_built_in) continue;
    for (const page_tab& tab : module->tabs) {
      for (const auto& [name, content] : tab.files)
        if (!reserved::page_files.contains(name)) names.emplace(name);
    }
  }
  return names;
}

// Gives built-in files another name, also where they refer to each other.
file_map avoiding(const std::set<std::string>& taken,
                  const std::map<std::string_view, std::string_view>& built_in) {
  file_map files;
  constexpr std::string_view prefix = "troupe-";
  for (const auto& [name, content] : built_in) {
    std::string text(content);
    for (const std::string& renamed : taken) {
      const std::string reference = concat({"/", renamed});
      for (std::size_t offset = text.find(reference); offset != std::string::npos;
           offset = text.find(reference, offset + 1))
        text.insert(offset + 1, prefix);
    }
    files[concat({taken.contains(std::string(name)) ? prefix : "", name})] = std::move(text);
  }
  return files;
}

// A tab is left out if the program has one of the files that are named after it.
void add_built_in_tab(const std::string& module, page_tab tab, const std::set<std::string>& taken,
                      file_map& files) {
  for (const char* ending : {".html", ".css", ".js"}) {
    if (tab.files.contains(tab.id + ending) && taken.contains(tab.id + ending)) return;
  }
  const file_map renamed = avoiding(taken, tab.files);
  tab.files = {renamed.begin(), renamed.end()};
  add_tab(module, tab, files);
}

// Moves the files of the tabs that each node has out of those of the page, so that they yield like the tabs of modules.
std::vector<page_tab> take_node_tabs(std::map<std::string_view, std::string_view>& files) {
  std::vector<page_tab> tabs{
      {"workers", "Workers", {}}, {"actors", "Actors", {}}, {"log", "Log", {}}};
  for (page_tab& tab : tabs) {
    for (const char* ending : {".html", ".js"}) tab.files.insert(files.extract(tab.id + ending));
  }
  return tabs;
}

http_route caller_route(const char* path) {
  return {.path = path,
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
  const std::set<std::string> taken = own_files(modules);
  std::map<std::string_view, std::string_view> built_in = page_files();
  const std::vector<page_tab> node_tabs = take_node_tabs(built_in);
  file_map files = avoiding(taken, built_in);
  for (const page_tab& tab : node_tabs) add_built_in_tab("node", tab, taken, files);
  for (const auto* module : modules) {
    for (const auto& tab : module->tabs) {
      if (module->is_built_in) {
        add_built_in_tab(module->name, tab, taken, files);
      } else {
        add_tab(module->name, tab, files);
      }
    }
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
  routes.push_back(caller_route("/v1/caller"));
  routes.push_back(caller_route("/page/caller"));  // The program may replace the first.
  return routes;
}

}  // namespace troupe::page
