#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class hang final : public fault {
 public:
  void begin(fault_context& context, std::span<const fault_target> targets) override {
    for (const auto& target : targets) {
      if (target.kind == actor_kind::worker && context.system().actors().hang(target))
        context.fire(target);
    }
  }

  // Targets other than workers hang by not receiving their messages.
  void on_message(message_delivery& delivery, fault_context& context) override {
    if (delivery.target.kind == actor_kind::worker) return;
    if (delivery.holder == nullptr) delivery.holder = &context;
    context.fire(delivery.target);
  }

  void end(fault_context& context) override { context.system().actors().end_hangs(); }
};

}  // namespace

fault_family hang_family() {
  return {
      .name = "hang",
      .about =
          "Actors do not get anywhere: workers never finish, others never look at their messages.",
      .scope = fault_scope::actors,
      .parameters = {},
      .make = [](const fault_settings&) { return std::make_unique<hang>(); },
      .live = live_mode::own_process};
}

}  // namespace troupe::chaos
