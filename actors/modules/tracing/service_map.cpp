#include "actors/modules/tracing/service_map.hpp"

#include <map>

namespace troupe::tracing {

std::vector<service_link> map_services(const trace_sequence& traces) {
  std::map<std::pair<std::string_view, std::string_view>, service_link> links;
  traces.for_each([&](const trace_tree& tree) {
    for (const tree_span& each : tree.spans) {
      const std::string_view caller = each.depth == 0 ? "" : tree.spans[each.parent].service;
      if (caller == each.service || each.is_orphan) continue;
      service_link& link = links[{caller, each.service}];
      link.calls += tree.weight;
      link.failed += each.data.has_failed() ? tree.weight : 0;
    }
  });
  std::vector<service_link> out;
  out.reserve(links.size());
  for (const auto& [ends, link] : links)
    out.push_back({std::string(ends.first), std::string(ends.second), link.calls, link.failed});
  return out;
}

}  // namespace troupe::tracing
