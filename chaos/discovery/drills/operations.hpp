#pragma once

#include <troupe/interface.hpp>

#include <cstdint>
#include <memory>

#include "chaos/engine/scenario/scenario.hpp"

namespace troupe::chaos {

class simulated_world;
class visitors;

/// The operator and the HTTP clients of a simulated world. They compare what the nodes say and do with
/// what the documentation promises, and add each difference to the history as a violation.
class operations : public interface {
 public:
  operations(simulated_world& world, const scenario& scenario, std::uint64_t seed);
  ~operations() override;

  void start_visitors();
  void stop_visitors();
  /// To be called when all has come to rest. Inspects each node, and plays the drills of the scenario on
  /// one of them.
  void inspect_and_drill();

 private:
  simulated_world& world_;
  const scenario& scenario_;
  std::uint64_t seed_;
  std::unique_ptr<visitors> visitors_;
};

}  // namespace troupe::chaos
