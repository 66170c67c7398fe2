#include "chaos/engine/system/fault_target.hpp"

#include <troupe/support/enum_named.hpp>

#include <algorithm>

namespace troupe::chaos {

std::string fault_target::text() const {
  std::string out("n");
  return out.append(std::to_string(node)).append("/").append(path);
}

std::string_view to_string(actor_kind kind) noexcept {
  switch (kind) {
    case actor_kind::supervisor: return "supervisor";
    case actor_kind::router: return "router";
    case actor_kind::coordinator: return "coordinator";
    case actor_kind::worker: return "worker";
    case actor_kind::shard: return "shard";
    case actor_kind::breaker: return "breaker";
    case actor_kind::monitor: return "monitor";
    case actor_kind::ingress: return "entrance";
    case actor_kind::program: return "program";
    case actor_kind::link: return "link";
  }
  return "unknown";
}

std::optional<actor_kind> kind_named(std::string_view name) noexcept {
  return enum_named(name, all_kinds);
}

actor_kind kind_of(std::string_view path) noexcept {
  const auto contains = [&](std::string_view part) { return path.find(part) != path.npos; };
  if (path.ends_with("/router")) return actor_kind::router;
  if (contains("/workers/")) return actor_kind::worker;
  if (contains("coordinators/")) return actor_kind::coordinator;
  if (path.starts_with("cache/") || path.ends_with("/policies/cache")) return actor_kind::shard;
  if (path.starts_with("resilience/") || path.ends_with("/policies/breaker"))
    return actor_kind::breaker;
  if (path.starts_with("sla/")) return actor_kind::monitor;
  if (path.ends_with("/entrance")) return actor_kind::ingress;
  return actor_kind::supervisor;
}

namespace {

constexpr std::string_view link_prefix = "link/to-n";

}  // namespace

fault_target link_target(std::uint32_t from, std::uint32_t to) {
  return {from, std::string(link_prefix) + std::to_string(to), actor_kind::link};
}

std::uint32_t link_destination(const fault_target& link) {
  return static_cast<std::uint32_t>(std::stoul(link.path.substr(link_prefix.size())));
}

}  // namespace troupe::chaos
