#pragma once

#include "actors/apps/detection/base/engine.hpp"

namespace troupe::detection {

struct example_flow {
  flow_key key = {};
  traffic_time start{0};
  std::string protocol = {};
  std::shared_ptr<const feature_row> features = {};  // null for a message of a learned protocol
};

/// All evidence of one kind about one host: the target of a flood, and the source of anything else.
struct incident {
  std::string id = {};  // a hash of kind, host and the time of the first evidence
  threat kind = threat::anomaly;
  severity level = severity::low;
  address source = {};  // of the first flow
  address target = {};
  bool has_more_sources = false;
  bool has_more_targets = false;
  traffic_time first_seen{0};
  traffic_time last_seen{0};
  std::uint64_t flows = 0;                  // with evidence
  std::vector<evidence> reasons = {};       // one for each detector; never empty
  std::vector<example_flow> examples = {};  // never empty
  std::string silence = {};                 // the entry of `detection.silences` that silences it
};

/// What an erasure of personal data takes from detection.
struct erasure {
  host_filter hosts;
  /// May redact an incident. Returns whether it must go as a whole.
  std::function<bool(incident&)> removes;
};

/// Incidents that shall raise no alert: "kind=scan source=10.0.0.0/8 target=::1 port=22 detector=x".
/// All conditions that are present must hold.
struct silence {
  std::optional<threat> kind = {};
  std::optional<network> source = {};
  std::optional<network> target = {};
  std::optional<std::uint16_t> port = {};
  std::string detector = {};

  [[nodiscard]] static result<silence> parse(std::string_view text);
  [[nodiscard]] bool covers(const evidence& reason, const flow_key& flow) const;
};

}  // namespace troupe::detection
