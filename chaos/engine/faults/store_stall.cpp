#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class store_stall final : public fault {
 public:
  void begin(fault_context& context, std::span<const fault_target> targets) override {
    if (targets.empty()) return;
    context.system().store().stall([&context, target = targets.front()] { context.fire(target); });
  }
  void end(fault_context& context) override { context.system().store().stall({}); }
};

}  // namespace

fault_family store_stall_family() {
  return {.name = "store_stall",
          .about = "The cache that nodes share takes calls and answers none.",
          .scope = fault_scope::nodes,
          .parameters = {},
          .make = [](const fault_settings&) { return std::make_unique<store_stall>(); }};
}

}  // namespace troupe::chaos
