#include <set>

#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

/// Every computation leaks memory. A node above the limit is ended, as its operating system would
/// do.
class memory_leak final : public fault {
 public:
  explicit memory_leak(const fault_settings& settings)
      : bytes_per_stage_(settings.number("each")),
        limit_(settings.number("limit")),
        downtime_(settings.time("down")) {}

  // Child processes cannot be made to leak. Instead, another process occupies the memory that they
  // need.
  void begin(fault_context& context, std::span<const fault_target>) override {
    load_.reset();
    load_ = context.system().machine().occupy_memory(static_cast<std::uint64_t>(limit_));
    if (load_) context.fire(machine_target);
  }

  void end(fault_context& context) override {
    load_.reset();
    for (const auto node : leaking_nodes_) context.system().node(node).free_leaked();
    leaking_nodes_.clear();
  }

  duration stretch(const fault_target& target, duration cost, fault_context& context) override {
    context.fire(target);
    leaking_nodes_.insert(target.node);
    auto& node = context.system().node(target.node);
    const auto leaked_bytes = node.leak(static_cast<std::uint64_t>(bytes_per_stage_));
    if (static_cast<double>(leaked_bytes) > limit_ && !node.crash(downtime_)) node.free_leaked();
    return cost;
  }

 private:
  std::set<std::uint32_t> leaking_nodes_;
  double bytes_per_stage_;
  double limit_;
  duration downtime_;
  std::unique_ptr<machine_load> load_;  // null unless another process occupies memory
};

}  // namespace

fault_family memory_leak_family() {
  return {
      .name = "memory_leak",
      .about =
          "Computations do not give back their memory; a node over its limit is ended by its "
          "system.",
      .scope = fault_scope::workers,
      .parameters = {{"each", parameter_unit::bytes, 1 << 20, 0, 1e12,
                      "left behind by each stage that runs"},
                     {"limit", parameter_unit::bytes, 256 << 20, 1, 1e15, "then the node is ended"},
                     {"down", parameter_unit::time, 0.5, 0, 60, "until it is started again"}},
      .make =
          [](const fault_settings& settings) { return std::make_unique<memory_leak>(settings); },
      .live = live_mode::both};
}

}  // namespace troupe::chaos
