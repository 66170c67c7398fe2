#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class impatient_caller_fault final : public fault {
 public:
  explicit impatient_caller_fault(const fault_settings& settings)
      : probability_(settings.number("share")), deadline_(settings.time("deadline")) {}

  void on_request(planned_request& request, fault_context& context) override {
    if (deadline_ >= request.deadline || !context.may_affect(request.node)) return;
    if (!context.rng().chance(probability_)) return;
    request.deadline = deadline_;
    request.is_impatient = true;
    context.fire(request.node);
  }

 private:
  double probability_;
  duration deadline_;
};

}  // namespace

fault_family impatient_caller_family() {
  return {.name = "impatient_caller",
          .about = "Some requests to these nodes have a very short deadline.",
          .scope = fault_scope::nodes,
          .parameters = {{"share", parameter_unit::fraction, 0.2, 0, 1, "of the requests"},
                         {"deadline", parameter_unit::time, 1e-3, 0, 3600, "that they have"}},
          .make =
              [](const fault_settings& settings) {
                return std::make_unique<impatient_caller_fault>(settings);
              },
          .is_drawn = false};
}

}  // namespace troupe::chaos
