#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class overload_fault final : public fault {
 public:
  explicit overload_fault(const fault_settings& settings) : factor_(settings.number("factor")) {}

  void on_request(planned_request& request, fault_context& context) override {
    if (!context.may_affect(request.node)) return;
    request.rate_factor *= factor_;
    context.fire(request.node);
  }

 private:
  double factor_;
};

}  // namespace

fault_family overload_family() {
  return {
      .name = "overload",
      .about = "The clients of these nodes send more requests.",
      .scope = fault_scope::nodes,
      .parameters = {{"factor", parameter_unit::number, 3, 1, 100, "times their usual rate"}},
      .make =
          [](const fault_settings& settings) { return std::make_unique<overload_fault>(settings); },
      .is_drawn = false};
}

}  // namespace troupe::chaos
