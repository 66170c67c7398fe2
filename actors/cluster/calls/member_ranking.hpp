#pragma once

#include <troupe/breaker_state.hpp>

#include <string>
#include <vector>

#include "actors/cluster/calls/service_loads.hpp"

namespace troupe::cluster {

/// Learns from the attempts of calls which members to avoid. It sees only calls that any member could take.
class member_ranking : public interface {
 public:
  /// The call was sent to its target.
  virtual void record_start(const wire::Call& call) = 0;
  virtual void record_end(const wire::Call& call, const std::string& target, call_outcome evidence,
                          duration elapsed) = 0;
  /// Keeps the providers of one service that should get its next call, and at least one.
  virtual void narrow(std::vector<provider>& candidates, const service_loads& loads) const = 0;
  /// It is false while the member is due for a probe.
  [[nodiscard]] virtual bool is_ejected(const provider& candidate) const = 0;
};

}  // namespace troupe::cluster
