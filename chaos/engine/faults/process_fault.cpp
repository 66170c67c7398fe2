#include <optional>

#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

/// Plants a defect in one isolated worker at a time, so that the second attempt of a request finds a healthy one.
class planted_fault final : public fault {
 public:
  explicit planted_fault(process_defect defect) : defect_(defect) {}

  void begin(fault_context& context, std::span<const fault_target> targets) override {
    std::vector<fault_target> candidates(targets.begin(), targets.end());
    const std::optional<fault_target> earlier = std::exchange(victim_, std::nullopt);
    while (!victim_ && !candidates.empty()) {
      const auto index = static_cast<std::ptrdiff_t>(context.rng().below(candidates.size()));
      const fault_target worker = *(candidates.begin() + index);
      candidates.erase(candidates.begin() + index);
      const auto fire = [&context, worker] { context.fire(worker); };
      if (context.system().actors().plant(worker, defect_, fire)) victim_ = worker;
    }
    // In a live run, two orders for one worker could overtake each other.
    if (earlier && (!victim_ || victim_->text() != earlier->text()))
      context.system().actors().unplant(*earlier);
  }

  void end(fault_context& context) override {
    if (victim_) context.system().actors().unplant(*victim_);
    victim_.reset();
  }

 private:
  process_defect defect_;
  std::optional<fault_target> victim_;
};

// Most workloads have no isolated worker, so the swarm does not draw these.
fault_family planted_family(std::string_view name, std::string_view about, process_defect defect) {
  return {
      .name = name,
      .about = about,
      .scope = fault_scope::workers,
      .parameters = {},
      .make = [defect](const fault_settings&) { return std::make_unique<planted_fault>(defect); },
      .live = live_mode::child_process,
      .is_drawn = false};
}

}  // namespace

fault_family leak_family() {
  return planted_family(
      "leak",
      "The next request of an isolated worker takes memory until its limit ends the process.",
      process_defect::leak);
}

fault_family segfault_family() {
  return planted_family("segfault",
                        "The next request of an isolated worker ends its process with SIGSEGV.",
                        process_defect::segfault);
}

}  // namespace troupe::chaos
