#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class loss final : public fault {
 public:
  explicit loss(const fault_settings& settings) : probability_(settings.number("share")) {}

  void on_message(message_delivery& delivery, fault_context& context) override {
    if (delivery.lost || !context.rng().chance(probability_)) return;
    delivery.lost = true;
    context.fire(delivery.target);
  }

 private:
  double probability_;
};

}  // namespace

fault_family loss_family() {
  return {
      .name = "loss",
      .about = "Messages disappear. Whoever asked hears nothing at all.",
      .scope = fault_scope::messages,
      .parameters = {{"share", parameter_unit::fraction, 0.05, 0, 1, "of messages that are lost"}},
      .make = [](const fault_settings& settings) { return std::make_unique<loss>(settings); },
      .live = live_mode::own_process};
}

}  // namespace troupe::chaos
