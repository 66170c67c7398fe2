#include "runtime/page/page_routes.hpp"

#include <troupe/support/text.hpp>

namespace troupe::page {

/// The files of this folder by name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

std::vector<http_route> page_routes() {
  const std::map<std::string_view, std::string> types{{".html", "text/html; charset=utf-8"},
                                                      {".css", "text/css; charset=utf-8"},
                                                      {".js", "text/javascript; charset=utf-8"},
                                                      {".svg", "image/svg+xml"}};
  std::vector<http_route> routes;
  for (const auto& [name, content] : page_files()) {
    const http_response file{.content_type = types.at(name.substr(name.rfind('.'))),
                             .body = std::string(content)};
    routes.push_back(
        {.path = name == "index.html" ? "/" : concat({"/page/", name}),
         .name = "page",
         .description = "Shows the node and analyses captures in a browser.",
         .access = http_access::anybody,
         .executor = http_executor::event_loop,
         .response_body = {{file.content_type}},
         .handler = [file](const http_request&, const http_responder& respond) { respond(file); }});
  }
  return routes;
}

}  // namespace troupe::page
