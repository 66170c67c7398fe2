#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class store_stall final : public fault {
 public:
  explicit store_stall(const fault_settings& settings) : delay_(settings.time("delay")) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    if (targets.empty()) return;
    const auto fire = [&context, target = targets.front()] { context.fire(target); };
    if (delay_ == duration{0}) return context.system().store().stall(fire);
    context.system().store().slow([fire, &context, delay = delay_] {
      fire();
      return context.rng().between(delay / 2, delay);
    });
  }
  void end(fault_context& context) override {
    if (delay_ == duration{0}) return context.system().store().stall({});
    context.system().store().slow({});
  }

 private:
  duration delay_;
};

}  // namespace

fault_family store_stall_family() {
  return {.name = "store_stall",
          .about = "The cache or the database of the nodes answers no call, or slowly.",
          .scope = fault_scope::nodes,
          .parameters = {{"delay",
                          parameter_unit::time,
                          0,
                          0,
                          3600,
                          "the longest time of a call to a database; 0: no call is answered",
                          {},
                          false}},
          .make = [](const fault_settings& settings) {
            return std::make_unique<store_stall>(settings);
          }};
}

}  // namespace troupe::chaos
