#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class latency final : public fault {
 public:
  explicit latency(const fault_settings& settings)
      : delay_(settings.time("delay")),
        jitter_(settings.time("jitter")),
        probability_(settings.number("share")) {}

  void on_message(message_delivery& delivery, fault_context& context) override {
    if (!context.rng().chance(probability_)) return;
    const auto extra = delay_ + context.rng().between(duration{0}, jitter_);
    const bool delays_response = delivery.message.mid.is_request() && context.rng().chance(0.5);
    (delays_response ? delivery.response_delay : delivery.delay) += extra;
    context.fire(delivery.target);
  }

 private:
  duration delay_;
  duration jitter_;
  double probability_;
};

}  // namespace

fault_family latency_family() {
  return {
      .name = "latency",
      .about =
          "Messages, or the answers to them, take longer: by the delay and up to the jitter more.",
      .scope = fault_scope::messages,
      .parameters = {{"delay", parameter_unit::time, 5e-3, 0, 10, "added to each message"},
                     {"jitter", parameter_unit::time, 5e-3, 0, 10,
                      "at most this much more, drawn evenly"},
                     {"share", parameter_unit::fraction, 1, 0, 1, "of messages that are touched"}},
      .make = [](const fault_settings& settings) { return std::make_unique<latency>(settings); },
      .live = live_mode::own_process};
}

}  // namespace troupe::chaos
