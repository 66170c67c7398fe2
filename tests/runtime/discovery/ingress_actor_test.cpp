#include "runtime/apps/discovery/ingress_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include <tuple>

#include "runtime/telemetry/metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

constexpr auto review_period = 100ms;  // how often the ingress reports its counts

/// Tells a scripted router how to respond.
struct router_script {
  std::optional<error> rejection;
  bool holds = false;
  bool releases = false;                 // the next job releases the held responses
  bool answers_another_request = false;  // the response has the id of another request
  std::vector<caf::typed_response_promise<discovery_result_ptr>> held;
};

class scripted_router {
 public:
  using handle = detail::ingress_state::router_handle;
  static constexpr const char* name = "scripted_gateway";

  scripted_router(handle::pointer self, std::shared_ptr<router_script> script)
      : self_(self), script_(std::move(script)) {}

  handle::behavior_type make_behavior() {
    return {[this](const coordinator_job&) -> caf::result<discovery_result_ptr> {
      if (std::exchange(script_->releases, false)) {
        for (auto& promise : script_->held)
          promise.deliver(std::make_shared<const discovery_result>());
      }
      if (script_->holds) {
        script_->held.push_back(self_->make_response_promise<discovery_result_ptr>());
        return script_->held.back();
      }
      if (script_->rejection) return make_error(*script_->rejection);
      auto result = std::make_shared<discovery_result>();
      if (script_->answers_another_request) result->id = {99};
      return result;
    }};
  }

 private:
  handle::pointer self_;
  std::shared_ptr<router_script> script_;
};

class counting_monitor {
 public:
  using handle = sla_monitor_actor;
  static constexpr const char* name = "counting_monitor";

  counting_monitor(handle::pointer, std::shared_ptr<sla_counts> seen) : seen_(std::move(seen)) {}

  handle::behavior_type make_behavior() {
    return {[this](const sla_counts& counts) {
              seen_->in_time += counts.in_time;
              seen_->missed += counts.missed;
            },
            [](tick_atom) {}};
  }

 private:
  std::shared_ptr<sla_counts> seen_;
};

class entrance_test : public virtual_time {
 protected:
  entrance_test() { start(nullptr); }

  void start(const std::shared_ptr<resilience::rate_limiter>& rates) {
    router_ = owned(system().spawn<actor_base<scripted_router>>(script_));
    ingress_ =
        owned(system().spawn<actor_base<detail::ingress_state>>(detail::ingress_state::dependencies{
            .router = router_,
            .outcomes = detail::outcome_metrics(std::make_shared<telemetry::metrics>()),
            .rates = rates,
            .load = load_,
            .on_overload_change =
                [this](bool overloaded) { overload_changes_.push_back(overloaded); },
            .cache = cache_,
            .time = {}}));
    const auto monitor = owned(system().spawn<actor_base<counting_monitor>>(seen_));
    caf::anon_send(ingress_, sla_route{monitor});
    settle();
  }

  ~entrance_test() override { script_->held.clear(); }

  // Sends a request and returns the list to which its outcomes are added. There must be one at
  // most.
  std::shared_ptr<std::vector<discovery_outcome>> call(duration budget = 100ms,
                                                       client_id client = {},
                                                       bool has_short_deadline = false) {
    auto outcomes = std::make_shared<std::vector<discovery_outcome>>();
    coordinator_job job;
    job.request.client = client;
    job.accepted = now();
    job.deadline = now() + budget;
    caf::anon_send(
        ingress_,
        detail::ingress_request{job, std::make_shared<detail::completion>([outcomes](auto outcome) {
                                  outcomes->push_back(std::move(outcome));
                                }),
                                has_short_deadline});
    settle();
    return outcomes;
  }

  // The router must deliver the held promises itself, so this sends it another job.
  void release_held() {
    script_->releases = true;
    caf::anon_send(router_, coordinator_job{});
    settle();
  }

  static errc code(const std::vector<discovery_outcome>& outcomes) {
    if (outcomes.size() != 1) return errc::internal;
    return outcomes.front() ? errc::none : outcomes.front().error().code;
  }

  std::shared_ptr<router_script> script_ = std::make_shared<router_script>();
  std::shared_ptr<sla_counts> seen_ = std::make_shared<sla_counts>();
  std::shared_ptr<resilience::rate_limiter> rates_ = std::make_shared<resilience::rate_limiter>(
      resilience::rate_limiter::options{{1, 1s, 3}, {1, 1s, 5}, 10});
  std::shared_ptr<resilience::overload_gate> load_ =
      std::make_shared<resilience::overload_gate>(resilience::overload_gate::options{});
  std::vector<bool> overload_changes_;  // each reported state
  std::shared_ptr<detail::process_cache> cache_ = std::make_shared<detail::process_cache>(
      cache::result_cache::options{}, 1, std::make_shared<std::atomic<std::uint64_t>>(0),
      [this] { return now(); });
  detail::ingress_state::router_handle router_;
  detail::ingress_actor ingress_;
};

TEST_F(entrance_test, delivers_the_answer_to_the_caller_and_counts_it) {
  const auto outcomes = call();
  EXPECT_EQ(code(*outcomes), errc::none);
  advance(review_period);
  EXPECT_EQ(*seen_, (sla_counts{1, 0}));
}

TEST_F(entrance_test, answers_of_the_process_cache_count_as_in_time) {
  advance(review_period);
  EXPECT_TRUE(cache_->count_repeat());
  EXPECT_FALSE(cache_->count_repeat()) << "it is told once";
  caf::anon_send(ingress_, detail::repeated_atom::value);
  settle();
  advance(review_period);
  EXPECT_EQ(*seen_, (sla_counts{2, 0}));
  EXPECT_TRUE(cache_->count_repeat()) << "and once more for what comes then";
}

TEST_F(entrance_test, every_error_is_a_miss_unless_the_caller_or_a_stop_caused_it) {
  for (const auto expected : {errc::overloaded, errc::poisoned, errc::unavailable,
                              errc::deadline_exceeded, errc::bad_input, errc::stopping}) {
    script_->rejection = error{expected, "scripted"};
    EXPECT_EQ(code(*call()), expected);
  }
  advance(review_period);
  EXPECT_EQ(*seen_, (sla_counts{0, 4}));
}

TEST_F(entrance_test, an_answer_after_the_deadline_is_delivered_and_is_a_miss) {
  script_->holds = true;
  const auto outcomes = call(100ms);
  advance(101ms);
  ASSERT_TRUE(outcomes->empty());
  release_held();
  advance(review_period);
  EXPECT_EQ(code(*outcomes), errc::none);
  EXPECT_FALSE((*outcomes->front())->in_time) << "whatever it said before";
  EXPECT_EQ(*seen_, (sla_counts{0, 1}));
}

TEST_F(entrance_test, a_short_deadline_is_a_miss_only_if_something_else_than_time_was_missing) {
  for (const auto expected : {errc::overloaded, errc::deadline_exceeded, errc::poisoned}) {
    script_->rejection = error{expected, "scripted"};
    EXPECT_EQ(code(*call(1ms, {}, true)), expected);
  }
  script_->holds = true;
  const auto late = call(1ms, {}, true);
  advance(2ms);
  release_held();
  advance(review_period);
  EXPECT_EQ(code(*late), errc::none);
  EXPECT_EQ(*seen_, (sla_counts{0, 1}));
}

TEST_F(entrance_test, an_answer_to_another_request_becomes_an_internal_error) {
  script_->answers_another_request = true;
  EXPECT_EQ(code(*call()), errc::internal);
  advance(review_period);
  EXPECT_EQ(*seen_, (sla_counts{0, 1}));
}

TEST_F(entrance_test, holds_a_request_until_its_answer) {
  script_->holds = true;
  const auto outcomes = call();
  EXPECT_EQ(held_counts(ingress_), (resource_counts{{"requests", 1}}));
  release_held();
  EXPECT_EQ(code(*outcomes), errc::none);
  EXPECT_EQ(held_counts(ingress_), resource_counts{});
}

TEST_F(entrance_test, answers_a_request_itself_if_the_router_does_not_and_only_once) {
  script_->holds = true;
  const auto outcomes = call(100ms);
  advance(100ms + detail::ingress_grace - 1ms);
  EXPECT_TRUE(outcomes->empty());
  advance(20ms);
  EXPECT_EQ(code(*outcomes), errc::deadline_exceeded);
  release_held();
  advance(20ms);
  EXPECT_EQ(outcomes->size(), 1U);
  EXPECT_EQ(*seen_, (sla_counts{0, 1}));
}

TEST_F(entrance_test, a_client_over_its_rate_limit_is_rejected_and_the_others_are_served) {
  start(rates_);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(code(*call(100ms, {1})), errc::none);
  const auto rejected = call(100ms, {1});
  EXPECT_EQ(code(*rejected), errc::rate_limited);
  EXPECT_EQ(rejected->front().error().retry_after, 1s);
  EXPECT_EQ(code(*call(100ms, {2})), errc::none);
  EXPECT_EQ(code(*call(100ms, {2})), errc::none);
  EXPECT_EQ(code(*call(100ms, {2})), errc::overloaded) << "five in all";
  advance(1s);
  EXPECT_EQ(code(*call(100ms, {1})), errc::none);
}

TEST_F(entrance_test, reports_an_overload_and_its_end_even_without_further_requests) {
  script_->rejection = error{errc::overloaded, "scripted"};
  for (int i = 0; i < 30; ++i) call();
  advance(review_period);
  EXPECT_EQ(overload_changes_, std::vector<bool>{true});
  advance(6s);
  EXPECT_EQ(overload_changes_, (std::vector{true, false}));
}

TEST_F(entrance_test, rejections_among_many_cached_answers_are_no_overload) {
  advance(review_period);
  overload_changes_.clear();
  script_->rejection = error{errc::overloaded, "scripted"};
  for (int i = 0; i < 30; ++i) call();
  for (int i = 0; i < 1000; ++i) std::ignore = cache_->count_repeat();
  caf::anon_send(ingress_, detail::repeated_atom::value);
  settle();
  advance(review_period);
  EXPECT_TRUE(overload_changes_.empty()) << "30 of 1030 were refused";
}

TEST_F(entrance_test, its_next_incarnation_counts_cached_answers_without_a_notification) {
  advance(review_period);
  caf::anon_send_exit(ingress_, caf::exit_reason::kill);
  settle();
  std::ignore = cache_->count_repeat();
  start(nullptr);
  advance(review_period);
  EXPECT_EQ(*seen_, (sla_counts{1, 0}));
}

TEST_F(entrance_test, its_next_incarnation_reports_the_end_of_an_overload_without_requests) {
  script_->rejection = error{errc::overloaded, "scripted"};
  for (int i = 0; i < 30; ++i) call();
  advance(review_period);
  caf::anon_send_exit(ingress_, caf::exit_reason::kill);
  settle();
  start(nullptr);
  advance(review_period);
  EXPECT_EQ(overload_changes_, (std::vector{true, true}));
  advance(6s);
  EXPECT_FALSE(overload_changes_.back());
}

TEST_F(entrance_test, after_a_close_all_open_and_new_requests_are_answered_with_stopping) {
  script_->holds = true;
  const auto open = call();
  caf::anon_send(ingress_, detail::close_atom::value);
  settle();
  EXPECT_EQ(code(*open), errc::stopping);
  EXPECT_EQ(code(*call()), errc::stopping);
}

TEST_F(entrance_test, answers_all_open_requests_when_it_is_killed) {
  script_->holds = true;
  const auto open = call();
  caf::anon_send_exit(ingress_, caf::exit_reason::kill);
  settle();
  EXPECT_EQ(code(*open), errc::unavailable);
  EXPECT_EQ(code(*call()), errc::unavailable) << "also for an order that it never saw";
}

}  // namespace
}  // namespace troupe::test
