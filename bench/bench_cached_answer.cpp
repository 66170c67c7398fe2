// Claim: actors with at most 8 outstanding requests get a cached answer in p50 <= 10 us and p99
// <= 100 us, at more than 300 000 answers a second. One blocking caller gets it in p50 <= 20 us.
// Plain CAF request/response is measured in the same run for comparison.

#include <cstdio>
#include <memory>

#include "bench/support/closed_loop.hpp"
#include "bench/support/traffic.hpp"
#include "chaos/discovery/world/discovery_core.hpp"

namespace troupe::bench {
namespace {

struct ping {
  std::uint64_t number = 0;
};

struct pong_state {
  using handle = caf::typed_actor<caf::replies_to<ping>::with<discovery_result_ptr>>;
  static constexpr const char* name = "pong";
  explicit pong_state(handle::pointer) {}
  handle::behavior_type make_behavior() {
    return {[answer = std::make_shared<const discovery_result>()](
                const ping&) -> discovery_result_ptr { return answer; }};
  }
};

void print(const char* title, std::size_t outstanding, loop_result& result) {
  std::printf("  %-34s %3zu outstanding  p50 %8.2f us  p99 %8.2f us  %9.0f /s  errors %llu\n",
              title, outstanding, result.latencies.microseconds(50),
              result.latencies.microseconds(99), result.per_second(),
              static_cast<unsigned long long>(result.errors));
}

coordinator_job make_job(const discovery_request& request, const content_hash& input) {
  const auto now = clock::now();
  return {.request = request, .input = input, .accepted = now, .deadline = now + request.budget};
}

void print_blocking(const char* title, samples& latencies) {
  std::printf("  %-34s   1 caller       p50 %8.2f us  p99 %8.2f us\n", title,
              latencies.microseconds(50), latencies.microseconds(99));
}

void measure_blocking(detail::discovery_core& node, const discovery_request& request,
                      std::size_t calls) {
  samples latencies;
  for (std::size_t i = 0; i < calls; ++i) {
    const auto start = clock::now();
    std::mutex lock;
    std::condition_variable arrived;
    bool answered = false;
    node.discover(request, [&](const discovery_outcome&) {
      const std::lock_guard hold(lock);
      answered = true;
      arrived.notify_one();
    });
    std::unique_lock hold(lock);
    arrived.wait(hold, [&] { return answered; });
    hold.unlock();
    latencies.add(clock::now() - start);
  }
  print_blocking("cached answer, blocking caller", latencies);
}

/// Measures what a thread pays for sending a request to any actor and sleeping until the response
/// has arrived.
void measure_blocking_plain(caf::actor_system& system, const pong_state::handle& pong,
                            std::size_t calls) {
  samples latencies;
  caf::scoped_actor self(system);
  for (std::size_t i = 0; i < calls; ++i) {
    const auto start = clock::now();
    self->request(pong, caf::infinite, ping{i})
        .receive([](const discovery_result_ptr&) {}, [](const caf::error&) {});
    latencies.add(clock::now() - start);
  }
  print_blocking("plain CAF, blocking caller", latencies);
}

void measure_hashing(const traffic_group& group, std::size_t calls) {
  samples latencies;
  for (std::size_t i = 0; i < calls; ++i) {
    const auto start = clock::now();
    do_not_optimize(hash_of(group));
    latencies.add(clock::now() - start);
  }
  print_blocking("of it the input's hash", latencies);
}

}  // namespace
}  // namespace troupe::bench

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::bench::ping)

int main() {
  using namespace troupe;
  using namespace troupe::bench;
  for (const std::uint32_t threads : {1U, 2U}) {
    options settings;
    settings.log.level = "warn";
    settings.config_folder = "config";
    settings.models.classifier.clear();
    settings.node.scheduler_threads = threads;
    settings.compute.priority = "normal";
    detail::discovery_core node(settings, detail::configured_node_parts(settings));
    discovery_request request;
    request.input = dns_like(100, 1);
    request.budget = std::chrono::seconds(30);
    request.id = {1};
    // Only complete results are cached. With these stages a result is complete without a classifier
    // model.
    request.only_stages = {stage_id::parser, stage_id::validator};
    const auto input = hash_of(*request.input);
    std::mutex lock;
    std::condition_variable arrived;
    bool is_cached = false;
    node.discover(request, [&](const discovery_outcome& outcome) {
      const std::lock_guard hold(lock);
      is_cached = true;
      if (!outcome) std::printf("%s\n", outcome.error().text.c_str());
      arrived.notify_one();
    });
    {
      std::unique_lock hold(lock);
      arrived.wait(hold, [&] { return is_cached; });
    }
    std::printf("scheduler threads: %u\n", threads);
    auto pong = node.tree().system().spawn<actor_base<pong_state>>();
    for (const std::size_t outstanding : {1U, 8U, 64U}) {
      constexpr std::size_t total = 200'000;
      auto plain = run_closed_loop<ping, discovery_result_ptr>(
          node.tree().system(), pong, [] { return ping{}; }, total, outstanding);
      auto cached = run_closed_loop<coordinator_job, discovery_result_ptr>(
          node.tree().system(), node.discovery().directory().coordinator_router(),
          [&] { return make_job(request, input); }, total, outstanding);
      print("plain CAF request/response", outstanding, plain);
      print("cached answer, from an actor", outstanding, cached);
      std::printf("  %-34s                  rate 1 : %.2f\n", "ratio",
                  plain.per_second() / cached.per_second());
    }
    measure_blocking_plain(node.tree().system(), pong, 20'000);
    measure_blocking(node, request, 20'000);
    measure_hashing(*request.input, 20'000);
    caf::anon_send_exit(pong, caf::exit_reason::user_shutdown);
  }
}
