#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class store_failover final : public fault {
 public:
  explicit store_failover(const fault_settings& settings) : lag_(settings.time("lag")) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    if (targets.empty() || !context.system().database().detach_standby()) return;
    context.call_after(lag_, [&context, target = targets.front()] {
      context.system().database().promote_standby();
      context.fire(target);
    });
  }

 private:
  duration lag_;
};

}  // namespace

fault_family store_failover_family() {
  return {
      .name = "store_failover",
      .about = "The database of a cluster fails over to a standby that is behind.",
      .scope = fault_scope::nodes,
      .parameters = {{"lag", parameter_unit::time, 3, 0, 3600,
                      "it happens this long after the fault begins, and loses those commits"}},
      .make =
          [](const fault_settings& settings) { return std::make_unique<store_failover>(settings); },
      .is_drawn = false};
}

}  // namespace troupe::chaos
