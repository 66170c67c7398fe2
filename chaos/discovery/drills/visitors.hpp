#pragma once

#include <vector>

#include "chaos/discovery/drills/http_requests.hpp"
#include "chaos/discovery/simulator/simulated_discovery.hpp"
#include "chaos/discovery/world/discovery_load.hpp"

namespace troupe::chaos {

/// Returns how the responses on a connection differ from those of its case, or an empty text. If the node
/// `is_disturbed`, discovery may fail.
[[nodiscard]] std::string compare_responses(const http_case& sent, const simulated_socket& socket,
                                            bool is_disturbed);

/// HTTP clients that come at random times while a scenario runs. Each plays one `http_case`, cut into
/// pieces at a random place. Some leave too early, and others never do.
class visitors {
 public:
  visitors(simulated_discovery& world, const scenario& scenario, std::uint64_t seed)
      : world_(world),
        scenario_(scenario),
        rate_(discovery_load(scenario.load).visitors),
        rng_(seed, "visitors") {}

  void start();
  void stop() noexcept { is_stopped_ = true; }
  /// To be called when the last visit is over. Closes the connections that are left.
  void evaluate();

 private:
  struct visit {
    http_case sent;
    std::uint32_t node = 0;
    socket_ptr socket;
    time_point began;
    bool leaves_early = false;
  };

  void begin_visit();
  [[nodiscard]] std::string find_problem(const visit& finished) const;

  simulated_discovery& world_;
  const scenario& scenario_;
  const double rate_;  // visitors a second
  seeded_rng rng_;
  std::vector<http_case> cases_;
  std::vector<visit> visits_;
  bool is_stopped_ = false;
};

}  // namespace troupe::chaos
