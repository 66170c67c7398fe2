// Claim: the protection of a healthy stage (rate limiter, closed breaker, bulkhead, retry budget)
// adds p50 <= 1 us to a call through actors. The same relay calls the same router and pool worker
// with and without the protection. The rounds are interleaved in one run.

#include <troupe/resilience/rate_limiter.hpp>

#include <cstdio>

#include "actors/apps/discovery/coordinator/stage_gate.hpp"
#include "actors/apps/discovery/pipeline/worker/stage_worker_actor.hpp"
#include "actors/breaker/circuit_breaker_actor.hpp"
#include "bench/support/closed_loop.hpp"
#include "bench/support/traffic.hpp"
#include "chaos/discovery/world/discovery_core.hpp"
#include "runtime/apps/discovery/routers.hpp"

namespace troupe::bench {
namespace {

constexpr int rounds = 15;
constexpr std::size_t calls = 20'000;
constexpr resilience::token_rate plenty{1'000'000'000, std::chrono::seconds(1), 1'000'000'000};

/// Sends jobs to the router on behalf of its callers, as a coordinator does.
class relay_state {
 public:
  using handle = stage_actor;
  static constexpr const char* name = "relay";

  relay_state(handle::pointer self, stage_actor next, breaker_actor breaker)
      : self_(self), next_(std::move(next)), breaker_(std::move(breaker)) {}

  handle::behavior_type make_behavior() {
    return {[this](const stage_job& job) -> caf::result<stage_response> {
      auto promise = self_->make_response_promise<stage_response>();
      if (!breaker_) {
        forward_job(job, promise, [](time_point) {});
        return promise;
      }
      const auto now = clock::now();
      do_not_optimize(limiter_.take({1}, 1, now));
      const auto entered = gate_.enter(job.deadline, now);
      forward_job(job, promise, [this, permit = entered.permit](time_point end) {
        do_not_optimize(gate_.leave(permit, call_outcome::succeeded, end));
        if (auto samples = gate_.take_samples(false)) self_->send(breaker_, *std::move(samples));
      });
      return promise;
    }};
  }

 private:
  template <class Done>
  void forward_job(const stage_job& job, caf::typed_response_promise<stage_response>& promise,
                   Done on_done) {
    self_->request(next_, caf::infinite, job)
        .then(
            [promise, on_done](stage_response& answer) mutable {
              on_done(clock::now());
              promise.deliver(std::move(answer));
            },
            [promise](caf::error& error) mutable { promise.deliver(std::move(error)); });
  }

  handle::pointer self_;
  stage_actor next_;
  breaker_actor breaker_;
  resilience::rate_limiter limiter_{{.per_client = plenty, .total = plenty}};
  discovery::stage_gate gate_{stage_id::statistics, {}};
};

class relay_pair {
 public:
  explicit relay_pair(caf::actor_system& system) : system_(system) {
    auto table = std::make_shared<worker::stage_table>();
    table->fill([](const worker::stage_input&, findings&, bool&) -> error { return {}; });
    router_ = routing::spawn_stage_router(system, {});
    const worker::stage_worker_state::dependencies worker_deps{
        .stages = table,
        .metrics = std::make_shared<worker::stage_metrics>(registry_),
        .on_thread_start = {},
        .time = {}};
    auto worker = system.spawn<actor_base<worker::stage_worker_state>>(worker_deps);
    caf::anon_send(router_, child_up{.path = "worker",
                                     .incarnation = {1},
                                     .runs_on = placement::pool,
                                     .handle = caf::actor_cast<caf::actor>(worker)});
    resilience::circuit_breaker_state::dependencies breaker_deps;
    breaker_deps.breaker =
        std::make_shared<resilience::circuit_breaker>(resilience::circuit_breaker::options{});
    breaker_deps.metrics =
        std::make_shared<resilience::circuit_breaker_metrics>(registry_, "statistics");
    breaker_ = system.spawn<actor_base<resilience::circuit_breaker_state>>(breaker_deps);
    plain_ = system.spawn<actor_base<relay_state>>(stage_actor(router_), breaker_actor{});
    guarded_ = system.spawn<actor_base<relay_state>>(stage_actor(router_), breaker_);
    actors_ = {caf::actor_cast<caf::actor>(worker), caf::actor_cast<caf::actor>(router_),
               caf::actor_cast<caf::actor>(breaker_), caf::actor_cast<caf::actor>(plain_),
               caf::actor_cast<caf::actor>(guarded_)};
  }

  ~relay_pair() {
    for (const auto& one : actors_) caf::anon_send_exit(one, caf::exit_reason::user_shutdown);
  }

  double plain() { return p50(plain_); }
  double guarded() { return p50(guarded_); }

 private:
  double p50(const stage_actor& relay) {
    const auto make_job = [this] {
      stage_job job;
      job.deadline = clock::now() + std::chrono::minutes(1);
      job.stages = {stage_id::statistics};
      job.input = input_;
      return job;
    };
    return run_closed_loop<stage_job, stage_response>(system_, relay, make_job, calls, 1)
        .latencies.microseconds(50);
  }

  caf::actor_system& system_;
  prometheus::Registry registry_;
  traffic_group_ptr input_ = dns_like(2, 1);
  routing::stage_router router_;
  breaker_actor breaker_;
  stage_actor plain_;
  stage_actor guarded_;
  std::vector<caf::actor> actors_;
};

}  // namespace
}  // namespace troupe::bench

int main() {
  using namespace troupe::bench;
  troupe::detail::system_config config{troupe::node_section{}};
  caf::actor_system system(config);
  std::vector<double> plain;
  std::vector<double> guarded;
  std::vector<double> added;
  {
    relay_pair relays(system);
    for (int round = 0; round < rounds; ++round) {
      plain.push_back(relays.plain());
      guarded.push_back(relays.guarded());
      added.push_back(guarded.back() - plain.back());
    }
  }
  std::printf("a call through relay, router and pool worker (p50 in us, median of %d rounds)\n",
              rounds);
  std::printf("  unprotected  %8.2f\n  protected    %8.2f\n  added        %8.2f   (claim: <= 1)\n",
              median(plain), median(guarded), median(added));
}
