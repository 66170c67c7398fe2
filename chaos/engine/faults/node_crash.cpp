#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class node_crash final : public fault {
 public:
  explicit node_crash(const fault_settings& settings)
      : downtime_(settings.time("down")), is_orderly_(settings.word("how") == "stop") {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    if (targets.empty()) return;
    const auto& victim = targets[context.rng().below(targets.size())];
    node_controls& node = context.system().node(victim.node);
    if (is_orderly_ ? node.stop_for(downtime_) : node.crash(downtime_)) context.fire(victim);
  }

 private:
  duration downtime_;
  bool is_orderly_;
};

}  // namespace

fault_family node_crash_family() {
  return {
      .name = "node_crash",
      .about = "A whole node is gone at once, as after SIGKILL, and is started again.",
      .scope = fault_scope::nodes,
      .parameters = {{"down", parameter_unit::time, 0.5, 0, 60, "from its end to its next start"},
                     {"how",
                      parameter_unit::word,
                      0,
                      0,
                      0,
                      "stop: in an orderly way",
                      {"kill", "stop"},
                      false}},
      .make = [](const fault_settings& settings) { return std::make_unique<node_crash>(settings); },
      .live = live_mode::child_process};
}

}  // namespace troupe::chaos
