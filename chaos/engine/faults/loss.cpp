#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class loss final : public fault {
 public:
  explicit loss(const fault_settings& settings)
      : probability_(settings.number("share")),
        drops_responses_(settings.word("of") == "responses") {}

  void on_message(message_delivery& delivery, fault_context& context) override {
    if (drops_responses_ && !delivery.message.mid.is_request()) return;
    if (delivery.lost || !context.rng().chance(probability_)) return;
    if (drops_responses_) {
      delivery.response_changes.emplace_back([](caf::mailbox_element_ptr) { return nullptr; });
    } else {
      delivery.lost = true;
    }
    context.fire(delivery.target);
  }

 private:
  double probability_;
  bool drops_responses_;
};

}  // namespace

fault_family loss_family() {
  return {
      .name = "loss",
      .about = "Messages disappear. Whoever asked hears nothing at all.",
      .scope = fault_scope::messages,
      .parameters = {{"share", parameter_unit::fraction, 0.05, 0, 1, "of messages that are lost"},
                     {"of",
                      parameter_unit::word,
                      0,
                      0,
                      0,
                      "what is lost: a message to the target, or its response",
                      {"messages", "responses"},
                      false}},
      .make = [](const fault_settings& settings) { return std::make_unique<loss>(settings); },
      .live = live_mode::own_process};
}

}  // namespace troupe::chaos
