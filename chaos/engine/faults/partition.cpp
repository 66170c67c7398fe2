#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

/// Cuts links between nodes. When it begins, it chooses at random which nodes are on which side.
class partition final : public fault {
 public:
  explicit partition(const fault_settings& settings) : mode_(settings.word("how")) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    std::vector<std::uint32_t> nodes;
    for (const auto& target : targets) nodes.push_back(target.node);
    std::ranges::sort(nodes);
    nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
    for (std::size_t i = nodes.size(); i > 1; --i)
      std::swap(nodes[i - 1], nodes[context.rng().below(i)]);
    const auto size = mode_ == "alone" ? 1 : nodes.size() / 2;
    inside_nodes_.assign(nodes.begin(),
                         nodes.begin() + static_cast<std::ptrdiff_t>(std::min(size, nodes.size())));
  }

  void on_message(message_delivery& delivery, fault_context& context) override {
    const bool from_inside = is_inside(delivery.target.node);
    const bool to_inside = is_inside(link_destination(delivery.target));
    if (from_inside == to_inside) return;
    if (mode_ == "one_way" && !from_inside) return;
    delivery.lost = true;
    context.fire(delivery.target);
  }

  void end(fault_context&) override { inside_nodes_.clear(); }

 private:
  [[nodiscard]] bool is_inside(std::uint32_t node) const {
    return std::ranges::find(inside_nodes_, node) != inside_nodes_.end();
  }

  std::string mode_;
  std::vector<std::uint32_t> inside_nodes_;
};

}  // namespace

fault_family partition_family() {
  return {
      .name = "partition",
      .about = "Nodes do not reach each other: two halves, one alone, or one way only.",
      .scope = fault_scope::links,
      .parameters = {{"how",
                      parameter_unit::word,
                      0,
                      0,
                      0,
                      "which links are cut",
                      {"halves", "alone", "one_way"}}},
      .make = [](const fault_settings& settings) { return std::make_unique<partition>(settings); }};
}

}  // namespace troupe::chaos
