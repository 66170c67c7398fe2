#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class duplication final : public fault {
 public:
  explicit duplication(const fault_settings& settings)
      : probability_(settings.number("share")), copies_(settings.number("copies")) {}

  void on_message(message_delivery& delivery, fault_context& context) override {
    if (!context.rng().chance(probability_)) return;
    delivery.copies += static_cast<std::uint32_t>(copies_);
    context.fire(delivery.target);
  }

 private:
  double probability_;
  double copies_;
};

}  // namespace

fault_family duplication_family() {
  return {
      .name = "duplication",
      .about = "Messages arrive more than once.",
      .scope = fault_scope::messages,
      .parameters = {{"share", parameter_unit::fraction, 0.1, 0, 1, "of messages that are doubled"},
                     {"copies", parameter_unit::number, 1, 1, 10, "more of each"}},
      .make =
          [](const fault_settings& settings) { return std::make_unique<duplication>(settings); },
      .live = live_mode::own_process};
}

}  // namespace troupe::chaos
