// Claim: a split adds at most 0.3 us to a call, and a gate costs at most 30 ns. A rollback and a kill switch act
// within 10 ms. A shadow that hangs adds at most 2 % to the 99th percentile of callers. After 1,000 versions
// that were loaded, activated and unloaded, the heap is as it was. With tracing, a canary and anomalies, a service
// has half the rate of a plain CAF actor.

#include <troupe/anomalies.hpp>
#include <troupe/caf.hpp>
#include <troupe/module.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/store.hpp>
#include <troupe/tracing.hpp>

#include <gperftools/malloc_extension.h>
#include <poll.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "bench/support/closed_loop.hpp"

namespace troupe::bench {
namespace {

using namespace std::chrono_literals;

constexpr int rounds = 15;

struct same {
  int operator()(const int& number) const { return number; }
};

void must(const error& problem) {
  if (problem) throw std::runtime_error(problem.text);
}

void wait_for_phase(const rollouts_handle& rollouts, const char* name, rollout_phase phase) {
  while (rollouts.status(name)->phase != phase) ::poll(nullptr, 0, 10);
}

/// The median of each round, for two services that take turns.
void compare(node& running, const std::array<service<int, int>, 2>& services, double percentile,
             std::size_t calls) {
  std::array<std::vector<double>, 2> times;
  for (int round = 0; round < 2 * rounds; ++round) {
    const auto index = static_cast<std::size_t>(round % 2);
    auto figures = run_closed_loop<int, int>(
        actor_system_of(running), actor_of(services.at(index)), [] { return 1; }, calls, 1);
    times.at(index).push_back(figures.latencies.microseconds(percentile));
  }
  std::printf("p%.0f %.2f us against %.2f us\n", percentile, median(times[1]), median(times[0]));
}

void measure_split(node& running, rollouts_handle& rollouts) {
  const std::array services{running.add<same>("plain"), running.add<same>("split")};
  running.add_version<same>("split", "2.0");
  must(rollouts.start("split", {"2.0"}, {.steps = {{50}}, .holds = true}));
  std::printf("a call during a canary: ");
  compare(running, services, 50, 10'000);
}

service_actor<int, int>::behavior_type plain_same() {
  return {[](int number) { return number; }};
}

void measure_with_all_modules(options settings) {
  settings.node.scheduler_threads = 1;
  node running(settings, {tracing_module(), anomalies_module(), rollouts_module(), store_module()});
  const auto watched = running.add<same>("watched", {.workers = 3, .objective = {.latency = 10ms}});
  running.add_version<same>("watched", "2.0");
  must(running.find_module<rollouts_handle>().start("watched", {"2.0"},
                                                    {.steps = {{10}}, .holds = true}));
  auto& system = actor_system_of(running);
  const auto rate_of = [&](const service_actor<int, int>& target) {
    return run_closed_loop<int, int>(system, target, [] { return 1; }, 50'000, 8).per_second();
  };
  std::vector<double> ratios(rounds);
  for (double& ratio : ratios)
    ratio = rate_of(actor_of(watched)) / rate_of(system.spawn(plain_same));
  std::printf("with tracing, a canary and anomalies: %.2f of the rate of plain CAF\n",
              median(ratios));
}

void measure_shadow(node& running, rollouts_handle& rollouts) {
  const auto busy = [](const int& number) {
    for (const auto end = clock::now() + 100us; clock::now() < end;) continue;
    return number;
  };
  const std::array services{
      running.add_function("alone", busy),
      running.add_function("shadowed", busy, {.shadow = safe_to_shadow<int, int>()})};
  running.add_version_workers("shadowed", "2.0", [](worker_context&) {
    return [](const int& number, call_context& context) {
      while (!context.stop().stop_requested()) ::poll(nullptr, 0, 10);
      return number;
    };
  });
  must(rollouts.start("shadowed", {"2.0"}, {.kind = rollout_kind::shadow}));
  wait_for_phase(rollouts, "shadowed", rollout_phase::running);
  std::printf("a call of 100 us with a shadow that hangs: ");
  compare(running, services, 99, 2000);
}

void measure_gate(rollouts_handle& rollouts) {
  const auto gate = rollouts.gate("feature", true);
  for (const double percent : {100, 25}) {
    must(rollouts.change_gate("feature", {gate_order::action::share, percent}));
    const auto start = clock::now();
    for (int count = 0; count < 1'000'000; ++count) do_not_optimize(gate->is_open("tenant-17"));
    std::printf("a gate at %.0f %%: %.1f ns\n", percent, in_milliseconds(clock::now() - start));
  }
}

std::size_t heap_kib() {
  ::poll(nullptr, 0, 7000);  // The timers of a stop hold the memory of its supervisors for 5 s.
  std::size_t bytes = 0;
  MallocExtension::instance()->GetNumericProperty("generic.current_allocated_bytes", &bytes);
  return bytes / 1024;
}

void measure_orders(node& running, rollouts_handle& rollouts) {
  const auto prices = running.add<same>("changing");
  samples rollbacks;
  samples kills;
  const auto timed = [](samples& times, const auto& order) {
    const auto start = clock::now();
    must(order());
    times.add(clock::now() - start);
  };
  for (const int cycles : {100, 1000}) {
    for (int cycle = 0; cycle < cycles; ++cycle) {
      running.add_version<same>("changing", "2.0");
      must(rollouts.activate("changing", "2.0"));
      do_not_optimize(prices.call(1, 1s));
      timed(rollbacks, [&] { return rollouts.roll_back("changing"); });
      timed(kills, [&] { return rollouts.change_gate("feature", {gate_order::action::off}); });
      running.remove_version("changing", "2.0");
    }
    const std::size_t heap = heap_kib();
    std::printf("after %d more versions: heap %zu KiB, %zu actors\n", cycles, heap,
                actor_system_of(running).registry().running());
  }
  std::printf("rollback: p50 %.1f ms, p99 %.1f ms; kill switch: p50 %.1f ms, p99 %.1f ms\n",
              rollbacks.microseconds(50) / 1000, rollbacks.microseconds(99) / 1000,
              kills.microseconds(50) / 1000, kills.microseconds(99) / 1000);
}

}  // namespace
}  // namespace troupe::bench

int main() try {
  using namespace troupe;
  const auto folder =
      std::filesystem::temp_directory_path() / ("troupe-bench-" + std::to_string(::getpid()));
  std::filesystem::create_directory(folder);
  {
    options settings;
    settings.log.level = "off";
    settings.store.file = folder / "store.sqlite";
    node running(settings, {rollouts_module(), store_module()});
    auto& rollouts = running.find_module<rollouts_handle>();
    bench::measure_gate(rollouts);
    bench::measure_orders(running, rollouts);
    bench::measure_split(running, rollouts);
    bench::measure_shadow(running, rollouts);
    running.stop();
    bench::measure_with_all_modules(settings);
  }
  std::filesystem::remove_all(folder);
} catch (const std::exception& failure) {
  std::fprintf(stderr, "%s\n", failure.what());
  return 1;
}
