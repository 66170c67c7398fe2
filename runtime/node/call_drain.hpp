#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/options.hpp>

namespace troupe::detail {

/// The module whose calls a stop can await beyond `node.drain_time`.
class call_drain : public interface {
 public:
  /// Kubernetes kills a process after 30 s by default.
  static constexpr duration max_extended_time = std::chrono::seconds(25);

  /// False if the user has chosen the drain time.
  [[nodiscard]] static bool is_extended(const node_section& settings) {
    return settings.extends_drain && !settings.stated.drain_time &&
           settings.drain_time == node_section().drain_time;
  }
  /// Blocks until each call has its response, which its deadline enforces, or `until` is reached.
  virtual void await_calls(time_point until) = 0;
};

}  // namespace troupe::detail
