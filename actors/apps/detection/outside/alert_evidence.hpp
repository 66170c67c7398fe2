#pragma once

#include "actors/apps/detection/base/engine.hpp"

namespace troupe::detection {

/// What the network's past says about the hosts of an alert.
struct alert_context {
  bool is_source_home = false;
  bool is_target_home = false;
  bool is_source_resolver = false;
};

/// Turns an alert of Suricata or a notice of Zeek into evidence. `record` must have one. Evidence is about the
/// source of a flow, so the record's key is turned if its target is the infected host or the attacker.
[[nodiscard]] evidence evaluate_alert(flow_record& record, const alert_context& context);

}  // namespace troupe::detection
