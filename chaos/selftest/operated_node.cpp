#include "chaos/selftest/operated_node.hpp"

#include <troupe/module/actor_clock.hpp>

#include "runtime/node/node_core.hpp"
#include "runtime/service/service_module.hpp"

namespace troupe::chaos {

namespace {

/// The clock of the actors and of the only thread. It begins just after the clock of the machine did,
/// so that a wait of the operating system for one of its times ends at once.
class early_clock final : public simulated_clock, public thread_clock {
 public:
  early_clock(simulation& world, const duration& offset) : world_(world), offset_(offset) {}

  [[nodiscard]] time_point at(time_point system_time) const override {
    return time_point(std::chrono::milliseconds(1)) + (system_time - simulation::origin) + offset_;
  }
  [[nodiscard]] duration common_delay(duration delay) const override { return delay; }

  [[nodiscard]] time_point now() const override { return at(world_.now()); }
  [[nodiscard]] bool may_wait() const override { return world_.running_actor() == 0; }
  // No time passes while the actors may have produced what the thread waits for.
  [[nodiscard]] time_point prepare_wait(const std::function<bool()>& is_done,
                                        time_point until) const override {
    const auto end = world_.now() + (until - now());
    while (may_wait() && !is_done() && now() < until) {
      const auto events = world_.log().events();
      world_.settle();
      if (world_.log().events() == events && !world_.step(end)) world_.run_until(end);
    }
    return {};
  }

 private:
  simulation& world_;
  const duration& offset_;
};

/// It is closed before the services are.
class drain_module final : public node_module {
 public:
  explicit drain_module(const operated_node::observer& observed) : observed_(observed) {}

  module_children children() override { return {}; }
  void close(time_point) override {
    if (observed_.on_drain) observed_.on_drain();
  }

 private:
  const operated_node::observer& observed_;
};

std::unique_ptr<detail::node_core> make_operated_core(simulation& world, const options& settings,
                                                      operated_node::observer& observed) {
  const auto clock = std::make_shared<early_clock>(world, observed.clock_offset);
  const auto remember = [&observed](const std::string& path, const caf::actor& spawned) {
    return observed.actors[path] = spawned;
  };
  const std::vector<detail::module_factory> modules{
      [&observed](const auto&) { return std::make_unique<drain_module>(observed); },
      detail::make_service_module};
  return std::make_unique<detail::node_core>(
      detail::with_served_objectives(settings, false), modules,
      detail::tree_hooks{
          .decorate = remember,
          .simulated = detail::simulated_process{world.system(), {clock}, clock, 0, {}}});
}

}  // namespace

operated_node::operated_node(simulation& world, const options& settings, observer& observed)
    : node(make_operated_core(world, settings, observed), {}) {}

}  // namespace troupe::chaos
