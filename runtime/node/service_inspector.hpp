#pragma once

#include <troupe/interface.hpp>

#include "runtime/node/mailbox_ranking.hpp"

namespace troupe::detail {

/// One version of a service on this node.
struct inspected_service {
  std::string path;     // in the supervision tree: "services/pricing@2.0"
  std::string service;  // "pricing"
  std::string version;
  bool is_shadow = false;
  bool serves_program = true;  // see `service_roster::branch`
  std::size_t ejected_workers = 0;
  std::size_t keys = 0;  // that live, with spawned actors
};

/// The module whose services an operator can look into. Its functions send no message, so they also work while handlers hang.
class service_inspector : public interface {
 public:
  [[nodiscard]] virtual std::vector<inspected_service> inspect_services() const = 0;
  /// Offers the mailboxes of all keys. Its time grows with their number, so it is not for a thread of the pool.
  virtual void rank_keys(mailbox_ranking& ranking) const = 0;
};

}  // namespace troupe::detail
