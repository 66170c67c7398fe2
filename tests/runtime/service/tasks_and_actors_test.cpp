// The periodic tasks and the own actors of a program, in virtual time.

#include <troupe/caf.hpp>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using times = std::vector<duration>;

/// Handles neither numbers nor the order to stop.
caf::actor spawn_ignoring_exit(actor_context& context) {
  return context.system.spawn([](caf::event_based_actor* self) -> caf::behavior {
    self->set_exit_handler([](const caf::exit_msg&) {});
    self->set_default_handler(caf::skip);
    return {[](tick_atom) {}};
  });
}

class periodic_tasks : public virtual_node {
 protected:
  /// Adds the task "a". Its runs take the given times, and later ones none.
  void add_task(duration period, task_options options = {}, const times& costs = {}) {
    const auto run = [this, costs] {
      runs_.push_back(now() - begin_);
      if (runs_.size() <= costs.size()) scheduler().clock().current_time += costs[runs_.size() - 1];
    };
    services_.every(period, "a", run, options);
  }

  void SetUp() override {
    advance(1h);
    begin_ = now();
  }

  time_point begin_;
  times runs_;
};

TEST_F(periodic_tasks, a_task_runs_once_in_each_period_until_it_is_removed) {
  add_task(10s);
  advance(35s);
  services_.remove("a");
  advance(1min);
  EXPECT_EQ(runs_, (times{10s, 20s, 30s}));
}

TEST_F(periodic_tasks, the_periods_count_from_the_first_run_also_after_a_restart) {
  add_task(10s, {.first_after = 1ns});
  advance(15s);
  kill("a");
  advance(15s);
  EXPECT_EQ(runs_, (times{1ns, 10s + 1ns, 15s + 1ns, 25s + 1ns}));
}

TEST_F(periodic_tasks, the_time_that_a_run_takes_does_not_shift_the_next_ones) {
  add_task(10s, {}, {3s, 10s, 1s});
  advance(45s);
  EXPECT_EQ(runs_, (times{10s, 20s, 30s, 40s}));
}

TEST_F(periodic_tasks, a_run_that_takes_longer_than_the_period_is_followed_by_a_whole_period) {
  add_task(10s, {}, {10s + 1ns, 35s});
  advance(90s);
  EXPECT_EQ(runs_, (times{10s, 30s + 1ns, 75s + 1ns, 85s + 1ns}));
}

TEST_F(periodic_tasks, each_run_that_throws_is_logged_and_counted) {
  services_.add_group("shop").every(1s, "a", [] { throw std::runtime_error("busy"); });
  const std::string failures = "troupe_task_failures_total{task=\"services/shop/a\"}";
  EXPECT_EQ(metric(failures), 0);
  advance(2s);
  EXPECT_EQ(metric(failures), 2);
  EXPECT_EQ(log_->lines(), texts(2, "error task_failed path=services/shop/a reason=busy"));
  EXPECT_EQ(starts_of("shop/a"), 1U);
}

class program_actors : public virtual_node {
 protected:
  std::string call(const caf::actor& target, int value) {
    auto outcome = describe(call_actor<int>(services_, target, 1s, value));
    settle();
    return outcome;
  }
};

TEST_F(program_actors, the_restart_rule_says_after_which_ends_an_actor_is_started_again) {
  int number = 0;
  const auto is_restarted = [&](restart_rule rule, int last_message) {
    const auto name = std::to_string(++number);
    call(add_actor(services_, name, spawn_echo, {.restart = rule}), last_message);
    return starts_of(name) == 2;
  };
  EXPECT_TRUE(is_restarted(restart_rule::always, 0));
  EXPECT_TRUE(is_restarted(restart_rule::always, -1));
  EXPECT_FALSE(is_restarted(restart_rule::after_failure, 0));
  EXPECT_TRUE(is_restarted(restart_rule::after_failure, -1));
  EXPECT_FALSE(is_restarted(restart_rule::never, 0));
  EXPECT_FALSE(is_restarted(restart_rule::never, -1));
}

TEST_F(program_actors, an_actor_that_has_ended_for_good_can_be_removed_and_added_again) {
  const auto ended = add_actor(services_, "a", spawn_echo, {.restart = restart_rule::never});
  call(ended, 0);
  services_.remove("a");
  EXPECT_EQ(call(add_actor(services_, "a", spawn_echo), 1), "1");
  EXPECT_EQ(request_now<int>(ended, 1)->error, caf::make_error(caf::sec::request_receiver_down));
}

TEST_F(program_actors, each_incarnation_gets_its_context) {
  texts incarnations;
  std::stop_token stop;
  add_actor(services_, "a", [&](actor_context& context) {
    incarnations.push_back(context.path + " " + std::to_string(context.incarnation));
    EXPECT_EQ(context.seed, supervision::seed_for(1, "services/a"));
    stop = context.stop;
    return spawn_echo(context);
  });
  kill("a");
  EXPECT_EQ(incarnations, (texts{"services/a 1", "services/a 2"}));
  EXPECT_FALSE(stop.stop_requested());
  services_.remove("a");
  EXPECT_TRUE(stop.stop_requested());
}

TEST_F(program_actors, the_pause_doubles_up_to_its_maximum) {
  add_actor(services_, "a", spawn_echo, {.pause = 1s, .max_pause = 3s});
  for (const auto nominal : {1s, 2s, 3s, 3s}) {
    EXPECT_TRUE(is_pause_of(nominal, pause_after_kill("a")));
  }
}

TEST_F(program_actors, a_failed_restart_is_followed_by_a_pause_although_none_is_configured) {
  add_actor(services_, "a", [](actor_context& context) {
    if (context.incarnation == 2) throw std::runtime_error("no port");
    return spawn_echo(context);
  });
  EXPECT_EQ(pause_after_kill("a"), 200ms) << "100 ms, doubled for the second restart in a row";
}

TEST_F(program_actors, an_actor_that_ignores_its_removal_is_killed_after_its_shutdown_time) {
  add_actor(services_, "a", spawn_ignoring_exit, {.shutdown_time = 700ms});
  const auto begin = now();
  services_.remove("a");
  EXPECT_EQ(now() - begin, 700ms);
  EXPECT_EQ(paths(), texts{});
}

TEST_F(program_actors, a_blocking_call_says_why_it_has_no_response) {
  const auto echo = add_actor(services_, "echo", spawn_echo);
  const auto begin = now();
  EXPECT_EQ(call(add_actor(services_, "unresponsive", spawn_ignoring_exit), 1),
            "deadline_exceeded: no response in time");
  EXPECT_EQ(now() - begin, 1s);
  EXPECT_EQ(call_actor<double>(services_, echo, 1s, 1).error().code, errc::internal);
  host_->lifecycle.begin_stop();
  EXPECT_EQ(call(echo, 1), "stopping: the node is stopping");
  host_->blocking_error = {errc::bad_input, "shared thread"};
  EXPECT_EQ(call(echo, 1), "bad_input: shared thread");
}

TEST_F(program_actors, requests_of_actors_have_the_deadline_of_the_service) {
  const auto response = request_now<int>(actor_of(add_holding("a", {.deadline = 7s})), 1);
  advance(7s - 1ns);
  EXPECT_TRUE(response->open());
  advance(1ms);
  EXPECT_EQ(response->code(), errc::deadline_exceeded);
}

TEST_F(program_actors, a_message_that_is_no_request_is_handled_without_a_response) {
  const auto target = actor_of(add_holding("a"));
  int responses = 0;
  owned(system().spawn([&](caf::event_based_actor* self) -> caf::behavior {
    self->send(target, 1);
    return {[&](int) { ++responses; }};
  }));
  settle();
  caf::anon_send(target, 2);
  settle();
  respond(0, 1);
  respond(1, 2);
  EXPECT_EQ(responses, 0);
  EXPECT_EQ(open_in_node(), 0U);
}

TEST_F(program_actors, a_service_gets_no_handle_while_the_node_stops) {
  const auto holding = add_holding("a");
  host_->lifecycle.begin_stop();
  EXPECT_EQ(thrown_by<std::runtime_error>([&] { static_cast<void>(actor_of(holding)); }),
            "the node is stopping");
}

TEST_F(program_actors, messages_behind_an_exception_and_before_the_restart_are_counted_as_lost) {
  const std::string lost =
      R"(troupe_lost_messages_total{reason="unavailable",receiver="services/a"})";
  const auto echo = add_actor(services_, "a", spawn_echo, {.pause = 1s});
  for (const int value : {1, 2, -1, 3, 4, 5}) caf::anon_send(echo, value);
  settle();
  EXPECT_EQ(metric(lost), 3);
  caf::anon_send(echo, 6);
  EXPECT_TRUE(request_now<int>(echo, 7)->error);
  advance(2s);
  caf::anon_send(echo, 8);
  EXPECT_EQ(call(echo, 9), "9");
  EXPECT_EQ(metric(lost), 4);
}

}  // namespace
}  // namespace troupe::test
