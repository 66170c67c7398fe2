#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class disk_full final : public fault {
 public:
  void begin(fault_context& context, std::span<const fault_target> targets) override {
    for (const auto& target : targets) {
      context.system().node(target.node).disk().fill([&context, target] { context.fire(target); });
      affected_nodes_.push_back(target.node);
    }
  }

  void end(fault_context& context) override {
    for (const auto node : affected_nodes_) context.system().node(node).disk().fill({});
    affected_nodes_.clear();
  }

 private:
  std::vector<std::uint32_t> affected_nodes_;
};

}  // namespace

fault_family disk_full_family() {
  return {.name = "disk_full",
          .about = "Nothing more can be written: the log's lines fail, and are counted.",
          .scope = fault_scope::nodes,
          .parameters = {},
          .make = [](const fault_settings&) { return std::make_unique<disk_full>(); },
          .live = live_mode::child_process};
}

}  // namespace troupe::chaos
