#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class poison_request_fault final : public fault {
 public:
  explicit poison_request_fault(const fault_settings& settings)
      : defect_(settings.word("how") == "hang" ? process_defect::hang : process_defect::segfault),
        of_timer_(settings.word("of") == "timer") {}

  void begin(fault_context& context, std::span<const fault_target> /*targets*/) override {
    next_mark_ = of_timer_ ? time_point::max() : context.system().clock().now() + pause;
    context.system().actors().poison(request_poison{
        .defect = defect_,
        .of_timer = of_timer_,
        .affects = [&context](const fault_target& worker) { return context.may_affect(worker); },
        .on_effect =
            [this, &context](const fault_target& worker) {
              next_mark_ = time_point::max();
              context.fire(worker);
            }});
  }

  void end(fault_context& context) override { context.system().actors().poison(std::nullopt); }

  // A request may be rejected, or go to another service. So more are marked until one has had an effect.
  void on_request(planned_request& request, fault_context& context) override {
    const time_point now = context.system().clock().now();
    if (now < next_mark_) return;
    next_mark_ = now + pause;
    request.is_poisoned = true;
  }

 private:
  // Live nodes take an order and report an effect within this time.
  static constexpr duration pause = std::chrono::milliseconds(500);

  process_defect defect_;
  bool of_timer_;
  time_point next_mark_;
};

}  // namespace

fault_family poison_request_family() {
  return {
      .name = "poison_request",
      .about = "One request, or the timers of one key, end or hang each process that begins them.",
      .scope = fault_scope::workers,
      .parameters =
          {{"how", parameter_unit::word, 0, 0, 0, "what it does to a worker", {"segfault", "hang"}},
           {"of", parameter_unit::word, 0, 0, 0, "who sends it", {"client", "timer"}}},
      .make =
          [](const fault_settings& settings) {
            return std::make_unique<poison_request_fault>(settings);
          },
      .is_drawn = false};
}

}  // namespace troupe::chaos
