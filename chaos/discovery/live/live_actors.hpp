#pragma once

#include "chaos/discovery/live/live_jobs.hpp"
#include "chaos/engine/world/decorated_actors.hpp"
#include "chaos/live/serving_times.hpp"

namespace troupe::chaos {

/// The actors of the nodes in this process. Also measures how long a killed actor is missing.
class live_actors final : public decorated_actors {
 public:
  using decorated_actors::decorated_actors;

  [[nodiscard]] live_jobs& jobs() noexcept { return jobs_; }
  [[nodiscard]] const serving_times& serving() const noexcept { return serving_; }
  /// An actor has been started, for the first time or again.
  void started(const fault_target& target, time_point time);

  bool kill(const fault_target& target) override;
  // Also ends the hangs of workers whose next incarnation has been started.
  void end_hangs() override { jobs_.end_hangs(); }

 private:
  live_jobs jobs_;
  serving_times serving_;
};

}  // namespace troupe::chaos
