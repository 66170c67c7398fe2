#include <algorithm>
#include <thread>

#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

class cpu_spike final : public fault {
 public:
  explicit cpu_spike(const fault_settings& settings) : factor_(settings.number("factor")) {}

  // In live runs, separate processes use up processor time: `factor` processes for each core, but
  // not more than `max_per_core`.
  void begin(fault_context& context, std::span<const fault_target>) override {
    const auto cores = std::max(1U, std::thread::hardware_concurrency());
    const auto processes = std::min(static_cast<std::uint32_t>(factor_), max_per_core) * cores;
    load_.reset();
    load_ = context.system().machine().burn_cpu(processes);
    if (load_) context.fire(machine_target);
  }

  void end(fault_context&) override { load_.reset(); }

  duration stretch(const fault_target& target, duration cost, fault_context& context) override {
    if (!context.system().clock().is_virtual()) return cost;
    context.fire(target);
    return duration{static_cast<duration::rep>(static_cast<double>(cost.count()) * factor_)};
  }

 private:
  static constexpr std::uint32_t max_per_core = 8;

  double factor_;
  std::unique_ptr<machine_load> load_;  // null while the fault is off, and in a simulation
};

}  // namespace

fault_family cpu_spike_family() {
  return {
      .name = "cpu_spike",
      .about = "Somebody else takes the processor: every computation takes longer.",
      .scope = fault_scope::workers,
      .parameters = {{"factor", parameter_unit::number, 10, 1, 1000, "as long as usual"}},
      .make = [](const fault_settings& settings) { return std::make_unique<cpu_spike>(settings); },
      .live = live_mode::both};
}

}  // namespace troupe::chaos
