#pragma once

#include "tests/actors/apps/discovery/coordinator/coordinator_fixture.hpp"

namespace troupe::test {

/// Script of a breaker that grants `permits` calls and rejects all others.
struct breaker_script {
  std::vector<call_sample> samples;
  std::vector<permit_return> returned;
  std::uint32_t permits = 0;
  bool hangs = false;  // holds the latest permit request until it gets a tick
  int permit_requests = 0;
  time_point deadline;  // of the latest permit request
};

struct scripted_breaker {
  using handle = breaker_actor;
  static constexpr const char* name = "scripted_breaker";
  scripted_breaker(handle::pointer self, std::shared_ptr<breaker_script> script, breaker_view first)
      : self_(self), script_(std::move(script)), first_(first) {}
  handle::behavior_type make_behavior() {
    return {
        [this](const watch_breaker& request) {
          self_->send(request.watcher, breaker_update{stage_id::grammar, first_});
        },
        [this](const permit_request& request) -> caf::result<permit_response> {
          ++script_->permit_requests;
          script_->deadline = request.deadline;
          if (!script_->hangs) return next_response();
          held_ = self_->make_response_promise<permit_response>();
          return held_;
        },
        [this](const call_samples& samples) {
          script_->samples.insert(script_->samples.end(), samples.calls.begin(),
                                  samples.calls.end());
        },
        [this](const permit_return& returned) { script_->returned.push_back(returned); },
        [](breaker_query) { return breaker_status{}; },
        [](breaker_order) { return breaker_status{}; },
        [this](tick_atom) { held_.deliver(next_response()); },
    };
  }

 private:
  permit_response next_response() {
    if (script_->permits == 0) return {{}, 70ms};
    return {breaker_permit{first_.generation, script_->permits--}, {}};
  }

  handle::pointer self_;
  std::shared_ptr<breaker_script> script_;
  breaker_view first_;
  caf::typed_response_promise<permit_response> held_;
};

class coordinator_breaker_test : public coordinator_test {
 protected:
  void start_with(const breaker_view& view) {
    start(0);
    breaker_actor_ = owned(system().spawn<actor_base<scripted_breaker>>(breaker_, view));
    caf::anon_send(coordinator_, breaker_route{stage_id::grammar, breaker_actor_});
    settle();
  }
  [[nodiscard]] bool grammar_was_called() const {
    return std::ranges::any_of(
        stages_->jobs, [](const auto& one) { return one.stages.front() == stage_id::grammar; });
  }
  [[nodiscard]] std::ptrdiff_t unresponsive_calls() const {
    return std::ranges::count(breaker_->samples, call_outcome::silent, &call_sample::outcome);
  }
  /// Starts with a closed breaker and a grammar stage that answers one call and then hangs.
  reply_ptr<discovery_result_ptr> start_with_hanging_call() {
    start_with({breaker_state::closed, 5, {}});
    send(job(1));
    stages_->hangs = {stage_id::grammar};
    return send(job(2, 10s));
  }

  breaker_actor breaker_actor_;
  std::shared_ptr<breaker_script> breaker_ = std::make_shared<breaker_script>();
};

}  // namespace troupe::test
