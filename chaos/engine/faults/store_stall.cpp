#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class stalled_dependency final : public fault {
 public:
  stalled_dependency(dependency callee, const fault_settings& settings)
      : callee_(callee), delay_(settings.time("delay")) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    if (targets.empty() || !stalls_cache()) return;
    context.system().store().stall([&context, target = targets.front()] { context.fire(target); });
  }

  void end(fault_context& context) override {
    if (stalls_cache()) context.system().store().stall({});
  }

  void on_call(outside_call& call, fault_context& context) override {
    if (call.callee != callee_ || !context.may_affect(call.node)) return;
    context.fire(call.node);
    if (delay_ == duration{0}) call.delay.reset();
    if (call.delay) *call.delay += context.rng().between(delay_ / 2, delay_);
  }

 private:
  [[nodiscard]] bool stalls_cache() const {
    return callee_ == dependency::store && delay_ == duration{0};
  }

  dependency callee_;
  duration delay_;
};

fault_family stall_family(std::string_view name, std::string_view about, dependency callee) {
  return {.name = name,
          .about = about,
          .scope = fault_scope::nodes,
          .parameters = {{"delay",
                          parameter_unit::time,
                          0,
                          0,
                          3600,
                          "each call takes half of this to all of it; 0: no call is answered",
                          {},
                          false}},
          .make =
              [callee](const fault_settings& settings) {
                return std::make_unique<stalled_dependency>(callee, settings);
              },
          .is_drawn = callee == dependency::store};
}

}  // namespace

fault_family server_stall_family() {
  return stall_family("server_stall",
                      "The outside servers answer no call of these nodes, or slowly.",
                      dependency::server);
}

fault_family store_stall_family() {
  return stall_family(
      "store_stall",
      "The database answers no call of these nodes, or slowly. A cache stalls for all nodes.",
      dependency::store);
}

}  // namespace troupe::chaos
