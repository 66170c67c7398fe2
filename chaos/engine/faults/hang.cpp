#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class hang final : public fault {
 public:
  void begin(fault_context& context, std::span<const fault_target> targets) override {
    actor_controls& actors = context.system().actors();
    for (const auto& target : targets) {
      if (target.kind != actor_kind::worker) continue;
      if (actors.plant(target, process_defect::hang, [&context, target] { context.fire(target); })) {
        isolated_[target.text()] = target;
      } else if (actors.hang(target)) {
        context.fire(target);
      }
    }
  }

  // Targets other than workers hang by not receiving their messages.
  void on_message(message_delivery& delivery, fault_context& context) override {
    if (delivery.target.kind == actor_kind::worker) return;
    if (delivery.holder == nullptr) delivery.holder = &context;
    context.fire(delivery.target);
  }

  void end(fault_context& context) override {
    for (const auto& [name, target] : isolated_) context.system().actors().unplant(target);
    isolated_.clear();
    context.system().actors().end_hangs();
  }

 private:
  std::map<std::string, fault_target> isolated_;  // Their next request loops until it is killed.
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
