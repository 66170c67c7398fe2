#include <optional>
#include <utility>

#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class clock_step final : public fault {
 public:
  explicit clock_step(const fault_settings& settings)
      : step_(settings.word("to") == "ahead" ? settings.time("by") : -settings.time("by")),
        clock_(settings.word("of")) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    if (targets.empty() || stepped_) return;
    const fault_target& target = targets[context.rng().below(targets.size())];
    const std::uint32_t node = clock_ == "store" ? 0 : target.node;
    if (clock_ == "boot" && !context.system().node(node).crash(std::chrono::milliseconds(500)))
      return;
    if (!context.system().database().step_wall_clock(node, step_)) return;
    stepped_ = node;
    context.fire(target);
  }

  void end(fault_context& context) override {
    if (const auto node = std::exchange(stepped_, std::nullopt))
      context.system().database().step_wall_clock(*node, -step_);
  }

 private:
  duration step_;
  std::string clock_;
  std::optional<std::uint32_t> stepped_;
};

}  // namespace

fault_family clock_step_family() {
  return {
      .name = "clock_step",
      .about = "A wall clock in a cluster is wrong, and is corrected when the fault ends.",
      .scope = fault_scope::nodes,
      .parameters = {{"by", parameter_unit::time, 3600, 0, 1e9, "this much"},
                     {"to", parameter_unit::word, 0, 0, 0, "the direction", {"behind", "ahead"}},
                     {"of",
                      parameter_unit::word,
                      0,
                      0,
                      0,
                      "boot: of a node that is killed, and starts with it",
                      {"node", "boot", "store"}}},
      .make = [](const fault_settings& settings) { return std::make_unique<clock_step>(settings); },
      .is_drawn = false};
}

}  // namespace troupe::chaos
