#pragma once

#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/cluster/calls/outgoing_sends.hpp"
#include "runtime/cluster/calls/send_link.hpp"

namespace troupe::cluster {

class link;

/// The way to one service on one member.
struct route {
  std::shared_ptr<link> way;  // null if only the cluster's actor can bring a message there
  std::string member;
  std::uint64_t name_hash = 0;
  std::uint32_t capacity = 0;
  std::size_t max_attempts = 1;
  std::size_t max_attempts_of_items = 1;
  send_routes::stream_route for_sends = {};  // Its way is null unless the member takes a stream.
};

struct service_routes {
  std::vector<route> providers = {};  // without standbys
  std::vector<route> owners = {};     // of keys
  bool is_keyed = false;
  bool is_stored = false;  // on any member
  bool is_stateless = false;

  /// Whether only one actor or service can get this call, and a link could carry it.
  [[nodiscard]] bool has_one_receiver(const wire::Call& call) const {
    return !is_stored && (is_keyed || !call.target().empty() || providers.size() < 2);
  }
  /// For such a call. It is null unless a link leads to its receiver now.
  [[nodiscard]] const route* find(const wire::Call& call, const std::string& key) const;
};

/// Where services and keys live. The cluster's actor publishes a new one after each change, and any thread reads it.
struct route_table final : send_routes {
  /// Returns null if the member has no link.
  using link_finder = std::function<std::shared_ptr<link>(const std::string& member)>;

  route_table() = default;
  route_table(membership& members, service_directory& directory, const link_finder& link_to);

  /// Null for a service that no member offers.
  [[nodiscard]] const service_routes* find(const std::string& service) const {
    const auto found = services.find(service);
    return found == services.end() ? nullptr : &found->second;
  }
  [[nodiscard]] const stream_route* find_stream(const wire::Call& call,
                                                const std::string& key) const override;
  [[nodiscard]] bool is_balanced(const std::string& service) const override;

  std::string self;
  std::uint64_t node_id = 0;
  std::unordered_map<std::string, service_routes> services;
  std::unordered_map<std::string, wire::Offer::Kind> own_offers;
};

}  // namespace troupe::cluster
