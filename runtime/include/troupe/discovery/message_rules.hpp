#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/interface.hpp>

namespace troupe {

/// Further rules for the level `enterprise` of the validator.
struct message_rules {
  /// Returns the rules that one message of the group breaks; the validator fills in `message` and
  /// `level`. It is called on several threads at once. Results are cached, so they may depend only
  /// on what `hash_of` covers, which excludes addresses.
  std::function<std::vector<violation>(const traffic_group&, const message&)> check = {};
  /// Differs for different rules, and is the same on each node. It is part of the key in caches.
  std::uint64_t fingerprint = 0;
};

/// What the module "discovery" offers to other modules: `node.find<validator_hook>()`.
class validator_hook : public interface {
 public:
  /// Replaces the rules, also for open requests that have not reached the validator. Null removes
  /// them. Thread-safe.
  virtual void set_message_rules(std::shared_ptr<const message_rules> rules) = 0;
};

}  // namespace troupe
