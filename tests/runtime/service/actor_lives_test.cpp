// Spawned actors, their parents, hooks, watches and timers.

#include <troupe/actors.hpp>

#include <array>
#include <future>
#include <set>
#include <unordered_set>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test::lives {
namespace {

using namespace std::chrono_literals;

using script = std::function<void(call_context&)>;

/// What the actors of one test have done, in its order.
struct diary {
  void add(const std::string& entry) { text += (text.empty() ? "" : ", ") + entry; }
  std::string take() { return std::exchange(text, {}); }

  std::string text;
  std::map<std::string, script> at_start;  // by the name of the actor
  std::map<std::string, script> at_end;
};

struct read {};
struct nap {
  duration time;
};
struct hold {
  bool releases = false;
};

/// It has no hooks.
class plain {
 public:
  using requests = one_of<int, script, read, nap, hold, actor_down, std::unique_ptr<int>>;

  plain(diary* events, std::string name) : events_(events), name_(std::move(name)) {
    if (name_ == "stillborn") throw std::runtime_error("no such name");
  }

  void operator()(int digit) {
    for (const troupe::reply<int>& respond : std::exchange(kept_, {})) respond(digit);
    number_ = number_ * 10 + digit;
  }
  void operator()(const script& act, call_context& context) { act(context); }
  int operator()(read /*request*/) const { return number_; }
  task<int> operator()(const nap& request, call_context& context) {
    co_await context.sleep(request.time);
    if (request.time == 1ms) throw std::runtime_error("a bad dream");
    co_return ++number_;
  }
  void operator()(const hold& request, call_context& context, const troupe::reply<int>& respond) {
    kept_.push_back(respond);
    if (request.releases) this_key(context).release();
  }
  void operator()(const actor_down& down) {
    const std::string problem = down.problem ? ": " + down.problem.text : "";
    note("saw " + std::string(to_string(down.reason)) + problem);
  }
  void operator()(std::unique_ptr<int>&& number) {
    owned_ = std::move(number);
    number_ = *owned_;
  }

 protected:
  void note(const std::string& event) const { events_->add(name_ + " " + event); }
  void play(const std::map<std::string, script>& scripts, call_context& context) const {
    if (const auto found = scripts.find(name_); found != scripts.end()) found->second(context);
  }

  diary* events_;
  std::string name_;

 private:
  int number_ = 0;
  std::vector<troupe::reply<int>> kept_;
  std::unique_ptr<int> owned_;
};

struct hooked : plain {
  using plain::plain;
  using plain::operator();

  void operator()(const actor_start& start, call_context& context) const {
    note(start.restarts == 0 ? "starts" : "restarts " + std::to_string(start.restarts));
    play(events_->at_start, context);
  }
  void operator()(const actor_end& end, call_context& context) const {
    note(std::string(to_string(end.reason)) + (end.will_restart ? " for now" : ""));
    play(events_->at_end, context);
  }
};

template <failure_action Action>
struct strict : hooked {
  using hooked::hooked;
  static constexpr failure_policy on_failure{.action = Action};
};

struct saved_number {
  int value = 0;
  // NOLINTBEGIN(readability-identifier-naming): see `protobuf_message`
  [[nodiscard]] std::string SerializeAsString() const { return std::to_string(value); }
  bool ParseFromString(const std::string& bytes) { return (value = std::stoi(bytes)) >= 0; }
  static std::string GetTypeName() { return "test.Number"; }
  // NOLINTEND(readability-identifier-naming)
};

struct saving {
  using requests = one_of<script, read>;

  task<void> operator()(const actor_start& start, call_context& /*context*/) {
    if (start.reason != start_reason::created) co_return;
    events->add("starts");
    state.value = 7;
  }
  void operator()(const actor_end& end, call_context& /*context*/) const {
    events->add(std::string(to_string(end.reason)) + " at " + std::to_string(state.value));
  }
  void operator()(const script& act, call_context& context) {
    ++state.value;
    act(context);
  }
  int operator()(read /*request*/) const { return state.value; }
  [[nodiscard]] saved_number save() const { return state; }
  void restore(const saved_number& saved) { state = saved; }

  diary* events = nullptr;
  saved_number state = {};
};

script crash() {
  return [](call_context&) { throw std::runtime_error("broken"); };
}
script erasure() {
  return [](call_context& context) { this_key(context).erase(); };
}

class an_actor : public virtual_node {
 protected:
  template <class Worker>
  keyed_service<Worker> add(const std::string& name, const keyed_options& options = {}) {
    const auto make = [this](const std::string& key) { return Worker(&events_, key); };
    const auto added = services_.add_keyed<Worker>(name, options, make);
    settle();
    return added;
  }
  template <class Worker>
  actor_ref<Worker> spawn(const keyed_service<Worker>& service, const std::string& name) {
    const actor_ref<Worker> actor = service.spawn(&events_, name);
    settle();
    return actor;
  }
  template <class Parent, class Worker>
  actor_ref<Worker> spawn_under(const actor_ref<Parent>& parent,
                                const keyed_service<Worker>& service, const std::string& name) {
    actor_ref<Worker> child;
    run(parent, [&](call_context& context) { child = service.spawn(context, &events_, name); });
    return child;
  }
  template <class Worker>
  void run(const actor_ref<Worker>& actor, script act) {
    actor.send(std::move(act));
    settle();
  }
  /// Its number, or the text of the error.
  template <class Worker>
  static std::string state_of(const actor_ref<Worker>& actor) {
    const result<int> number = actor.call(read{}, 1h);
    return number ? std::to_string(*number) : number.error().text;
  }
  template <class Worker, class Message>
  std::shared_ptr<std::string> begin(const actor_ref<Worker>& actor, const Message& message,
                                     duration max_time = 1min) {
    auto outcome = std::make_shared<std::string>("open");
    actor.call(message, max_time, [outcome](const result<int>& response) {
      *outcome = describe(response).substr(0, describe(response).find(':'));
    });
    settle();
    return outcome;
  }
  void pass(duration time) {
    const time_point end = now() + time;
    while (host_->advance(end)) {
    }
  }
  double lost(const std::string& code, const std::string& service = "plain") {
    return std::max(0.0, metric(R"(troupe_lost_messages_total{reason=")" + code +
                                R"(",receiver="services/)" + service + R"("})"));
  }
  double alive(const std::string& service = "plain") {
    return metric(R"(troupe_service_keys{service="services/)" + service + R"("})");
  }
  void TearDown() override {
    events_.at_end.clear();
    services_.implementation()->release();
  }

  diary events_;
  keyed_service<plain> plain_ = add<plain>("plain");
  keyed_service<hooked> hooked_ = add<hooked>("hooked");
};

TEST_F(an_actor, that_was_spawned_stays_ended_and_counts_late_messages) {
  const auto actor = spawn(plain_, "a");
  actor.send(4);
  EXPECT_EQ(state_of(actor), "4");
  actor.send(erasure());
  actor.send(1);
  settle();
  EXPECT_EQ(actor.send(2).code, errc::unavailable);
  EXPECT_EQ(state_of(actor), "the actor has ended (finished)");
  EXPECT_EQ(lost("unavailable"), 2);
  EXPECT_EQ(alive(), 0);
}

TEST_F(an_actor, that_was_spawned_is_not_revived_by_its_name) {
  std::string name;
  {
    const auto actor = spawn(plain_, "a");
    name = actor.key();
    EXPECT_EQ(plain_.for_key(name), actor);
    run(actor, erasure());
  }
  EXPECT_EQ(state_of(plain_.for_key(name)), "the actor has ended");
  EXPECT_EQ(state_of(hooked_.for_key(name)), "0") << "a service that never spawns takes any name";
}

TEST_F(an_actor, restarts_after_a_growing_pause_with_its_handle_and_its_mailbox) {
  const auto actor = spawn(hooked_, "a");
  actor.send(1);
  actor.send(crash());
  actor.send(2);
  pass(7ms);
  EXPECT_EQ(events_.take(), "a starts, a failed for now");
  EXPECT_EQ(alive("hooked"), 1);
  pass(6ms);
  EXPECT_EQ(events_.take(), "a restarts 1");
  EXPECT_EQ(state_of(actor), "2");
  actor.send(nap{1ms});
  pass(16ms);
  EXPECT_EQ(events_.take(), "a failed for now");
  pass(11ms);
  EXPECT_EQ(events_.take(), "a restarts 2");
}

TEST_F(an_actor, that_fails_for_ever_ends_after_five_restarts) {
  const auto watcher = spawn(plain_, "w");
  events_.at_start["a"] = crash();
  const auto actor = hooked_.spawn(&events_, "a");
  actor.monitor(watcher);
  actor.send(1);
  pass(1s);
  EXPECT_TRUE(
      events_.text.ends_with("a restarts 5, a failed, w saw failed: [only for operators] broken"))
      << events_.text;
  EXPECT_EQ(state_of(actor), "the actor has ended (failed): [only for operators] broken");
  EXPECT_EQ(lost("unavailable", "hooked"), 1);
  EXPECT_EQ(alive("hooked"), 0);
}

TEST_F(an_actor, whose_constructor_throws_fails_like_any_other) {
  const auto actor = spawn(plain_, "stillborn");
  EXPECT_EQ(state_of(actor), "the actor has ended (failed): [only for operators] no such name");
  EXPECT_EQ(alive(), 0);
}

TEST_F(an_actor, whose_end_hook_throws_ends_all_the_same) {
  events_.at_end["a"] = crash();
  const auto actor = spawn(hooked_, "a");
  run(actor, erasure());
  EXPECT_EQ(state_of(actor), "the actor has ended (finished)");
}

TEST_F(an_actor, can_end_in_its_start_hook) {
  events_.at_start["a"] = erasure();
  spawn(hooked_, "a");
  EXPECT_EQ(events_.take(), "a starts, a finished");
  EXPECT_EQ(alive("hooked"), 0);
}

TEST_F(an_actor, ends_after_its_children_and_before_its_notices) {
  const auto others = add<hooked>("others");
  const auto parent = spawn(hooked_, "p");
  const auto child = spawn_under(parent, others, "c");
  spawn_under(child, hooked_, "g");
  actor_ref<hooked> free;
  run(parent, [&](call_context&) { free = others.spawn(&events_, "f"); });
  parent.monitor(spawn(plain_, "w"));
  events_.take();
  run(parent, erasure());
  EXPECT_EQ(events_.take(), "g parent_ended, c parent_ended, p finished, w saw finished");
  EXPECT_EQ(state_of(free), "0");
}

TEST_F(an_actor, that_is_named_takes_its_children_along_when_it_throws) {
  const auto parent = plain_.for_key("p");
  for (int round = 0; round < 10; ++round) {
    for (int count = 0; count < 3; ++count)
      parent.send(script([&](call_context& context) { plain_.spawn(context, &events_, "c"); }));
    parent.send(crash());
  }
  parent.send(5);
  EXPECT_EQ(state_of(parent), "5");
  EXPECT_EQ(alive(), 1);
}

TEST_F(an_actor, does_not_wait_for_a_child_that_is_suspended) {
  const auto parent = spawn(hooked_, "p");
  const auto sleeping = begin(spawn_under(parent, hooked_, "c"), nap{50s});
  const auto holding = begin(spawn_under(parent, hooked_, "d"), hold{});
  events_.take();
  run(parent, erasure());
  EXPECT_EQ(events_.take(), "c parent_ended, d parent_ended, p finished");
  EXPECT_EQ(*sleeping, "unavailable");
  EXPECT_EQ(*holding, "unavailable");
  EXPECT_EQ(open_in_node(), 0U);
}

TEST_F(an_actor, that_ends_while_its_children_start_leaves_none) {
  const auto parent = spawn(hooked_, "p");
  events_.at_end["p"] = [&](call_context& context) { hooked_.spawn(context, &events_, "late"); };
  run(parent, [&](call_context& context) {
    hooked_.spawn(context, &events_, "c");
    this_actor<hooked>(context).stop();
    hooked_.spawn(context, &events_, "d");
  });
  EXPECT_EQ(events_.take(), "p starts, c starts, c parent_ended, p stopped");
  EXPECT_EQ(alive("hooked"), 0);
}

TEST_F(an_actor, can_end_at_its_first_exception) {
  const auto actor = spawn(add<strict<failure_action::end>>("strict"), "a");
  run(actor, crash());
  EXPECT_EQ(events_.take(), "a starts, a failed");
}

TEST_F(an_actor, can_fail_its_parent_whose_own_policy_then_decides) {
  const auto children = add<strict<failure_action::fail_parent>>("strict");
  const auto parent = spawn(hooked_, "p");
  const auto child = spawn_under(parent, children, "c");
  spawn_under(parent, children, "d");
  events_.take();
  child.send(crash());
  pass(1s);
  EXPECT_EQ(events_.take(), "c failed, d parent_ended, p failed for now, p restarts 1");
}

TEST_F(an_actor, is_stopped_ahead_of_its_mailbox_and_also_in_its_pause) {
  const auto actor = spawn(hooked_, "a");
  actor.send(1);
  EXPECT_FALSE(actor.stop());
  EXPECT_EQ(state_of(actor), "the actor has ended (stopped)");
  EXPECT_EQ(lost("unavailable", "hooked"), 1);
  settle();
  const auto pausing = spawn(hooked_, "b");
  run(pausing, crash());
  pausing.stop();
  pass(1s);
  EXPECT_EQ(events_.take(), "a starts, a stopped, b starts, b failed for now");
  EXPECT_EQ(alive("hooked"), 0);
}

TEST_F(an_actor, takes_a_linked_one_along_unless_it_has_finished) {
  const auto first = spawn(plain_, "a");
  const auto second = spawn(hooked_, "b");
  const auto third = spawn(plain_, "c");
  EXPECT_FALSE(first.link(second));
  EXPECT_FALSE(second.link(third));
  run(first, erasure());
  second.send(crash());
  pass(1s);
  EXPECT_EQ(state_of(third), "0");
  third.stop();
  settle();
  EXPECT_EQ(state_of(second), "the actor has ended (link_ended)");
}

TEST_F(an_actor, beyond_max_keys_has_ended_and_says_why) {
  const auto few = add<plain>("few", {.max_keys = 1});
  const auto first = spawn(few, "a");
  const auto second = spawn(few, "b");
  EXPECT_TRUE(state_of(second).ends_with("as many keys as max_keys allows"));
  EXPECT_EQ(lost("overloaded", "few"), 1);
  run(first, erasure());
  EXPECT_EQ(state_of(spawn(few, "c")), "0");
}

TEST_F(an_actor, expires_also_without_a_message) {
  const auto idle = add<hooked>("idle", {.idle_time = 1s});
  spawn(idle, "a");
  idle.for_key("n").send(1);
  pass(999ms);
  EXPECT_EQ(events_.take(), "a starts, n starts");
  pass(2ms);
  EXPECT_EQ(events_.take().size(), std::string("a expired, n expired").size());
  EXPECT_EQ(alive("idle"), 0);
}

TEST_F(an_actor, of_add_spawned_has_no_named_keys_and_needs_no_other_constructor) {
  const auto only = services_.add_spawned<plain>("only");
  EXPECT_EQ(state_of(spawn(only, "a")), "0");
  EXPECT_EQ(only.for_key("a").send(1).code, errc::bad_input);
  EXPECT_EQ(only.new_key().send(1).code, errc::bad_input);
}

TEST_F(an_actor, cannot_be_the_child_of_a_service_without_keys) {
  const auto service = services_.add_function("f", [this](int /*number*/, call_context& context) {
    EXPECT_THROW(plain_.spawn(context, &events_, "c"), std::logic_error);
    return 1;
  });
  EXPECT_TRUE(service.call(1, 1s));
}

TEST_F(an_actor, that_is_named_sets_its_timer_again_after_an_exception) {
  int ticks = 0;
  events_.at_start["n"] = [&](call_context& context) {
    timers_of<hooked>(context).repeat_timer("tick", 1s, script([&](call_context&) { ++ticks; }));
  };
  const auto named = hooked_.for_key("n");
  named.send(1);
  pass(5500ms);
  EXPECT_EQ(ticks, 5);
  named.send(crash());
  pass(5500ms);
  EXPECT_EQ(ticks, 10);
  EXPECT_EQ(events_.take(), "n starts, n failed for now, n restarts 1");
}

TEST_F(an_actor, that_is_named_runs_its_start_hook_before_a_coroutine_and_in_each_life) {
  const auto named = hooked_.for_key("n");
  named.send(nap{2ms});
  named.send(erasure());
  named.send(3);
  EXPECT_EQ(state_of(named), "3");
  EXPECT_EQ(events_.take(), "n starts, n finished, n starts");
}

TEST_F(an_actor, with_save_runs_each_hook_once_in_a_life) {
  const auto make = [this](const std::string&) { return saving{&events_}; };
  const auto key = services_.add_keyed<saving>("saving", {.idle_time = 1min}, make).for_key("a");
  EXPECT_EQ(state_of(key), "7");
  EXPECT_FALSE(key.call(crash(), 1s));
  EXPECT_TRUE(key.call(erasure(), 1s));
  EXPECT_EQ(events_.take(), "starts, finished at 8");
  EXPECT_EQ(state_of(key), "7");
  EXPECT_FALSE(key.call(crash(), 1s));
  pass(2min);
  EXPECT_EQ(events_.take(), "starts, expired at 7");
}

TEST_F(an_actor, leaves_out_the_periods_that_it_has_missed) {
  const auto actor = spawn(plain_, "a");
  run(actor, [](call_context& context) {
    EXPECT_THROW(timers_of<plain>(context).repeat_timer("tick", 0s, 1), std::invalid_argument);
    timers_of<plain>(context).repeat_timer("tick", 1s, 2);
  });
  actor.send(nap{3500ms});
  pass(3999ms);
  EXPECT_EQ(state_of(actor), "12");
  pass(2ms);
  EXPECT_EQ(state_of(actor), "122");
  run(actor, [](call_context& context) { timers_of<plain>(context).cancel_timer("tick"); });
  pass(5s);
  EXPECT_EQ(state_of(actor), "122");
}

TEST_F(an_actor, tells_a_late_watcher_why_it_has_ended_and_none_of_a_restart) {
  const auto watcher = spawn(plain_, "w");
  const auto actor = spawn(plain_, "a");
  actor.monitor(watcher, [](const actor_down&) { return 3; });
  actor.send(crash());
  pass(1s);
  EXPECT_EQ(state_of(watcher), "0");
  actor.stop();
  settle();
  actor.monitor(watcher);
  plain_.for_key("nobody").monitor(watcher);
  EXPECT_EQ(state_of(watcher), "3");
  EXPECT_EQ(events_.take(), "w saw stopped, w saw absent");
}

TEST_F(an_actor, gets_no_notice_after_unwatch_even_if_that_waits_in_its_mailbox) {
  const auto watcher = spawn(plain_, "w");
  const auto ended = spawn(plain_, "a");
  const auto living = spawn(plain_, "b");
  ended.watch(watcher, 1);
  living.watch(watcher, 2);
  watcher.send(nap{1s});
  run(ended, erasure());
  ended.unwatch(watcher);
  living.unwatch(watcher);
  run(living, erasure());
  EXPECT_EQ(state_of(watcher), "1") << "from its nap";
  EXPECT_EQ(lost("cancelled") + lost("unavailable"), 0);
}

TEST_F(an_actor, has_no_watch_of_its_earlier_object_after_a_restart) {
  const auto hub = spawn(plain_, "hub");
  events_.at_start["a"] = [&](call_context& context) { hub.watch(this_actor<hooked>(context), 1); };
  const auto actor = spawn(hooked_, "a");
  actor.send(crash());
  pass(1s);
  run(hub, erasure());
  EXPECT_EQ(state_of(actor), "1");
}

TEST_F(an_actor, is_refused_no_watch_because_of_watchers_that_have_ended) {
  const auto few = add<plain>("few", {.max_messages = 4});
  const auto hub = spawn(few, "hub");
  for (int round = 0; round < 20; ++round) {
    const auto watcher = round % 3 == 0 ? spawn(plain_, "w") : plain_.new_key();
    watcher.send(1);
    ASSERT_FALSE(hub.watch(watcher, 1)) << round;
    ASSERT_FALSE(hub.watch(watcher, 2)) << round;
    settle();
    ASSERT_EQ(hub.watch(watcher, 3).code, errc::overloaded) << round;
    run(watcher, erasure());
  }
  run(hub, erasure());
  EXPECT_EQ(lost("cancelled") + lost("unavailable"), 0);
}

TEST_F(an_actor, that_is_named_gets_its_notice_in_a_later_life) {
  const auto hub = spawn(plain_, "hub");
  const auto watcher = plain_.for_key("w");
  watcher.send(1);
  hub.watch(watcher, 2);
  run(watcher, erasure());
  watcher.send(3);
  run(hub, erasure());
  EXPECT_EQ(state_of(watcher), "32");
}

TEST_F(an_actor, ends_after_its_children_when_its_service_is_removed) {
  const auto others = add<hooked>("others");
  const auto parent = spawn(hooked_, "p");
  spawn_under(spawn_under(parent, hooked_, "c"), others, "g");
  parent.monitor(spawn(plain_, "w"));
  events_.at_end["p"] = [](call_context& context) {
    EXPECT_EQ(this_actor<hooked>(context).key(), this_key(context).name());
  };
  events_.take();
  services_.remove("hooked");
  settle();
  EXPECT_EQ(events_.take(), "g parent_ended, c node_gone, p node_gone, w saw node_gone");
  EXPECT_EQ(state_of(spawn(hooked_, "late")), "the service 'services/hooked' does not run");
}

TEST_F(an_actor, restarts_if_its_worker_ends_during_its_handler) {
  const auto actor = spawn(hooked_, "a");
  actor.send(nap{5s});
  actor.send(4);
  settle();
  kill("hooked/workers/worker-1");
  EXPECT_EQ(state_of(actor), "4");
  EXPECT_EQ(events_.take(), "a starts, a failed for now, a restarts 1");
}

TEST_F(an_actor, takes_over_a_message_that_cannot_be_copied) {
  const auto actor = spawn(plain_, "a");
  actor.send(std::make_unique<int>(5));
  EXPECT_EQ(state_of(actor), "5");
  run(actor, [](call_context& context) {
    timers_of<plain>(context).set_timer("later", 1s, std::make_unique<int>(6));
  });
  pass(2s);
  EXPECT_EQ(state_of(actor), "6");
}

TEST_F(an_actor, has_handles_that_compare_and_hash) {
  const auto others = add<plain>("others");
  const std::vector handles{plain_.for_key("a"), plain_.for_key("a"), others.for_key("a"),
                            plain_.for_key("b"), spawn(plain_, "a"),  actor_ref<plain>(),
                            actor_ref<plain>()};
  EXPECT_EQ(std::set(handles.begin(), handles.end()).size(), 5U);
  EXPECT_EQ(std::unordered_set(handles.begin(), handles.end()).size(), 5U);
}

TEST_F(an_actor, finds_another_service_by_its_name) {
  run(spawn(plain_, "a"), [](call_context& context) {
    keys_of<hooked>(context, "hooked").for_key("n").send(1);
    EXPECT_THROW(std::ignore = keys_of<hooked>(context, "none"), std::invalid_argument);
    EXPECT_THROW(std::ignore = keys_of<saving>(context, "hooked"), std::invalid_argument);
  });
  EXPECT_EQ(events_.take(), "n starts");
}

TEST_F(an_actor, that_keeps_a_reply_gets_the_answer_whatever_the_slots_of_its_service) {
  int number = 0;
  for (const service_options& limits :
       {service_options{.waiting_limit = 4}, service_options{.concurrent = 1},
        service_options{.bulkhead = {.concurrent = 1}}}) {
    const auto keys = add<plain>("keys" + std::to_string(++number), {.service = limits});
    std::vector<std::shared_ptr<std::string>> polls;
    polls.reserve(100);
    for (int index = 0; index < (number == 1 ? 100 : 1); ++index)
      polls.push_back(begin(keys.for_key(std::to_string(index)), hold{true}));
    for (std::size_t index = 0; index < polls.size(); ++index) {
      EXPECT_TRUE(keys.for_key(std::to_string(index)).call(7, 1s)) << number;
      settle();
      EXPECT_EQ(*polls[index], "7") << number;
    }
  }
}

TEST_F(an_actor, whose_kept_reply_expires_opens_no_breaker) {
  const auto keys = add<plain>("keys", {.service = {.breaker = {.open_time = 1h}}});
  for (int index = 0; index < 200; ++index) begin(keys.new_key(), hold{true}, 1s);
  pass(2s);
  EXPECT_EQ(state_of(keys.for_key("other")), "0");
}

TEST_F(an_actor, gets_its_waiting_sends_as_soon_as_the_breaker_closes) {
  const auto keys = add<plain>("keys", {.service = {.breaker = {.probes = 1}}});
  for (int index = 0; index < 20; ++index) std::ignore = keys.new_key().call(crash(), 1s);
  pass(1s);
  const auto probe = begin(keys.for_key("probe"), nap{100ms});
  bool has_run = false;
  keys.for_key("waiting").send(script([&](call_context&) { has_run = true; }));
  pass(99ms);
  EXPECT_FALSE(has_run);
  pass(3ms);
  EXPECT_TRUE(has_run);
}

TEST_F(an_actor, that_works_is_not_held_back_while_others_open_the_breaker) {
  const auto good = plain_.for_key("good");
  good.send(1);
  pass(1min);
  const auto fail = [&](int index) {
    return plain_.for_key(std::to_string(index)).call(crash(), 1s).error().code;
  };
  for (int index = 0; index < 19; ++index) ASSERT_EQ(fail(index), errc::poisoned) << index;
  EXPECT_EQ(fail(19), errc::unavailable) << "a new key, while none succeeds";
  EXPECT_EQ(state_of(good), "1");
  EXPECT_EQ(state_of(plain_.for_key("new")), "0");
  EXPECT_EQ(fail(0), errc::poisoned);
  EXPECT_EQ(fail(0), errc::unavailable);
}

TEST_F(an_actor, that_keeps_a_reply_is_not_held_back_by_a_breaker_with_options_of_the_program) {
  const auto keys = add<plain>("keys", {.service = {.breaker = {.open_time = 1h}}});
  const auto poll = begin(keys.for_key("polled"), hold{true});
  for (int index = 0; index < 20; ++index) std::ignore = keys.new_key().call(crash(), 1s);
  EXPECT_TRUE(state_of(keys.for_key("new")).starts_with("the circuit breaker"));
  EXPECT_EQ(state_of(keys.for_key("polled")), "0");
}

TEST_F(an_actor, that_is_stopped_does_not_wait_for_a_send_that_the_breaker_holds) {
  const auto keys = add<hooked>("keys", {.service = {.breaker = {.open_time = 1h}}});
  const auto actor = spawn(keys, "a");
  services_.implementation()->visit_breakers([](const std::string&, detail::breaker_gate& gate) {
    gate.apply(breaker_order::force_open);
  });
  pass(1s);
  actor.send(1);
  settle();
  events_.take();
  actor.stop();
  pass(1s);
  EXPECT_EQ(events_.take(), "a stopped");
  EXPECT_EQ(lost("unavailable", "keys"), 1);
}

TEST_F(an_actor, with_save_runs_its_end_hook_once_if_it_is_stopped_while_it_erases) {
  const auto make = [this](const std::string&) { return saving{&events_}; };
  const auto key = services_.add_keyed<saving>("saving", {}, make).for_key("a");
  EXPECT_EQ(state_of(key), "7");
  run(key, [](call_context& context) {
    this_actor<saving>(context).stop();
    this_key(context).erase();
  });
  EXPECT_EQ(events_.take(), "starts, finished at 8");
}

TEST_F(an_actor, restarts_although_it_is_linked_to_its_child_or_is_a_linked_named_key) {
  const auto parent = spawn(hooked_, "p");
  spawn_under(parent, plain_, "c").link(parent);
  parent.send(crash());
  pass(1s);
  EXPECT_EQ(events_.take(), "p starts, p failed for now, p restarts 1");
  const auto named = hooked_.for_key("n");
  named.send(1);
  named.link(parent);
  named.send(crash());
  pass(1s);
  EXPECT_EQ(events_.take(), "n starts, n failed for now, n restarts 1");
  named.stop();
  settle();
  EXPECT_EQ(events_.take(), "n stopped, p link_ended");
}

TEST_F(an_actor, is_linked_to_another_only_once) {
  const auto few = add<plain>("few", {.max_messages = 4});
  const auto first = spawn(few, "a");
  const auto second = spawn(few, "b");
  for (int count = 0; count < 10; ++count) EXPECT_FALSE(first.link(second)) << count;
}

TEST_F(an_actor, whose_service_is_removed_during_its_handler_does_not_fail_its_parent) {
  const auto parent = spawn(hooked_, "p");
  spawn_under(parent, add<strict<failure_action::fail_parent>>("strict"), "c").send(nap{50s});
  settle();
  events_.take();
  services_.remove("strict");
  pass(1s);
  EXPECT_EQ(events_.take(), "c node_gone");
}

TEST_F(an_actor, that_is_stopped_begins_no_message_that_waits_at_a_limit) {
  const auto keys =
      add<hooked>("keys", {.service = {.rate_limit = {.total = 1, .total_burst = 1}}});
  const auto actor = spawn(keys, "a");
  run(actor, [](call_context&) {});
  run(actor, [&](call_context&) { events_.add("too late"); });
  actor.stop();
  pass(2s);
  EXPECT_EQ(events_.take(), "a starts, a stopped");
  EXPECT_EQ(lost("unavailable", "keys"), 1);
}

TEST_F(an_actor, that_is_stopped_loses_no_timer_or_notice_that_waits_at_a_limit) {
  const keyed_options slow{.service = {.rate_limit = {.total = 1, .total_burst = 1}}};
  const auto ticking = spawn(add<plain>("timers", slow), "a");
  const auto watcher = spawn(add<plain>("watchers", slow), "w");
  const auto make = [this](const std::string&) { return saving{&events_}; };
  const auto saver = services_.add_keyed<saving>("savers", slow, make).for_key("s");
  settle();
  run(ticking, [](call_context& context) { timers_of<plain>(context).set_timer("tick", 1ms, 1); });
  watcher.send(1);
  run(saver, [](call_context&) {});
  plain_.for_key("nobody").monitor(watcher);
  plain_.for_key("nobody").watch(saver, read{});
  pass(100ms);
  ticking.stop();
  watcher.stop();
  saver.stop();
  pass(5s);
  EXPECT_EQ(events_.take(), "starts, stopped at 8");
  for (const char* const service : {"timers", "watchers", "savers"})
    EXPECT_EQ(lost("unavailable", service) + lost("overloaded", service), 0) << service;
}

TEST_F(an_actor, with_a_key_begins_anew_for_the_sends_that_its_stop_has_overtaken_at_a_limit) {
  struct listener {
    using requests = one_of<int>;
    int operator()(const int& letter) { return *heard = own += static_cast<char>(letter), letter; }
    void operator()(const actor_end& /*end*/, call_context& /*context*/) const { *ended = own; }
    std::shared_ptr<std::string> heard;
    std::shared_ptr<std::string> ended;
    std::string own = {};
  };
  const auto heard = std::make_shared<std::string>();
  const auto ended = std::make_shared<std::string>();
  const auto keys = services_.add_keyed<listener>(
      "keys", {.service = {.rate_limit = {.total = 1, .total_burst = 1}}},
      [=](const std::string& /*key*/) { return listener{heard, ended}; });
  for (const int letter : std::array<int, 3>{'a', 'b', 'c'})
    EXPECT_FALSE(keys.for_key("k").send(letter));
  pass(100ms);
  keys.for_key("k").stop();
  pass(5s);
  EXPECT_EQ(*ended, "a");
  EXPECT_EQ(*heard, "bc");
}

TEST_F(an_actor, that_fails_with_many_others_does_not_flood_the_log) {
  const auto keys = add<plain>("keys", {.service = {.breaker = {.enabled = false}}});
  for (int index = 0; index < 1000; ++index) keys.new_key().send(crash());
  for (int index = 0; index < 1000; ++index) keys.spawn(&events_, "stillborn");
  pass(1s);
  EXPECT_LT(log_->lines().size(), 400U);
}

/// Each one spawns the next in its start hook.
struct generation {
  using requests = one_of<int>;
  static constexpr failure_policy on_failure{.action = failure_action::fail_parent};

  void operator()(const actor_start& /*start*/, call_context& context) const {
    if (left > 0) {
      this_service<generation>(context).spawn(context, left - 1, last, ends);
    } else {
      last->set_value(this_actor<generation>(context));
    }
  }
  void operator()(const actor_end& /*end*/, call_context& /*context*/) const {
    EXPECT_EQ(ends->fetch_add(1), left);
    ends->notify_all();
  }
  void operator()(int /*number*/) const { throw std::runtime_error("broken"); }

  int left;
  std::promise<actor_ref<generation>>* last;
  std::atomic<int>* ends;
};

options on_threads() {
  options settings;
  settings.node.scheduler_threads = 3;
  settings.log.level = "off";
  return settings;
}

TEST(actors_on_threads, end_in_a_line_of_100000_generations_from_either_end_or_with_their_node) {
  constexpr int count = 100'000;
  for (const std::string_view cause : {"first", "last", "node"}) {
    std::promise<actor_ref<generation>> last;
    std::atomic<int> ends = 0;
    node host(on_threads());
    const auto first = host.add_spawned<generation>("line").spawn(count - 1, &last, &ends);
    const actor_ref<generation> youngest = last.get_future().get();
    if (cause == "first") first.stop();
    if (cause == "last") youngest.send(1);
    host.stop();
    EXPECT_EQ(ends, count) << cause;
  }
}

TEST(actors_on_threads, can_begin_the_stop_of_their_node) {
  struct quitter {
    void operator()(node* host) const { host->stop(); }
  };
  node host(on_threads());
  const auto actor = host.add_keyed<quitter>("quitters").for_key("a");
  EXPECT_TRUE(actor.call(&host, 20s));
  host.stop();
  EXPECT_EQ(actor.send(&host).code, errc::stopping);
}

TEST(actors_on_threads, lose_at_most_one_ring_of_a_repeating_timer_to_a_stop) {
  struct ticker {
    using requests = one_of<int>;
    void operator()(const actor_start& /*start*/, call_context& context) const {
      timers_of<ticker>(context).repeat_timer("tick", 1us, 1);
    }
    void operator()(int /*number*/) const {}
  };
  node host(on_threads());
  const auto tickers = host.add_spawned<ticker>("tickers");
  for (int count = 0; count < 100; ++count) EXPECT_TRUE(tickers.spawn().call(1, 1min));
  host.stop();
  const std::string text = host.metrics_text();
  const std::string series = R"(reason="stopping",receiver="services/tickers"} )";
  const std::size_t offset = text.find(series);
  EXPECT_LE(offset == std::string::npos ? 0 : std::stod(text.substr(offset + series.size())), 100);
}

/// Counts the objects that live.
struct mayfly {
  using requests = one_of<int, actor_ref<mayfly>, actor_down>;

  explicit mayfly(std::shared_ptr<int> its_token) : token(std::move(its_token)) {}
  void operator()(int depth, call_context& context) const {
    if (depth == 1) throw std::runtime_error("broken");
    for (int index = 0; depth > 0 && index < 3; ++index) {
      const auto child = this_service<mayfly>(context).spawn(context, token);
      child.monitor(this_actor<mayfly>(context));
      child.send(depth - 1 - index % 2);
    }
    if (depth <= 0) this_key(context).erase();
  }
  void operator()(const actor_ref<mayfly>& other, call_context& context) const {
    other.link(this_actor<mayfly>(context));
  }
  void operator()(const actor_down& /*down*/, call_context& context) const {
    this_key(context).erase();
  }

  std::shared_ptr<int> token;
};

TEST(actors_on_threads, leave_nothing_behind_when_they_fail_end_and_are_stopped_at_once) {
  const auto token = std::make_shared<int>();
  std::vector<std::weak_ptr<detail::service_client>> cells;
  {
    node host(on_threads());
    const auto flies = host.add_spawned<mayfly>("flies");
    actor_ref<mayfly> previous = flies.spawn(token);
    for (int round = 0; round < 2000; ++round) {
      const auto root = flies.spawn(token);
      cells.push_back(root.client());
      root.send(4);
      root.send(previous);
      if (round % 3 == 0) std::ignore = root.call(previous, 1min);
      if (round % 4 == 0) previous.stop();
      previous = root;
    }
  }
  EXPECT_EQ(token.use_count(), 1);
  EXPECT_EQ(std::ranges::count(cells, false, &std::weak_ptr<detail::service_client>::expired), 0);
}

struct owning : strict<failure_action::restart> {
  owning(diary* events, std::string name, const std::shared_ptr<int>& /*argument*/ = {})
      : strict(events, std::move(name)) {}
};

TEST_F(an_actor, that_restarts_frees_its_arguments_at_its_end_although_a_handle_is_left) {
  const auto argument = std::make_shared<int>();
  const actor_ref<owning> actor = add<owning>("owners").spawn(&events_, std::string("a"), argument);
  settle();
  EXPECT_GT(argument.use_count(), 1);
  run(actor, erasure());
  EXPECT_EQ(argument.use_count(), 1);
}

/// Its destructor runs a function of the test.
struct mortal {
  using requests = one_of<script>;
  static constexpr failure_policy on_failure{.action = failure_action::end};

  explicit mortal(std::function<void()> function) : at_destruction(std::move(function)) {}
  ~mortal() { at_destruction(); }
  mortal(const mortal&) = delete;
  mortal& operator=(const mortal&) = delete;

  void operator()(const script& act, call_context& context) const { act(context); }

  std::function<void()> at_destruction;
};

TEST_F(an_actor, that_is_monitored_during_its_destructor_gives_its_notice_afterwards) {
  const auto watcher = spawn(plain_, "w");
  actor_ref<mortal> actor;
  actor = services_.add_spawned<mortal>("mortals").spawn([&] {
    EXPECT_FALSE(actor.monitor(watcher));
    events_.add("a is destroyed");
  });
  settle();
  run(actor, erasure());
  EXPECT_EQ(events_.take(), "a is destroyed, w saw finished");
}

TEST_F(an_actor, that_is_linked_during_its_destructor_takes_the_other_one_along) {
  const auto other = spawn(plain_, "b");
  actor_ref<mortal> actor;
  actor = services_.add_spawned<mortal>("mortals").spawn([&] { EXPECT_FALSE(actor.link(other)); });
  settle();
  run(actor, crash());
  EXPECT_EQ(state_of(other), "the actor has ended (link_ended): [only for operators] broken");
}

TEST_F(an_actor, that_is_stopped_outlives_a_child_that_its_handler_still_spawns) {
  const auto parents = services_.add_spawned<mortal>("parents");
  const auto children = services_.add_spawned<mortal>("children");
  const auto bystander = parents.spawn([] {});
  const auto parent = parents.spawn([this] { events_.add("p is destroyed"); });
  settle();
  run(parent, [&](call_context& context) {
    bystander.stop();  // So the service of the parent takes its next steps first.
    parent.stop();
    children.spawn(context, [this] { events_.add("c is destroyed"); });
  });
  EXPECT_EQ(events_.take(), "c is destroyed, p is destroyed");
}

TEST_F(an_actor, ends_or_restarts_after_a_child_that_its_end_hook_spawns) {
  const auto children = services_.add_spawned<mortal>("children");
  const auto parent = spawn(hooked_, "p");
  events_.at_end["p"] = [&](call_context& context) {
    children.spawn(context, [this] { events_.add("c is destroyed"); });
  };
  parent.send(crash());
  pass(1s);
  EXPECT_EQ(events_.take(), "p starts, p failed for now, c is destroyed, p restarts 1");
  parent.monitor(spawn(plain_, "v"), [this](const actor_down& /*down*/) {
    events_.add("p has ended");
    return 1;
  });
  run(parent, erasure());
  EXPECT_EQ(events_.take(), "p finished, c is destroyed, p has ended");
}

}  // namespace
}  // namespace troupe::test::lives
