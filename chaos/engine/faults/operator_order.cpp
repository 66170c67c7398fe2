#include <troupe/breaker_state.hpp>
#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class operator_order final : public fault {
 public:
  explicit operator_order(const fault_settings& settings) : order_(settings.word("order")) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    for (const auto& target : targets) {
      if (execute(context.system().node(target.node))) context.fire(target);
      if (order_ != "invalidate") forced_nodes_.push_back(target.node);
    }
  }

  void end(fault_context& context) override {
    for (const auto node : forced_nodes_) {
      context.system().node(node).order_breakers(breaker_order::reset);
    }
    forced_nodes_.clear();
  }

 private:
  bool execute(node_controls& node) {
    if (order_ == "invalidate") return node.invalidate_cache();
    return node.order_breakers(order_ == "open" ? breaker_order::force_open
                                                : breaker_order::force_closed);
  }

  std::string order_;
  std::vector<std::uint32_t> forced_nodes_;
};

}  // namespace

fault_family operator_order_family() {
  return {.name = "operator_order",
          .about = "An operator invalidates the cache of a node, or forces its circuit breakers.",
          .scope = fault_scope::nodes,
          .parameters = {{"order",
                          parameter_unit::word,
                          0,
                          0,
                          0,
                          "the command; breakers are reset when the fault ends",
                          {"invalidate", "open", "close"}}},
          .make = [](const fault_settings& settings) {
            return std::make_unique<operator_order>(settings);
          }};
}

}  // namespace troupe::chaos
