#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

namespace {

// Kills a chain of actors: each kill schedules the next one.
class cascade final : public fault {
 public:
  explicit cascade(const fault_settings& settings)
      : depth_(settings.number("depth")), gap_(settings.time("gap")) {}

  [[nodiscard]] bool needs_messages() const override { return false; }
  void begin(fault_context& context, std::span<const fault_target> targets) override {
    const std::vector<fault_target> all(targets.begin(), targets.end());
    kill_next(context, all, depth_, ++round_);
  }

  void end(fault_context&) override { ++round_; }

 private:
  void kill_next(fault_context& context, std::vector<fault_target> candidates, double remaining,
                 std::uint64_t round) {
    if (candidates.empty() || remaining < 1 || round != round_) return;
    const auto index = context.rng().below(candidates.size());
    const auto victim = candidates[index];
    candidates.erase(candidates.begin() + static_cast<std::ptrdiff_t>(index));
    if (context.system().actors().kill(victim)) context.fire(victim);
    context.call_after(gap_, [this, &context, candidates = std::move(candidates), remaining,
                              round] { kill_next(context, candidates, remaining - 1, round); });
  }

  double depth_;
  duration gap_;
  std::uint64_t round_ = 0;
};

}  // namespace

fault_family cascade_family() {
  return {
      .name = "cascade",
      .about = "A chain of deaths: each brings about the next, of another actor, a little later.",
      .scope = fault_scope::actors,
      .parameters = {{"depth", parameter_unit::number, 4, 1, 100, "deaths in the chain"},
                     {"gap", parameter_unit::time, 2e-3, 0, 10, "from one to the next"}},
      .make = [](const fault_settings& settings) { return std::make_unique<cascade>(settings); },
      .live = live_mode::own_process};
}

}  // namespace troupe::chaos
