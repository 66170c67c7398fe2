#pragma once

#include <memory>
#include <string>
#include <vector>

#include "chaos/discovery/world/clients.hpp"

namespace troupe::chaos {

class simulated_discovery;
class visitors;

/// The clients, the operator and the HTTP clients of a simulated world. They compare what the nodes say and do with
/// what the documentation promises, and add each difference to the history as a violation.
class operations final : public clients {
 public:
  operations(simulated_discovery& world, const scenario& scenario, const run_options& options);
  ~operations() override;

  [[nodiscard]] static std::vector<std::string> drill_names();

  void start_load() override;
  void stop_load() override;
  /// Inspects each node, and plays the drills of the scenario on one of them.
  void drill() override;

 private:
  simulated_discovery& world_;
  const scenario& scenario_;
  std::uint64_t seed_;
  std::unique_ptr<visitors> visitors_;
};

}  // namespace troupe::chaos
