#include "chaos/cluster/scale.hpp"

#include "chaos/cluster/simulated_cluster.hpp"

namespace troupe::chaos {

scale_report measure_scale(std::size_t nodes, std::uint64_t seed,
                           const std::function<std::uint64_t()>& heap_in_use) {
  using namespace std::chrono_literals;
  const auto heap_before = static_cast<double>(heap_in_use());
  simulated_cluster simulated(seed);
  auto& world = simulated.world;
  world.keeps_log = false;
  for (const auto* name : {"pricing", "stock", "orders"})
    simulated.add_service(name, cluster::wire::Offer::STATELESS);
  const member_options options{.seeds = {0}, .settings = {.max_members = 2048}};
  const auto time_to_agree = [&](std::size_t size) {
    return simulated.run_until(
        [&] { return simulated.members.size() == size && simulated.agrees(); }, 2min, 50ms);
  };

  simulated.start(0, options);
  for (std::size_t host = 1; host < nodes; ++host) {
    world.events.after(world.random.between(0s, 1s), [&, host] { simulated.start(host, options); });
  }
  scale_report report{.first_view = time_to_agree(nodes)};

  constexpr auto idle_time = 4s;
  world.events.run_for(idle_time);
  world.network.sent_segments = world.network.sent_bytes = 0;
  world.events.run_for(idle_time);
  const auto count = static_cast<double>(nodes);
  report.messages_per_second =
      static_cast<double>(world.network.sent_segments) / count / idle_time.count();
  report.bytes_per_second =
      static_cast<double>(world.network.sent_bytes) / count / idle_time.count();
  report.heap_bytes = (static_cast<double>(heap_in_use()) - heap_before) / count;

  simulated.start(nodes, options);
  report.after_join = time_to_agree(nodes + 1);
  simulated.kill(nodes);
  report.after_crash = time_to_agree(nodes);
  report.false_evictions = simulated.count(cluster::event::evicted);
  return report;
}

}  // namespace troupe::chaos
