#pragma once

#include <troupe/discovery/findings.hpp>

#include "actors/breaker/circuit_breaker_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include "tests/support/observed_metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {

using namespace std::chrono_literals;

/// Records the updates of a breaker.
struct listener_state {
  using handle = breaker_watcher;
  static constexpr const char* name = "listener";
  listener_state(handle::pointer, std::shared_ptr<std::vector<breaker_view>> views)
      : views_(std::move(views)) {}
  handle::behavior_type make_behavior() {
    return {[this](const breaker_update& news) {
      EXPECT_EQ(news.stage, stage_id::parser);
      views_->push_back(news.view);
    }};
  }

 private:
  std::shared_ptr<std::vector<breaker_view>> views_;
};

/// Asks for a permit and keeps it.
struct caller_state {
  using handle = caf::typed_actor<caf::reacts_to<tick_atom>, caf::reacts_to<breaker_update>>;
  static constexpr const char* name = "caller";
  caller_state(handle::pointer self, breaker_actor breaker,
               std::shared_ptr<std::vector<permit_response>> responses)
      : self_(self), breaker_(std::move(breaker)), responses_(std::move(responses)) {}
  handle::behavior_type make_behavior() {
    self_->send(breaker_, watch_breaker{breaker_watcher(self_)});
    return {
        [this](tick_atom) {
          self_->request(breaker_, caf::infinite, permit_request{})
              .then([this](const permit_response& response) { responses_->push_back(response); });
        },
        [](const breaker_update&) {}};
  }

 private:
  handle::pointer self_;
  breaker_actor breaker_;
  std::shared_ptr<std::vector<permit_response>> responses_;
};

class circuit_breaker_actor_test : public virtual_time {
 protected:
  breaker_actor start(std::uint32_t probes = 3) {
    resilience::circuit_breaker::options settings;
    settings.window.calls = 10;
    settings.minimum_calls = 4;
    settings.open_time = 1s;
    settings.probes = probes;
    settings.probe_time = 2s;
    settings.half_open_time = 60s;
    breaker_ = std::make_shared<resilience::circuit_breaker>(settings);
    permit_holders_ = std::make_shared<resilience::circuit_breaker_state::holders>();
    return spawn();
  }

  breaker_actor spawn() {
    resilience::circuit_breaker_state::dependencies deps;
    deps.stage = stage_id::parser;
    deps.breaker = breaker_;
    deps.permit_holders = permit_holders_;
    deps.metrics = metrics_.get();
    deps.on_change = [changes = changes_](const auto& change) { changes->push_back(change.to); };
    return owned(system().spawn<actor_base<resilience::circuit_breaker_state>>(deps));
  }

  void fail(const breaker_actor& breaker, std::size_t calls) {
    call_samples samples{breaker_->generation(), {}};
    samples.calls.assign(calls, {call_outcome::failed, 1ms});
    caf::anon_send(breaker, samples);
    settle();
  }

  permit_response request_permit(const breaker_actor& breaker,
                                 time_point deadline = time_point::max()) {
    return *request_now<permit_response>(breaker, permit_request{deadline})->value;
  }

  std::shared_ptr<resilience::circuit_breaker> breaker_;
  observed_metrics<resilience::circuit_breaker_metrics> metrics_{"parser"};
  std::shared_ptr<std::vector<breaker_state>> changes_ =
      std::make_shared<std::vector<breaker_state>>();
  std::shared_ptr<resilience::circuit_breaker_state::holders> permit_holders_ =
      std::make_shared<resilience::circuit_breaker_state::holders>();
};

}  // namespace troupe::test
