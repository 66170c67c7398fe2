// What a supervisor tells its log, its listeners and its callers, also in rare orders of events.

#include <random>

#include "tests/runtime/supervision/scripted_worker.hpp"
#include "tests/runtime/supervision/supervisor_fixture.hpp"

namespace troupe::test {
namespace {

TEST_F(supervisor_protocol, the_log_says_which_incarnation_ended_and_why_its_supervisor_gave_up) {
  auto once = stage({child("a"), child("b")}, {.max_restarts = 1});
  once.spec.restart = restart_type::temporary;
  start(plan_of({once}));
  take_events();
  failing_ = "b";
  crash("stage/b");
  const std::string cause =
      "gave up after 1 restarts within its period; last: stage/b (crashed: did not start: [only "
      "for operators] no room)";
  EXPECT_EQ(
      take_events(),
      (texts{"child_ended 'stage/b' 1 crashed: [only for operators] told to",
             "child_start_failed 'stage/b' 2 crashed: did not start: [only for operators] no room",
             "supervisor_gave_up 'stage' 0 unavailable: " + cause,
             "child_ended 'stage/a' 1 stopping: shutdown",
             "supervisor_stopped 'stage' 0 stopping: " + cause,
             "child_ended 'stage' 1 stopping: " + cause}));
}

TEST_F(supervisor_protocol, a_supervisor_names_the_significant_child_that_ended_it) {
  auto significant = child("a");
  significant.spec.restart = restart_type::transient;
  significant.spec.significant = true;
  start(plan_of({significant}, {.restart_strategy = strategy::simple_one_for_one,
                                .shutdown_on = auto_shutdown::any}));
  caf::anon_send(handles_.at("a"), leave_atom::value);
  settle();
  EXPECT_EQ(take_events().back(),
            "supervisor_stopped '' 0 stopping: a significant child ended: a (normal)");
}

TEST_F(supervisor_protocol, an_exit_message_is_an_orderly_stop) {
  start(plan_of({child("a"), child("b")}));
  take_events();
  caf::anon_send_exit(top_, caf::exit_reason::unknown);
  settle();
  EXPECT_EQ(take_events(),
            (texts{"child_ended 'b' 1 stopping: shutdown", "child_ended 'a' 1 stopping: shutdown",
                   "supervisor_stopped '' 0 stopping: shutdown"}));
}

TEST_F(supervisor_protocol, a_killer_is_logged_and_is_no_dead_letter_if_its_sender_gets_the_error) {
  const auto plan = std::make_shared<script>(script{.kills = {{7, 1}}, .handled = {}});
  start(plan_of({child("a"), actor_child("b", [this, plan](spawn_context& context) {
                   return handles_["b"] = spawn_worker<actor_base<scripted_worker_state>>(
                              context, placement::pool, plan);
                 })}));
  take_events();
  EXPECT_EQ(request_now<stage_response>(handles_.at("b"), job_with(7, now()))->code(),
            errc::crashed);
  EXPECT_EQ(events_.at(0).killer, request_id{7});
  crash("a");  // by a message without an id
  EXPECT_TRUE(report().dead_letters.empty());
}

TEST_F(supervisor_protocol, the_report_sums_the_tree_over_all_incarnations_of_its_supervisors) {
  start(plan_of({stage({child("a"), stubborn("b")}, {.max_restarts = 2})}));
  const auto totals = [this] {
    const auto sum = report();
    return std::array{sum.starts, sum.deaths, sum.restarts, sum.kills, sum.gave_up};
  };
  using counts = std::array<std::uint64_t, 5>;
  for (int count = 0; count < 3; ++count) crash("stage/a");
  EXPECT_EQ(totals(), (counts{5, 3, 3, 0, 1}));
  advance(5s);
  EXPECT_EQ(totals(), (counts{8, 4, 4, 1, 1}));
  crash("stage/a");
  kill_stage();
  crash("stage/a");
  EXPECT_EQ(totals(), (counts{13, 7, 7, 1, 1}));
}

TEST_F(supervisor_protocol, a_supervisor_that_ends_during_a_snapshot_adds_no_children) {
  auto slow = stage({child("a")});
  slow.spec.restart_backoff.base = 1s;
  start(plan_of({slow, supervisor_child("other", plan_of({child("b")}))}));
  const auto response = send_request<tree_snapshot>(top_, snapshot_atom::value);
  scheduler().run_once();  // runs the actor that sends the request
  kill_stage();
  texts listed;
  for (const auto& each : response->value.value().entries) listed.push_back(each.path);
  EXPECT_EQ(listed, (texts{"stage", "other", "other/b"}));
  EXPECT_FALSE(entry("stage").running);
  EXPECT_EQ(entry("stage").last_reason, "unavailable: killed");
}

TEST_F(supervisor_protocol, a_child_starts_only_after_the_whole_tree_before_it) {
  start(plan_of({stage({failing("a")}), child("b")}));
  const auto started = request_now<caf::ok_atom>(top_, start_atom::value);
  const auto waiting = entry("b");
  EXPECT_FALSE(waiting.running || waiting.supervisor);
  EXPECT_EQ(waiting.incarnation + waiting.restarts + waiting.mailbox_length, 0U);
  EXPECT_TRUE(started->open());
  failing_.clear();
  advance(1200ms);
  EXPECT_TRUE(entry("b").running);
  EXPECT_TRUE(started->value);
}

TEST_F(supervisor_protocol, a_supervisor_that_ends_during_its_start_has_not_started) {
  auto slow = stage({failing("a")});
  slow.spec.restart_backoff.base = 1s;
  start(plan_of({slow, child("b")}));
  kill_stage();
  EXPECT_EQ(entry("b").incarnation, 0U);
}

TEST_F(supervisor_protocol, all_who_wait_for_the_start_learn_of_a_stop) {
  start(plan_of({stubborn("a"), failing("b")}));
  const auto first = request_now<caf::ok_atom>(top_, start_atom::value);
  const auto second = request_now<caf::ok_atom>(top_, start_atom::value);
  request_now<caf::ok_atom>(top_, stop_atom::value);
  EXPECT_EQ(error_of(first), (error{errc::stopping, "stopped while it started"}));
  EXPECT_EQ(error_of(second), error_of(first));
  EXPECT_EQ(error_of(request_now<caf::ok_atom>(top_, start_atom::value)),
            (error{errc::stopping, "the supervisor is stopping"}));
}

TEST_F(supervisor_protocol, whoever_waits_for_the_start_learns_why_the_supervisor_gave_up) {
  start(plan_of({failing("a")}, {.max_restarts = 1}));
  const auto started = request_now<caf::ok_atom>(top_, start_atom::value);
  advance(1200ms);
  EXPECT_EQ(error_of(started), (error{errc::unavailable,
                                      "gave up after 1 restarts within its period; last: a "
                                      "(crashed: did not start: [only for operators] no "
                                      "room)"}));
}

TEST_F(supervisor_protocol, a_stopping_supervisor_takes_no_child_and_responds_to_each_stop) {
  start(plan_of({stubborn("a")}));
  const auto first = request_now<caf::ok_atom>(top_, stop_atom::value);
  const auto second = request_now<caf::ok_atom>(top_, stop_atom::value);
  EXPECT_EQ(request_now<std::string>(top_, start_child{child("b")})->code(), errc::stopping);
  EXPECT_TRUE(request_now<caf::ok_atom>(top_, start_atom::value)->value) << "it had started";
  advance(5s);
  EXPECT_TRUE(first->value);
  EXPECT_TRUE(second->value);
}

TEST_F(supervisor_protocol, a_supervisor_gets_as_long_to_stop_as_its_children_need) {
  auto slow = stubborn("a");
  slow.spec.shutdown_time = 1h;
  start(plan_of({stage({slow})}));
  const auto stopped = request_now<caf::ok_atom>(top_, stop_atom::value);
  advance(1h - 1ns);
  EXPECT_TRUE(stopped->open());
  advance(1ns);
  EXPECT_TRUE(stopped->value);
}

TEST_F(supervisor_protocol, a_removal_is_confirmed_to_all_callers_once_the_child_has_ended) {
  start(plan_of({stage({stubborn("a")})}));
  const auto first = remove(stage_, "a");
  const auto second = remove(stage_, "a");
  advance(5s - 1ns);
  EXPECT_TRUE(first->open());
  EXPECT_EQ(error_of(request_now<std::string>(stage_, start_child{child("a")})),
            (error{errc::bad_input, "child 'a': the id is used twice"}));
  advance(1ns);
  EXPECT_TRUE(first->value);
  EXPECT_TRUE(second->value);
  EXPECT_EQ(error_of(remove(stage_, "a")), (error{errc::bad_input, "no child 'a' below 'stage'"}));
}

TEST_F(supervisor_protocol, a_child_that_is_added_again_has_no_heir_but_the_next_incarnation) {
  auto counting = child("a");
  int starts_in_heir = 0;
  counting.spawn = [&, spawn = counting.spawn](spawn_context& context) {
    starts_in_heir = ++*context.heir.get<int>(0);
    return spawn(context);
  };
  start(plan_of({stage({counting})}));
  remove(stage_, "a");
  request_now<std::string>(stage_, start_child{counting});
  EXPECT_EQ(starts_in_heir, 1);
  EXPECT_EQ(entry("stage/a").incarnation, 2U);
  EXPECT_EQ(entry("stage/a").last_reason, "");
  kill_stage();
  EXPECT_EQ(starts_in_heir, 2);
  EXPECT_EQ(paths(), (texts{"stage", "stage/a"}));
}

TEST_F(supervisor_protocol, added_children_that_ended_or_were_being_removed_do_not_come_back) {
  start(plan_of({stage({}, {.restart_strategy = strategy::simple_one_for_one})}));
  auto temporary = child("a");
  temporary.spec.restart = restart_type::temporary;
  for (const auto& added : {temporary, stubborn("b"), child("c"), child("no/id")}) {
    request_now<std::string>(stage_, start_child{added});
  }
  crash("stage/a");
  remove(stage_, "b");
  kill_stage();
  EXPECT_EQ(paths(), (texts{"stage", "stage/c"}));
}

TEST_F(supervisor_protocol, listeners_learn_once_why_each_incarnation_ends) {
  start(plan_of({child("a"), child("b")}, {.restart_strategy = strategy::rest_for_one}));
  owned(add_listener());
  notices_->clear();
  crash("a");
  remove(top_, "b");
  EXPECT_EQ(*notices_, (texts{"down 'a' 1 crashed: [only for operators] told to",
                              "down 'b' 1 stopping: asked to stop", "up 'a' 2", "up 'b' 2",
                              "ended 'b' 2 stopping: asked to stop"}));
}

TEST_F(supervisor_protocol, listeners_learn_nothing_of_an_incarnation_that_did_not_start) {
  auto unpublished = child("a");
  unpublished.spec.restart_backoff.base = 1s;
  unpublished.publish = [this](const caf::actor&) {
    if (spawned_ < 3) throw std::runtime_error("no room");
  };
  start(plan_of({unpublished}));
  owned(add_listener());
  advance(4s);
  EXPECT_EQ(*notices_, texts{"up 'a' 3"});
  EXPECT_EQ(log_, (texts{"child_start_failed a", "child_start_failed a", "child_started a"}));
}

TEST_F(supervisor_protocol, a_listener_that_has_ended_is_released_and_the_others_stay) {
  start(plan_of({child("a")}));
  owned(add_listener());
  const auto ended = add_listener().address();
  caf::anon_send_exit(ended, caf::exit_reason::kill);
  settle();
  EXPECT_FALSE(caf::actor_cast<caf::strong_actor_ptr>(ended));
  notices_->clear();
  crash("a");
  EXPECT_EQ(notices_->size(), 2U);
}

TEST_F(supervisor_protocol, others_get_the_decorated_handle_but_the_stop_goes_to_the_child) {
  const auto proxy = owned(system().spawn([]() -> caf::behavior { return {[](tick_atom) {}}; }));
  std::vector<caf::actor> handles;
  auto first = child("a");
  first.publish = [&](const caf::actor& handle) { handles.push_back(handle); };
  auto second = child("b");
  second.spawn = [&, spawn = second.spawn](spawn_context& context) {
    for (const auto* id : {"a", "b", "nobody"}) handles.push_back(context.sibling(id));
    EXPECT_EQ(context.parent, top_.address());
    EXPECT_EQ(context.seed, seed_for(9, "b"));
    return spawn(context);
  };
  start(plan_of({first, second}), {.seed = 9, .decorate = [&](auto, auto) { return proxy; }});
  const auto listener = owned(system().spawn([&]() -> caf::behavior {
    return {[&](const child_up& up) { handles.push_back(up.handle); }, [](const child_down&) {}};
  }));
  caf::anon_send(top_, subscribe{caf::actor_cast<child_listener>(listener)});
  EXPECT_TRUE(remove(top_, "a")->value);
  EXPECT_EQ(handles, (std::vector<caf::actor>{proxy, proxy, {}, {}, proxy, proxy}));
}

TEST_F(supervisor_protocol, a_spawn_function_that_returns_no_actor_has_failed) {
  start(plan_of({actor_child("a", [](spawn_context&) { return caf::actor{}; })}));
  EXPECT_EQ(take_events().at(0),
            "child_start_failed 'a' 1 crashed: did not start: [only for operators] the spawn "
            "function returned no actor");
}

TEST_F(supervisor_protocol, the_jitter_of_pauses_comes_from_the_seed_and_the_path) {
  const auto pausing = failing("a");
  start(plan_of({stage({pausing})}), {.seed = 9});
  std::mt19937_64 random(seed_for(9, "stage"));
  for (const std::uint32_t restart : {1U, 2U}) {
    const auto jitter = std::generate_canonical<double, 53>(random);
    advance(pausing.spec.restart_backoff.pause(restart, jitter) - 1ns);
    EXPECT_EQ(entry("stage/a").incarnation, restart);
    advance(1ns);
    EXPECT_EQ(entry("stage/a").incarnation, restart + 1);
  }
}

TEST_F(supervisor_protocol, a_pause_lasts_at_least_50_microseconds) {
  auto pausing = child("a");
  pausing.spec.restart_backoff.base = 1us;
  start(plan_of({pausing}));
  crash("a");
  advance(50us - 1ns);
  EXPECT_EQ(spawned_, 1);
  advance(1ns);
  EXPECT_EQ(spawned_, 2);
}

/// The supervisor "stage" was killed. The first incarnations of its children do not even handle the
/// kill, until the test destroys them.
class supervisor_orphans : public supervisor_protocol {
 protected:
  void SetUp() override {
    start(plan_of({stage({hanging("a"), hanging("b")})}));
    kill_stage();
  }
  void end_orphan(const std::string& path) {
    orphans_.erase(path);
    settle();
  }

  std::stop_token orphan_stop_;

 private:
  supervised_child hanging(const std::string& id) {
    auto out = child(id);
    out.spawn = [this, spawn = out.spawn](spawn_context& context) {
      if (context.incarnation.value > 1) return spawn(context);
      orphan_stop_ = context.stop;
      return caf::actor_cast<caf::actor>(
          orphans_.try_emplace(context.path, system()).first->second);
    };
    return out;
  }

  std::map<std::string, caf::scoped_actor> orphans_;
};

TEST_F(supervisor_orphans, are_asked_to_stop_and_the_next_children_wait_for_the_last_of_them) {
  EXPECT_TRUE(orphan_stop_.stop_requested());
  end_orphan("stage/b");
  EXPECT_EQ(spawned_, 0);
  end_orphan("stage/a");
  EXPECT_EQ(spawned_, 2);
}

TEST_F(supervisor_orphans, delay_the_start_by_five_seconds_at_most_and_only_once) {
  advance(5s - 1ns);
  EXPECT_EQ(spawned_, 0);
  advance(1ns);
  EXPECT_EQ(spawned_, 2);
  end_orphan("stage/a");
  EXPECT_EQ(report().deaths, 1U);
  kill_stage();
  EXPECT_EQ(spawned_, 4);
}

TEST_F(supervisor_orphans, do_not_delay_a_stop) {
  EXPECT_TRUE(request_now<caf::ok_atom>(top_, stop_atom::value)->value);
  EXPECT_EQ(spawned_, 0);
}

}  // namespace
}  // namespace troupe::test
