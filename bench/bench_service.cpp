// Claim: a request through a service with supervision, router, breaker, metrics and objective takes
// at most 3 us more (p50) than a request to a plain CAF actor, and one service answers at least
// 300,000 requests per second. An
// interceptor or a validator that passes each call adds at most 50 ns, and co_await at most
// 0.3 us more than a callback. With handlers of 20 us, two threads give 1.8 times the rate of one.
//
// All paths are used by the same client actor and are interleaved in one run, so that a noisy
// machine disturbs all of them alike.

#include <troupe/caf.hpp>
#include <troupe/validate.hpp>

#include <array>
#include <cstdio>
#include <vector>

#include "bench/support/closed_loop.hpp"

struct bench_order {
  int count = 1;
};
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(bench_order)

namespace troupe::bench {
namespace {

constexpr int rounds = 7;
constexpr std::size_t calls = 20'000;
constexpr int idle_interceptors = 16;  // so many that their sum stands out from the noise

using pricing_actor = service_actor<bench_order, double>;

pricing_actor::behavior_type plain_pricing() {
  return {[](const bench_order& request) { return 2.5 * request.count; }};
}

struct path {
  const char* name;
  pricing_actor target;
  std::vector<double> p50 = {};  // microseconds, one for each round
  std::vector<double> rate = {};
};

options with_threads(std::uint32_t threads) {
  options settings;
  settings.log.level = "off";
  settings.node.scheduler_threads = threads;
  return settings;
}

double rate_of_busy_handlers(std::uint32_t threads) {
  node running(with_threads(threads));
  const auto busy = [](const bench_order& request) {
    const auto end = clock::now() + std::chrono::microseconds(20);
    while (clock::now() < end) continue;
    return 2.5 * request.count;
  };
  const auto service = running.add_function(
      "busy", busy, {.workers = 4, .objective = {.latency = std::chrono::milliseconds(10)}});
  return run_closed_loop<bench_order, double>(
             actor_system_of(running), actor_of(service), [] { return bench_order{}; }, calls, 8)
      .per_second();
}

void measure_speedup() {
  std::vector<double> ratios(rounds);
  for (double& ratio : ratios) ratio = rate_of_busy_handlers(2) / rate_of_busy_handlers(1);
  std::printf("handlers of 20 us, 8 outstanding: two threads give %.2f times the rate of one\n",
              median(ratios));
}

void measure(std::uint32_t threads) {
  node running(with_threads(threads));
  auto& system = actor_system_of(running);
  const auto pricing = [](const bench_order& request) { return 2.5 * request.count; };
  const auto whole = running.add_function(
      "whole", pricing, {.workers = 3, .objective = {.latency = std::chrono::milliseconds(10)}});
  service_options intercepted{.workers = 3,
                              .objective = {.latency = std::chrono::milliseconds(10)}};
  for (int number = 0; number < idle_interceptors; ++number) {
    intercepted.interceptors.push_back(interceptor_of<interceptor>(std::to_string(number)));
  }
  const auto idle = running.add_function("idle", pricing, intercepted);
  for (auto& definition : intercepted.interceptors) {
    validate::rules<bench_order> rules;
    rules.request(&bench_order::count, validate::number_bounds("count", 1, 9));
    definition.make = rules.rejecting().make;
  }
  const auto validated = running.add_function("validated", pricing, intercepted);
  const auto calling = running.add_function(
      "calling", [whole](const bench_order& request, call_context& context,
                         const reply<double>& respond) { whole.call(request, context, respond); });
  const auto awaiting =
      running.add_function("awaiting", [whole](const bench_order& request) -> task<double> {
        co_return co_await whole.call(request);
      });
  std::array paths{path{"plain CAF actor", system.spawn(plain_pricing)},
                   path{"service, everything on", actor_of(whole)},
                   path{"everything on, 16 idle interceptors", actor_of(idle)},
                   path{"everything on, 16 validators", actor_of(validated)},
                   path{"two services, a callback", actor_of(calling)},
                   path{"two services, co_await", actor_of(awaiting)}};
  for (const std::size_t outstanding : {1U, 8U, 64U}) {
    for (auto& each : paths) each.p50 = each.rate = {};
    for (int round = 0; round < rounds; ++round) {
      for (auto& each : paths) {
        auto result = run_closed_loop<bench_order, double>(
            system, each.target, [] { return bench_order{}; }, calls, outstanding);
        if (result.errors > 0) std::printf("%s: %lu errors\n", each.name, result.errors);
        each.p50.push_back(result.latencies.microseconds(50));
        each.rate.push_back(result.per_second());
      }
    }
    for (const auto& each : paths) {
      std::printf("threads %u, outstanding %2zu: %-36s p50 %7.2f us (%+.2f), %8.0f/s\n", threads,
                  outstanding, each.name, median(each.p50),
                  median(each.p50) - median(paths.front().p50), median(each.rate));
    }
    const auto print_cost = [&](const char* name, const path& longer) {
      const double added_seconds = 1 / median(longer.rate) - 1 / median(paths[1].rate);
      std::printf("threads %u, outstanding %2zu: %-36s %.0f ns for each call\n", threads,
                  outstanding, name, added_seconds * 1e9 / idle_interceptors);
    };
    print_cost("one idle interceptor", paths[2]);
    print_cost("one validator", paths[3]);
  }
  caf::anon_send_exit(paths.front().target, caf::exit_reason::user_shutdown);
}

}  // namespace
}  // namespace troupe::bench

int main() {
  for (const std::uint32_t threads : {1U, 2U}) troupe::bench::measure(threads);
  troupe::bench::measure_speedup();
}
