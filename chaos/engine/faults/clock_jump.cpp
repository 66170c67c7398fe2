#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class clock_jump final : public fault {
 public:
  explicit clock_jump(const fault_settings& settings) : jump_(settings.time("by")) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    if (targets.empty()) return;
    const auto& target = targets[context.rng().below(targets.size())];
    context.system().node(target.node).clock().jump(jump_);
    context.fire(target);
  }

 private:
  duration jump_;
};

}  // namespace

fault_family clock_jump_family() {
  return {.name = "clock_jump",
          .about = "The clock of a node is suddenly ahead, as after a suspended machine.",
          .scope = fault_scope::nodes,
          .parameters = {{"by", parameter_unit::time, 0.05, 0, 3600,
                          "this much; a monotonic clock never goes back"}},
          .make = [](const fault_settings& settings) {
            return std::make_unique<clock_jump>(settings);
          }};
}

}  // namespace troupe::chaos
