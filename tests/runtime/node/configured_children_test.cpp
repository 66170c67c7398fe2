#include <troupe/module/configured_children.hpp>

#include <troupe/module/blocking_query.hpp>

#include "runtime/routing/router_metrics.hpp"
#include "tests/runtime/node/scripted_node.hpp"

namespace troupe::test {

/// It is both the job and its answer.
struct ticket {
  request_id id;

  friend bool belongs_to(const ticket& answer, const ticket& job) { return answer.id == job.id; }
};

}  // namespace troupe::test

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::test::ticket)

template <>
struct troupe::routing::routing_traits<troupe::test::ticket> {
  static constexpr const char* name = "ticket_router";
  static job_spec spec_of(const test::ticket& job) {
    return {.id = job.id,
            .deadline = time_point{} + std::chrono::hours(1) + std::chrono::seconds(10)};
  }
};

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class configured_children : public scripted_node {
 protected:
  configured_children() {
    settings_.supervision = {.max_restarts = 7,
                             .period = 8s,
                             .root_max_restarts = 2,
                             .backoff_base = 3ms,
                             .backoff_max = 4s,
                             .shutdown_time = 6s};
    start();
  }

  const module_parts& parts() { return node_->parts(); }
};

TEST_F(configured_children, supervisors_have_the_limits_of_the_configuration) {
  const auto members = [](const supervisor_spec& rules) {
    return std::tuple(rules.restart_strategy, rules.max_restarts, rules.period, rules.shutdown_on);
  };
  EXPECT_EQ(members(leaf_rules(parts(), strategy::one_for_all)),
            members({strategy::one_for_all, 7, 8s}));
  EXPECT_EQ(members(root_rules(parts(), strategy::rest_for_one)),
            members({strategy::rest_for_one, 2, 8s}));
}

TEST_F(configured_children, a_child_has_the_times_of_the_configuration) {
  const auto child = leaf_child(parts(), "till", {}, placement::detached);
  EXPECT_EQ(child.spec.id, "till");
  EXPECT_EQ(child.spec.shutdown_time, 6s);
  EXPECT_EQ(child.spec.restart_backoff.base, 3ms);
  EXPECT_EQ(child.spec.restart_backoff.max, 4s);
  EXPECT_EQ(child.runs_on, placement::detached);
}

TEST_F(configured_children, each_figure_of_a_router_has_its_series) {
  const auto setup = observed_router(parts(), "till", {});
  setup.metrics->publish({1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}, {16, 17, 18});
  const auto page = node_->metrics_text();
  int expected = 0;
  for (const auto* outcome : {"answered", "failed", "poisoned", "quarantined", "expired",
                              "abandoned", "refused", "cached"}) {
    const auto series =
        concat({"troupe_router_jobs_total{outcome=\"", outcome, "\",router=\"till\"}"});
    EXPECT_EQ(value_in(page, series), std::to_string(++expected)) << outcome;
  }
  for (const std::string name :
       {"crashes_total", "reissued_total", "late_total", "retries_total", "not_retried_total",
        "hedges_total", "hedges_won_total", "waiting", "in_flight", "workers"}) {
    const auto family = "troupe_router_" + name;
    EXPECT_EQ(value_in(page, family + "{router=\"till\"}"), std::to_string(++expected)) << name;
    EXPECT_EQ(value_in(page, "# TYPE " + family), name.ends_with("_total") ? "counter" : "gauge");
  }
}

TEST_F(configured_children, a_router_keeps_its_rules_and_logs_poisoned_requests) {
  const auto setup = observed_router(parts(), "till", {.waiting_limit = 9});
  EXPECT_EQ(setup.rules.waiting_limit, 9U);
  setup.on_poisoned({.path = "till/1", .id = {42}, .reason = "out of tea", .kills = 2});
  EXPECT_EQ(log_->take(),
            lines{"warn request_poisoned worker=till/1 reason=out of tea deaths=2 request=42"});
}

/// Is an hour ahead of the actor system, and twice as fast.
struct fast_clock final : simulated_clock {
  time_point at(time_point time) const override { return time + 1h + time.time_since_epoch(); }
  duration common_delay(duration delay) const override { return delay / 2; }
};

/// Finds the answer to ticket 1, and records its calls.
struct recording_cache final : routing::router_cache<ticket, ticket> {
  std::optional<ticket> find(const ticket& job, time_point now) override {
    record("find", job, now);
    return job.id.value == 1 ? std::optional(job) : std::nullopt;
  }
  void keep(const ticket&, const ticket& answer, time_point now) override {
    record("keep", answer, now);
  }
  void record(const char* call, const ticket& subject, time_point now) {
    calls.push_back(concat({call, " ", std::to_string(subject.id.value), " at ",
                            std::to_string(now.time_since_epoch() / 1min)}));
  }

  lines calls;
};

/// A router without workers in a tree that has a `fast_clock`.
class router_of_a_module : public configured_children {
 protected:
  router_of_a_module() {
    auto environment = std::make_shared<supervision::tree_environment>();
    environment->time.clock = std::make_shared<fast_clock>();
    heir_slot heir;
    setup_ = for_incarnation(observed_router(parts(), "till", {}), {.system = system(),
                                                                    .path = "till",
                                                                    .incarnation = {1},
                                                                    .seed = 77,
                                                                    .stop = {},
                                                                    .parent = {},
                                                                    .environment = environment,
                                                                    .heir = heir,
                                                                    .sibling = {}});
    router_ = owned(routing::spawn_router<ticket, ticket>(system(), setup_, cache_));
  }

  /// The first answer of the worker belongs to another job.
  void add_confused_worker(std::uint64_t incarnation) {
    const auto worker = owned(system().spawn([this]() -> caf::behavior {
      return {[this](const ticket& job) { return ++attempts_ == 1 ? ticket{{99}} : job; }};
    }));
    caf::anon_send(router_, child_up{"till/1", {incarnation}, placement::pool, worker});
  }

  routing::router_setup setup_;
  std::shared_ptr<recording_cache> cache_ = std::make_shared<recording_cache>();
  routing::router<ticket, ticket> router_;
  int attempts_ = 0;
};

TEST_F(router_of_a_module, has_the_seed_and_the_clock_of_its_tree) {
  EXPECT_EQ(setup_.seed, 77U);
  const auto response = request_now<ticket>(router_, ticket{{2}});
  advance(5s - 1ms);
  EXPECT_TRUE(response->open());
  advance(1ms);
  EXPECT_EQ(response->code(), errc::deadline_exceeded);
}

TEST_F(router_of_a_module, counts_an_answer_from_its_cache) {
  EXPECT_EQ(request_now<ticket>(router_, ticket{{1}})->value.value().id, request_id{1});
  EXPECT_EQ(metric("troupe_router_jobs_total{outcome=\"cached\",router=\"till\"}"), "1");
}

TEST_F(router_of_a_module, neither_passes_on_nor_caches_the_answer_to_another_job) {
  add_confused_worker(1);
  const auto response = request_now<ticket>(router_, ticket{{2}});
  advance(1s);
  add_confused_worker(2);
  advance(1s);
  EXPECT_EQ(response->value.value().id, request_id{2});
  EXPECT_EQ(cache_->calls, (lines{"find 2 at 60", "keep 2 at 60"}));
}

class blocking_query : public configured_children {
 protected:
  /// Returns the response of an actor with this behaviour, or the text of the error.
  std::string response_of(const std::function<caf::behavior(caf::event_based_actor*)>& behavior) {
    const auto response = query<std::string>(node_->tree(), system().spawn(behavior), 3s, 7);
    return response ? *response
                    : concat({to_string(response.error().code), ": ", response.error().text});
  }
};

TEST_F(blocking_query, returns_the_value_or_the_error_of_the_actor) {
  EXPECT_EQ(response_of([](auto*) -> caf::behavior {
              return {[](int number) { return std::to_string(number); }};
            }),
            "7");
  EXPECT_EQ(response_of([](auto*) -> caf::behavior {
              return {[](int) { return make_error(errc::bad_input, "too odd"); }};
            }),
            "bad_input: too odd");
}

TEST_F(blocking_query, a_lost_request_and_a_response_of_another_type_are_errors_at_once) {
  const auto began = now();
  EXPECT_EQ(response_of([](auto*) -> caf::behavior {
              return {[](int) { return caf::delegated<std::string>{}; }};
            }),
            "unavailable: the actor has ended");
  EXPECT_EQ(response_of([](auto*) -> caf::behavior { return {[](int number) { return number; }}; }),
            "unavailable: the actor has ended");
  EXPECT_EQ(now(), began);
}

}  // namespace
}  // namespace troupe::test
