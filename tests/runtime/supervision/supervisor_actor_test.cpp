#include "tests/runtime/supervision/scripted_worker.hpp"
#include "tests/runtime/supervision/supervisor_fixture.hpp"

namespace troupe::test {
namespace {

struct listener_state {
  using handle = child_listener;
  static constexpr const char* name = "listener";

  listener_state(handle::pointer, std::shared_ptr<std::vector<std::string>> log)
      : events(std::move(log)) {}

  handle::behavior_type make_behavior() {
    return {
        [this](const child_up& event) { note("up ", event.path, event.incarnation); },
        [this](const child_down& event) {
          note(event.will_restart ? "down " : "ended ", event.path, event.incarnation);
        },
        [this](const children_gone& event) { events->push_back("gone " + event.path); },
    };
  }

  void note(const char* prefix, const std::string& path, incarnation_id incarnation) const {
    events->push_back(prefix + path + " " + std::to_string(incarnation.value));
  }

  std::shared_ptr<std::vector<std::string>> events;
};

TEST_F(supervisor_actor_test, the_tree_has_started_once_all_children_have) {
  start(plan_of({child("a"), supervisor_child("b", plan_of({child("c"), child("d")}))}));
  EXPECT_TRUE(request_now<caf::ok_atom>(top_, start_atom::value)->value);
  EXPECT_EQ(paths(), (texts{"a", "b", "b/c", "b/d"}));
  EXPECT_TRUE(entry("b").supervisor);
  EXPECT_TRUE(entry("b/d").running);
  EXPECT_EQ(entry("b/d").incarnation, 1u);
}

TEST_F(supervisor_actor_test, an_unexpected_end_is_counted_logged_once_and_in_the_snapshot) {
  start(plan_of({child("a")}));
  crash("a");
  const auto restarted = entry("a");
  EXPECT_TRUE(restarted.running);
  EXPECT_EQ(restarted.incarnation, 2u);
  EXPECT_EQ(restarted.restarts, 1u);
  EXPECT_EQ(restarted.last_reason, "crashed: [only for operators] told to");
  EXPECT_EQ(log_, (texts{"child_started a", "child_ended a", "child_started a"}));
  const auto counted = report();
  EXPECT_EQ(counted.deaths, 1u);
  EXPECT_EQ(counted.restarts, 1u);
  EXPECT_EQ(counted.starts, 2u);
}

TEST_F(supervisor_actor_test, a_child_whose_constructor_throws_is_started_again_after_a_pause) {
  failing_ = "a";
  auto failing_child = child("a");
  failing_child.spec.restart_backoff.base = 100ms;
  start(plan_of({failing_child, child("b")}));
  auto up = request_now<caf::ok_atom>(top_, start_atom::value);
  EXPECT_TRUE(up->open());
  EXPECT_EQ(spawned_, 1);
  EXPECT_EQ(entry("a").last_reason, "crashed: did not start: [only for operators] no room");
  failing_.clear();
  advance(121ms);  // 100 ms and at most a fifth more
  EXPECT_TRUE(up->value);
  EXPECT_TRUE(entry("b").running);
}

TEST_F(supervisor_actor_test, a_supervisor_that_gives_up_is_restarted_by_its_parent) {
  const supervisor_spec strict{.max_restarts = 1};
  start(plan_of({supervisor_child("stage", plan_of({child("w")}, strict))}));
  crash("stage/w");
  crash("stage/w");
  EXPECT_EQ(entry("stage").incarnation, 2u);
  EXPECT_NE(entry("stage").last_reason.find("gave up"), std::string::npos);
  EXPECT_EQ(entry("stage/w").incarnation, 3u) << "incarnations count on";
  EXPECT_TRUE(entry("stage/w").running);
  EXPECT_EQ(report().gave_up, 1u);
}

TEST_F(supervisor_actor_test, a_root_that_gives_up_ends_with_reason_shutdown) {
  const supervisor_spec strict{.max_restarts = 0};
  start(plan_of({supervisor_child("stage", plan_of({child("w")}, strict))}, strict));
  const auto reason = exit_reason_of(top_);
  crash("stage/w");
  EXPECT_EQ(*reason, caf::exit_reason::user_shutdown);
}

TEST_F(supervisor_actor_test, a_stop_kills_children_that_ignore_it_one_after_another) {
  supervisor_plan plan;
  for (const auto* id : {"a", "b", "c"}) {
    plan.children.push_back(child(id, true));
    plan.children.back().spec.shutdown_time = 20ms;
  }
  start(std::move(plan));
  const auto begin = now();
  log_.clear();
  auto stopped = send_request<caf::ok_atom>(top_, stop_atom::value);
  advance(60ms - 1ns);
  EXPECT_TRUE(stopped->open());
  advance(1ns);
  EXPECT_TRUE(stopped->value);
  EXPECT_EQ(now() - begin, 60ms);
  EXPECT_EQ(log_,
            (texts{"child_ended c", "child_ended b", "child_ended a", "supervisor_stopped "}));
}

TEST_F(supervisor_actor_test, the_children_of_a_killed_supervisor_are_killed) {
  start(plan_of({supervisor_child("stage", plan_of({child("w")}))}));
  const auto reason = exit_reason_of(handles_.at("stage/w"));
  caf::anon_send_exit(top_, caf::exit_reason::kill);
  settle();
  EXPECT_EQ(*reason, caf::exit_reason::kill);
}

TEST_F(supervisor_actor_test,
       new_children_start_only_after_those_of_a_killed_supervisor_have_ended) {
  caf::actor stage;
  auto stage_child = supervisor_child("stage", plan_of({child("w")}));
  stage_child.publish = [&stage](const caf::actor& handle) { stage = handle; };
  start(plan_of({stage_child}));
  const auto run = [this](const auto& actor) {
    while (scheduler().prioritize(actor)) scheduler().run_once();
  };
  const auto killed_stage = stage;
  caf::anon_send_exit(killed_stage, caf::exit_reason::kill);
  run(killed_stage);
  run(top_);  // restarts the stage, while the old worker has not handled its kill yet
  ASSERT_NE(stage, killed_stage);
  run(stage);
  EXPECT_EQ(spawned_, 1);
  settle();
  EXPECT_EQ(spawned_, 2);
  EXPECT_TRUE(entry("stage/w").running);
}

TEST_F(supervisor_actor_test, callers_that_wait_get_an_error_when_the_supervisor_is_killed) {
  failing_ = "a";
  auto failing_child = child("a");
  failing_child.spec.restart_backoff.base = 1s;
  start(plan_of({failing_child}));
  auto started = request_now<caf::ok_atom>(top_, start_atom::value);
  EXPECT_TRUE(started->open());
  caf::anon_send_exit(top_, caf::exit_reason::kill);
  settle();
  EXPECT_EQ(started->code(), errc::unavailable);
}

TEST_F(supervisor_actor_test, a_message_that_kills_its_handler_without_a_waiting_sender_is_kept) {
  const auto plan = std::make_shared<script>();
  plan->kills[7] = 2;
  start(plan_of({actor_child("a", [this, plan](spawn_context& context) {
    return handles_["a"] =
               spawn_worker<actor_base<scripted_worker_state>>(context, placement::pool, plan);
  })}));
  for (int kill = 0; kill < 2; ++kill) {
    caf::anon_send(handles_.at("a"), job_with(7, now() + 1s));
    settle();
  }
  const auto letters = report().dead_letters;
  ASSERT_EQ(letters.size(), 1u);
  EXPECT_EQ(
      letters[0],
      (dead_letter{
          .path = "a", .id = {7}, .reason = "[only for operators] scripted crash", .kills = 2}));
}

TEST_F(supervisor_actor_test, the_heir_slot_passes_state_to_the_next_incarnation) {
  auto counts = std::make_shared<std::vector<int>>();
  auto counting_child = actor_child("a", [this, counts](spawn_context& context) {
    counts->push_back(++*context.heir.get<int>(0));
    handles_["a"] = spawn_worker<actor_base<scripted_child_state>>(context, placement::pool, false);
    return handles_["a"];
  });
  start(plan_of({counting_child}));
  crash("a");
  crash("a");
  EXPECT_EQ(*counts, (std::vector{1, 2, 3}));
}

TEST_F(supervisor_actor_test, every_incarnation_has_its_own_stop_token_and_the_same_seed) {
  std::vector<std::stop_token> tokens;
  std::vector<std::uint64_t> seeds;
  auto recording_child = actor_child("a", [&](spawn_context& context) {
    tokens.push_back(context.stop);
    seeds.push_back(context.seed);
    handles_["a"] = spawn_worker<actor_base<scripted_child_state>>(context, placement::pool, false);
    return handles_["a"];
  });
  start(plan_of({recording_child}));
  crash("a");
  ASSERT_EQ(tokens.size(), 2u);
  EXPECT_EQ(seeds[0], seeds[1]);
  EXPECT_FALSE(tokens[1].stop_requested());
  (void)request_now<caf::ok_atom>(top_, stop_atom::value);
  EXPECT_TRUE(tokens[1].stop_requested());
}

TEST_F(supervisor_actor_test, listeners_are_notified_of_every_incarnation) {
  auto events = std::make_shared<texts>();
  const supervisor_spec strict{.max_restarts = 1};
  auto listener = actor_child("ear", [events](spawn_context& context) {
    return spawn_worker<actor_base<listener_state>>(context, placement::pool, events);
  });
  start(plan_of({listener, supervisor_child("stage", {strict, {child("w")}, {"ear"}})}));
  EXPECT_EQ(std::exchange(*events, {}), (texts{"up stage/w 1"}));
  crash("stage/w");
  EXPECT_EQ(std::exchange(*events, {}), (texts{"down stage/w 1", "up stage/w 2"}));
  crash("stage/w");
  EXPECT_EQ(std::exchange(*events, {}), (texts{"ended stage/w 2", "gone stage", "up stage/w 3"}));
  (void)request_now<caf::ok_atom>(top_, stop_atom::value);
  EXPECT_EQ(*events, (texts{"down stage/w 3"}));
}

TEST_F(supervisor_actor_test, a_new_listener_is_notified_of_all_running_children) {
  auto events = std::make_shared<texts>();
  start(plan_of({child("a"), child("b")}));
  auto listener = owned(system().spawn<actor_base<listener_state>>(events));
  caf::anon_send(top_, subscribe{listener});
  settle();
  EXPECT_EQ(*events, (texts{"up a 1", "up b 1"}));
}

TEST_F(supervisor_actor_test, every_published_handle_is_decorated) {
  texts decorated;
  tree_environment environment;
  environment.decorate = [&](const std::string& path, caf::actor handle) {
    decorated.push_back(path);
    return handle;
  };
  start(plan_of({child("a"), supervisor_child("b", plan_of({child("c")}))}),
        std::move(environment));
  EXPECT_EQ(decorated, (texts{"a", "b", "b/c"}));
}

TEST_F(supervisor_actor_test, children_can_be_added_and_removed_at_run_time) {
  start(plan_of({}, {.restart_strategy = strategy::simple_one_for_one}));
  EXPECT_EQ(request_now<std::string>(top_, start_child{child("a")})->value, "a");
  EXPECT_EQ(request_now<std::string>(top_, start_child{child("b")})->value, "b");
  EXPECT_EQ(request_now<std::string>(top_, start_child{child("b")})->code(), errc::bad_input);
  EXPECT_EQ(paths(), (texts{"a", "b"}));
  EXPECT_TRUE(request_now<caf::ok_atom>(top_, stop_atom::value, std::string("a"))->value);
  EXPECT_EQ(request_now<caf::ok_atom>(top_, stop_atom::value, std::string("a"))->code(),
            errc::bad_input);
  EXPECT_EQ(paths(), (texts{"b"}));
}

TEST_F(supervisor_actor_test, added_children_are_still_there_after_their_supervisor_was_restarted) {
  auto group = supervisor_child("group", plan_of({child("a")}));
  supervisor handle;
  group.publish = [&](const caf::actor& actor) { handle = caf::actor_cast<supervisor>(actor); };
  start(plan_of({group}));
  EXPECT_EQ(request_now<std::string>(handle, start_child{child("b")})->value, "group/b");
  EXPECT_EQ(request_now<std::string>(handle, start_child{child("c")})->value, "group/c");
  EXPECT_TRUE(request_now<caf::ok_atom>(handle, stop_atom::value, std::string("c"))->value);
  caf::anon_send_exit(handle, caf::exit_reason::kill);
  settle();
  EXPECT_EQ(paths(), (texts{"group", "group/a", "group/b"}));
}

TEST_F(supervisor_actor_test, a_missing_listener_is_a_failed_start) {
  const supervisor_spec strict{.max_restarts = 0};
  start(plan_of({supervisor_child("stage", {{}, {child("w")}, {"nobody"}})}, strict));
  EXPECT_EQ(request_now<caf::ok_atom>(top_, start_atom::value)->code(), errc::unavailable);
  EXPECT_EQ(spawned_, 0);
}

TEST_F(supervisor_actor_test, an_invalid_plan_is_rejected) {
  EXPECT_THROW((void)spawn_root(system(), plan_of({child("a"), child("a")}), {}),
               std::invalid_argument);
  EXPECT_THROW((void)supervisor_child("b", plan_of({child("a/b")})), std::invalid_argument);
}

TEST_F(supervisor_actor_test, a_permanent_child_is_restarted_after_a_normal_end) {
  start(plan_of({child("a")}));
  caf::anon_send(handles_.at("a"), leave_atom::value);
  settle();
  EXPECT_EQ(entry("a").incarnation, 2u);
  EXPECT_EQ(entry("a").last_reason, "normal");
}

TEST_F(supervisor_actor_test, the_snapshot_shows_how_many_messages_wait) {
  start(plan_of({child("a")}));
  EXPECT_EQ(entry("a").mailbox_length, 0u);
  auto pending_snapshot = send_request<tree_snapshot>(top_, snapshot_atom::value);
  scheduler().run_once();  // runs the actor that sends the request
  for (int count = 0; count < 3; ++count) caf::anon_send(handles_.at("a"), leave_atom::value);
  scheduler().prioritize(top_);
  scheduler().run_once();
  settle();
  EXPECT_EQ(pending_snapshot->value->entries.at(0).mailbox_length, 3u);
}

}  // namespace
}  // namespace troupe::test
