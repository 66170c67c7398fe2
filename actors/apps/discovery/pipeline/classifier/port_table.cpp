#include "actors/apps/discovery/pipeline/classifier/port_table.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace troupe::classifier {
namespace {

constexpr port_variant port_variants[] = {{"LLMNR", "DNS", 5355},
                                          {"MDNS", "DNS", 5353}};  // RFC 4795, RFC 6762

}  // namespace

std::vector<port_use> learn_ports(std::span<const flow_origin> flows) {
  std::map<std::pair<std::uint16_t, std::uint8_t>, std::set<std::uint32_t>> captures;
  for (const auto& flow : flows)
    if (flow.port != 0) captures[{flow.port, flow.label}].insert(flow.capture);
  std::vector<port_use> table;
  table.reserve(captures.size());
  for (const auto& [key, numbers] : captures)
    table.push_back({key.first, key.second,
                     static_cast<std::uint8_t>(std::min<std::size_t>(numbers.size(), 255))});
  return table;
}

std::vector<port_use> uses_of(std::span<const port_use> table, const flow_opening& opening) {
  std::vector<port_use> uses;
  for (const auto port : {std::ranges::min(opening.ports), std::ranges::max(opening.ports)}) {
    const auto range = std::equal_range(table.begin(), table.end(), port_use{port},
                                        [](port_use a, port_use b) { return a.port < b.port; });
    for (const auto& use : std::span(range.first, range.second))
      if (std::ranges::count(uses, use.label, &port_use::label) == 0) uses.push_back(use);
  }
  return uses;
}

std::string_view format_label(std::string_view label) {
  const auto* variant = std::ranges::find(port_variants, label, &port_variant::name);
  return variant == std::end(port_variants) ? label : variant->format;
}

const port_variant* variant_of(std::string_view format, const flow_opening& opening) {
  // With a well-known port on the other side, the variant's port is a client's choice.
  if (std::ranges::min(opening.ports) < 1024) return nullptr;
  for (const auto& variant : port_variants)
    if (variant.format == format && std::ranges::count(opening.ports, variant.port) > 0)
      return &variant;
  return nullptr;
}

}  // namespace troupe::classifier
