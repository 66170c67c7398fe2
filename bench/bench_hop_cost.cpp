// Claim: calling a stage through an actor costs at most 3 us more than a function call on the
// worker pool, at most 25 us more on a worker with its own thread, and at most 10 % more if the
// stage works for 1 ms. The hook through which faults are injected (`decorate`, the identity in
// production) adds at most 1 % to such a call.
//
// The rounds of the four call paths are interleaved in one run, so that a noisy machine disturbs
// all of them alike.

#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>

#include "actors/apps/discovery/pipeline/worker/stage_worker_actor.hpp"
#include "bench/support/closed_loop.hpp"
#include "bench/support/traffic.hpp"
#include "chaos/discovery/world/discovery_core.hpp"
#include "runtime/apps/discovery/routers.hpp"

namespace troupe::bench {
namespace {

constexpr int rounds = 7;

/// A stage that uses the processor for about `work` and finds nothing.
worker::stage_function busy_for(clock::duration work) {
  return [work](const worker::stage_input&, findings&, bool&) -> error {
    const auto until = clock::now() + work;
    while (work.count() > 0 && clock::now() < until) {
    }
    return {};
  };
}

struct echo_state {
  using handle = stage_actor;
  static constexpr const char* name = "echo";
  explicit echo_state(handle::pointer) {}
  handle::behavior_type make_behavior() {
    return {[](const stage_job& job) { return stage_response{job.so_far, {}, job.content}; }};
  }
};

class call_paths {
 public:
  call_paths(caf::actor_system& system, clock::duration work)
      : system_(system), registry_(std::make_shared<prometheus::Registry>()) {
    auto table = std::make_shared<worker::stage_table>();
    table->fill(busy_for(work));
    table_ = table;
    echo_ = system.spawn<actor_base<echo_state>>();
    pool_ = spawn_routed_worker(placement::pool);
    decorated_ = spawn_routed_worker(placement::pool,
                                     [](const std::string&, caf::actor worker) { return worker; });
    detached_ = spawn_routed_worker(placement::detached);
  }

  ~call_paths() {
    for (const auto& one :
         {echo_, stage_actor(pool_), stage_actor(decorated_), stage_actor(detached_)}) {
      caf::anon_send_exit(one, caf::exit_reason::user_shutdown);
    }
    for (const auto& one : workers_) caf::anon_send_exit(one, caf::exit_reason::user_shutdown);
  }

  double direct(std::size_t calls) {
    findings found;
    bool cut_short = false;
    const auto job = make_job();
    const worker::stage_input input{*job.input, job.level, {}};
    const auto start = clock::now();
    for (std::size_t i = 0; i < calls; ++i) {
      do_not_optimize((*table_)[0](input, found, cut_short));
    }
    return std::chrono::duration<double, std::micro>(clock::now() - start).count() /
           static_cast<double>(calls);
  }
  double plain_caf(std::size_t calls) { return p50(echo_, calls); }
  double on_pool(std::size_t calls) { return p50(pool_, calls); }
  double through_the_seam(std::size_t calls) { return p50(decorated_, calls); }
  double detached(std::size_t calls) { return p50(detached_, calls); }

 private:
  stage_job make_job() const {
    stage_job job;
    job.deadline = clock::now() + std::chrono::minutes(1);
    job.stages = {stage_id::statistics};
    job.input = input_;
    return job;
  }

  using seam = decltype(detail::node_parts::decorate);

  // Registers the worker at its router as a supervisor does: through `decorate`, if there is one.
  routing::stage_router spawn_routed_worker(placement runs_on, const seam& decorate = {}) {
    auto router = routing::spawn_stage_router(system_, {});
    auto metrics = std::make_shared<worker::stage_metrics>(*registry_);
    const worker::stage_worker_state::dependencies deps{
        .stages = table_, .metrics = metrics, .on_thread_start = {}, .time = {}};
    auto worker =
        runs_on == placement::detached
            ? caf::actor_cast<caf::actor>(
                  system_.spawn<actor_base<worker::stage_worker_state>, caf::detached>(deps))
            : caf::actor_cast<caf::actor>(
                  system_.spawn<actor_base<worker::stage_worker_state>>(deps));
    workers_.push_back(worker);
    const auto decorated = decorate ? decorate("worker", worker) : worker;
    caf::anon_send(
        router,
        child_up{.path = "worker", .incarnation = {1}, .runs_on = runs_on, .handle = decorated});
    return router;
  }

  double p50(const stage_actor& target, std::size_t calls) {
    auto result = run_closed_loop<stage_job, stage_response>(
        system_, target, [this] { return make_job(); }, calls, 1);
    return result.latencies.microseconds(50);
  }

  caf::actor_system& system_;
  std::shared_ptr<prometheus::Registry> registry_;
  std::shared_ptr<const worker::stage_table> table_;
  traffic_group_ptr input_ = dns_like(2, 1);
  std::vector<caf::actor> workers_;
  stage_actor echo_;
  routing::stage_router pool_;
  routing::stage_router decorated_;
  routing::stage_router detached_;
};

void measure(caf::actor_system& system, const char* title, clock::duration work,
             std::size_t calls) {
  call_paths paths(system, work);
  std::array<samples, 4> latencies;
  const auto add_sample = [](samples& series, double microseconds) {
    series.add(std::chrono::duration_cast<clock::duration>(
        std::chrono::duration<double, std::micro>(microseconds)));
  };
  for (int round = 0; round < rounds; ++round) {
    add_sample(latencies[0], paths.direct(calls));
    add_sample(latencies[1], paths.plain_caf(calls));
    add_sample(latencies[2], paths.on_pool(calls));
    add_sample(latencies[3], paths.detached(calls));
  }
  const auto direct = latencies[0].microseconds(50);
  std::printf("%s (p50 in us, median of %d rounds)\n", title, rounds);
  static constexpr std::array names{"function call", "plain CAF request (no work)",
                                    "router + pool worker", "router + detached worker"};
  for (std::size_t i = 0; i < latencies.size(); ++i) {
    const auto latency = latencies[i].microseconds(50);
    std::printf("  %-28s %10.2f   over a call %+9.2f us  %+6.1f %%\n", names[i], latency,
                latency - direct, direct > 0.5 ? 100 * (latency - direct) / direct : 0.0);
  }
}

// Compares the minimum of many short, interleaved rounds, because the cost of `decorate` is far
// below the noise of a median.
void compare_seam(caf::actor_system& system) {
  constexpr int turns = 100;
  constexpr std::size_t calls = 2'000;
  call_paths paths(system, clock::duration{0});
  auto without_seam = paths.on_pool(calls);
  auto with_seam = paths.through_the_seam(calls);
  for (int turn = 0; turn < turns; ++turn) {
    without_seam = std::min(without_seam, paths.on_pool(calls));
    with_seam = std::min(with_seam, paths.through_the_seam(calls));
  }
  std::printf("the seam (p50 in us, least of %d rounds by turns)\n", turns);
  std::printf("  without %.3f   with %.3f   %+.2f %%\n", without_seam, with_seam,
              100 * (with_seam - without_seam) / without_seam);
}

}  // namespace
}  // namespace troupe::bench

int main() {
  troupe::node_section settings;
  troupe::detail::system_config config(settings);
  caf::actor_system system(config);
  using namespace std::chrono_literals;
  troupe::bench::measure(system, "no work", 0ns, 20'000);
  troupe::bench::compare_seam(system);
  troupe::bench::measure(system, "100 us of work", 100us, 1'000);
  troupe::bench::measure(system, "1 ms of work", 1ms, 150);
}
