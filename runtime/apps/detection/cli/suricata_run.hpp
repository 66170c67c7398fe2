#pragma once

#include <troupe/result.hpp>

#include <vector>

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// The options `--suricata`, `--suricata-config` and `--suricata-timeout`.
struct suricata_request {
  std::string rules = {};   // empty means that it is not run
  std::string config = {};  // empty means Suricata's own default
  std::chrono::seconds timeout{600};
};

struct suricata_outcome {
  std::vector<flow_record> alerts = {};
  std::vector<std::string> warnings = {};
};

/// Whether it is a file in pcap or pcapng that is not packed. Suricata reads nothing else.
[[nodiscard]] bool is_plain_capture(const std::string& path);

/// Runs the `suricata` of the PATH on a capture, without a shell and in a temporary folder. It is killed after
/// the timeout, or when `should_stop` returns true.
[[nodiscard]] result<suricata_outcome> run_suricata(const suricata_request& request,
                                                    const std::string& capture,
                                                    const std::function<bool()>& should_stop);

}  // namespace troupe::detection
