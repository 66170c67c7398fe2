#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class reordering final : public fault {
 public:
  explicit reordering(const fault_settings& settings)
      : probability_(settings.number("share")), window_(settings.time("window")) {}

  void on_message(message_delivery& delivery, fault_context& context) override {
    if (!context.rng().chance(probability_)) return;
    delivery.delay += context.rng().between(duration{1}, window_);
    context.fire(delivery.target);
  }

 private:
  double probability_;
  duration window_;
};

}  // namespace

fault_family reordering_family() {
  return {
      .name = "reordering",
      .about = "Messages are overtaken by those that came after them.",
      .scope = fault_scope::messages,
      .parameters = {{"share", parameter_unit::fraction, 0.2, 0, 1, "of messages that step aside"},
                     {"window", parameter_unit::time, 2e-3, 1e-9, 1, "for at most this long"}},
      .make = [](const fault_settings& settings) { return std::make_unique<reordering>(settings); },
      .live = live_mode::own_process};
}

}  // namespace troupe::chaos
