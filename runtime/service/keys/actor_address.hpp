#pragma once

#include <troupe/actor_ref.hpp>

#include "runtime/service/own_service.hpp"

namespace troupe::detail {

/// Programs store its text, whose format has the version 1:
///
///   actor1:SERVICE:MEMBER:KEY
///
/// In each part, all bytes but letters, digits and `-_./!~@` are written as `%` and two hexadecimal digits.
struct actor_address {
  std::string service;
  std::string member;  // empty unless the actor stays on this member of a cluster
  std::string key;

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static result<actor_address> parse(std::string_view text);
};

/// What the actors of a node need of its cluster. Thread-safe.
class actor_network : public interface {
 public:
  /// The name of this node.
  [[nodiscard]] virtual const std::string& member() const = 0;
  /// For an actor whose service this node lacks, or that stays on another member.
  [[nodiscard]] virtual found_client client_of(const actor_address& address,
                                               const service_codecs& codecs) const = 0;
  /// For a spawned actor of this node. Returns `nullopt` if the watch need not outlast the node.
  [[nodiscard]] virtual std::optional<error> watch(entity_cell& watched,
                                                   const std::shared_ptr<service_client>& watcher,
                                                   const any_value& notice) const = 0;
  virtual void unwatch(const entity_cell& watched,
                       const std::shared_ptr<service_client>& watcher) const = 0;
};

/// See `actor_at`.
[[nodiscard]] found_client client_at(const service_names& services, std::string_view address,
                                     const service_codecs& codecs);

}  // namespace troupe::detail
