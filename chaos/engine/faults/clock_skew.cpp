#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class clock_skew final : public fault {
 public:
  explicit clock_skew(const fault_settings& settings) : rate_(1 + settings.number("drift")) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    for (const auto& target : targets) {
      context.system().node(target.node).clock().set_rate(rate_);
      context.fire(target);
      affected_nodes_.push_back(target.node);
    }
  }

  void end(fault_context& context) override {
    for (const auto node : affected_nodes_) context.system().node(node).clock().set_rate(1);
    affected_nodes_.clear();
  }

 private:
  double rate_;
  std::vector<std::uint32_t> affected_nodes_;
};

}  // namespace

fault_family clock_skew_family() {
  return {.name = "clock_skew",
          .about = "The clock of a node runs fast or slow.",
          .scope = fault_scope::nodes,
          .parameters = {{"drift", parameter_unit::number, 0.05, -0.5, 1,
                          "seconds that it gains in one"}},
          .make = [](const fault_settings& settings) {
            return std::make_unique<clock_skew>(settings);
          }};
}

}  // namespace troupe::chaos
