#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class pause final : public fault {
 public:
  void begin(fault_context& context, std::span<const fault_target> targets) override {
    end(context);  // only one node is paused at a time
    if (targets.empty()) return;
    const auto& target = targets[context.rng().below(targets.size())];
    if (!context.system().node(target.node).pause()) return;
    paused_node_ = target.node;
    context.fire(target);
  }

  void end(fault_context& context) override {
    if (paused_node_ != 0) context.system().node(std::exchange(paused_node_, 0)).resume();
  }

 private:
  std::uint32_t paused_node_ = 0;
};

}  // namespace

fault_family pause_family() {
  return {.name = "pause",
          .about = "A node stands still, as after SIGSTOP, and goes on when the fault ends.",
          .scope = fault_scope::nodes,
          .parameters = {},
          .make = [](const fault_settings&) { return std::make_unique<pause>(); },
          .live = live_mode::child_process};
}

}  // namespace troupe::chaos
