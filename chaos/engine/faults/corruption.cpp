#include "chaos/engine/faults/families.hpp"
#include "chaos/engine/system/message_controls.hpp"

namespace troupe::chaos {

namespace {

/// Flips one bit in a message. The workload knows where.
class corruption final : public fault {
 public:
  explicit corruption(const fault_settings& settings) : probability_(settings.number("share")) {}

  void on_message(message_delivery& delivery, fault_context& context) override {
    const auto& messages = context.system().messages();
    if (!messages.can_corrupt(delivery.message) || !context.rng().chance(probability_)) return;
    const auto bit = std::uint64_t{1} << context.rng().below(64);
    delivery.changes.push_back([&messages, bit](caf::mailbox_element_ptr message) {
      return messages.corrupt(std::move(message), bit);
    });
    context.fire(delivery.target);
  }

 private:
  double probability_;
};

}  // namespace

fault_family corruption_family() {
  return {
      .name = "corruption",
      .about = "Bits turn over: in cache entries on their way to a shard, in the jobs of stages.",
      .scope = fault_scope::messages,
      .parameters = {{"share", parameter_unit::fraction, 0.05, 0, 1,
                      "of such messages that are damaged"}},
      .make = [](const fault_settings& settings) { return std::make_unique<corruption>(settings); },
      .live = live_mode::own_process};
}

}  // namespace troupe::chaos
