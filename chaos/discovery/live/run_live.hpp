#pragma once

#include <string>

#include "chaos/engine/runner/run.hpp"

namespace troupe::chaos {

/// Whether a scenario can be played live, and where. This depends on its faults. If it is not
/// possible, `reason` says for each fault where it can happen.
struct live_support {
  live_mode mode = live_mode::unsupported;  // own_process or child_process, else unsupported
  std::string reason;
};
[[nodiscard]] live_support live_support_of(const scenario& scenario);

/// Plays a scenario in real time, in this process or with child processes. Throws
/// std::runtime_error if the nodes cannot be started.
[[nodiscard]] run_result run_live(const scenario& scenario, const run_options& options,
                                  live_mode mode);

struct attachment {
  std::string url;
  std::string key;
  std::string token;
};

/// Plays a scenario in real time with a node that is already running at this address; see
/// attached_world. Throws std::runtime_error if the node does not allow it.
[[nodiscard]] run_result run_attached(const scenario& scenario, const run_options& options,
                                      const attachment& attachment);

/// Why this scenario cannot be played with a node that must not be ended. Empty if it can.
[[nodiscard]] std::string attach_rejection(const scenario& scenario);

}  // namespace troupe::chaos
