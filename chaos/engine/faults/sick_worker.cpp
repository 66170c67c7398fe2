#include <algorithm>

#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class sick_worker_fault final : public fault {
 public:
  explicit sick_worker_fault(const fault_settings& settings) : delay_(settings.time("delay")) {}

  // Of a random service it takes the first worker, because the others may get no calls under a light load.
  void begin(fault_context& context, std::span<const fault_target> targets) override {
    end(context);
    if (targets.empty()) return;
    const std::string drawn = targets[context.rng().below(targets.size())].text();
    const std::string branch = drawn.substr(0, drawn.rfind('/') + 1);
    const fault_target& worker = *std::ranges::find_if(
        targets, [&](const fault_target& target) { return target.text().starts_with(branch); });
    const worker_sickness sickness{delay_, [&context, worker] { context.fire(worker); }};
    if (context.system().actors().sicken(worker, sickness)) victim_ = worker;
  }

  void end(fault_context& context) override {
    if (victim_) context.system().actors().sicken(*victim_, std::nullopt);
    victim_.reset();
  }

 private:
  duration delay_;
  std::optional<fault_target> victim_;
};

}  // namespace

fault_family sick_worker_family() {
  return {.name = "sick_worker",
          .about = "One worker of a service fails each request, or is slow, until it is replaced.",
          .scope = fault_scope::workers,
          .parameters = {{"delay", parameter_unit::time, 0, 0, 3600,
                          "added to each request; 0: each request fails"}},
          .make =
              [](const fault_settings& settings) {
                return std::make_unique<sick_worker_fault>(settings);
              },
          .is_drawn = false};
}

}  // namespace troupe::chaos
