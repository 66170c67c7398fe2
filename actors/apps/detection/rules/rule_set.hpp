#pragma once

#include <troupe/discovery/message_rules.hpp>

#include "actors/apps/detection/rules/condition.hpp"

namespace troupe::detection {

struct flow_rule {
  evidence reason = {};  // what it reports
  condition test = {};
};

/// The rules of docs/guides/detection_rules.md. They do not change, so threads can share them.
struct rule_set {
  std::vector<flow_rule> rules = {};
  std::uint64_t fingerprint = 0;           // of their texts
  std::vector<std::string> warnings = {};  // about rules that cannot fire; each names its line

  /// It abstains on a flow for which no rule can be decided.
  [[nodiscard]] findings evaluate(const flow_batch& batch) const;
};

using rule_set_ptr = std::shared_ptr<const rule_set>;

/// Returns the rules that read payload, for `validator_hook`. They see each whole message with its
/// ports and transport; all else is unknown there.
[[nodiscard]] std::shared_ptr<const message_rules> message_rules_of(const rule_set_ptr& rules);

}  // namespace troupe::detection
