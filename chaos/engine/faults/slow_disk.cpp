#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class slow_disk final : public fault {
 public:
  explicit slow_disk(const fault_settings& settings) : write_cost_(settings.time("each")) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    for (const auto& target : targets) {
      context.system().node(target.node).disk().slow([this, &context, target] {
        context.fire(target);
        return write_cost_;
      });
      affected_nodes_.push_back(target.node);
    }
  }

  void end(fault_context& context) override {
    for (const auto node : affected_nodes_) context.system().node(node).disk().slow({});
    affected_nodes_.clear();
  }

 private:
  duration write_cost_;
  std::vector<std::uint32_t> affected_nodes_;
};

}  // namespace

fault_family slow_disk_family() {
  return {
      .name = "slow_disk",
      .about = "Every write takes long: the log's queue fills, and loses its oldest lines.",
      .scope = fault_scope::nodes,
      .parameters = {{"each", parameter_unit::time, 50e-3, 0, 60, "write"}},
      .make = [](const fault_settings& settings) { return std::make_unique<slow_disk>(settings); }};
}

}  // namespace troupe::chaos
