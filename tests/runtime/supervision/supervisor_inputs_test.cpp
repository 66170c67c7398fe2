// How a supervisor treats unusual exit reasons, similar ids and extreme rules, and what it keeps for
// the next incarnation of a child.

#include <set>

#include "runtime/supervision/exit_reason.hpp"
#include "tests/runtime/supervision/supervisor_fixture.hpp"

namespace troupe::test {
namespace {

TEST(exit_reasons, only_the_category_of_exits_has_a_shutdown_and_a_kill) {
  for (int number = 1; number < 256; ++number) {
    const auto code = static_cast<std::uint8_t>(number);
    for (const auto category : {caf::atom("system"), caf::atom("program")}) {
      EXPECT_EQ(exit_kind_of({code, category}), exit_kind::abnormal) << number;
      EXPECT_EQ(exit_kind_of({code, category, caf::make_message(std::string("text"))}),
                exit_kind::abnormal);
    }
    const caf::error reason{code, caf::atom("exit")};
    if (reason == caf::exit_reason::user_shutdown || reason == caf::exit_reason::kill) continue;
    EXPECT_EQ(exit_kind_of(reason), exit_kind::abnormal) << number;
  }
}

TEST(exit_reasons, each_error_of_troupe_is_a_failure_and_stays_as_it_is) {
  for (int number = 1; number <= static_cast<int>(errc::internal); ++number) {
    const error reason{static_cast<errc>(number), "text", 3s};
    EXPECT_EQ(exit_kind_of(make_error(reason)), exit_kind::abnormal) << number;
    EXPECT_EQ(reason_of(make_error(reason)), reason);
  }
}

TEST(exit_reasons, a_shutdown_keeps_a_long_text_and_ignores_another_context) {
  const std::string text(5000, 'x');
  EXPECT_EQ(reason_of(shutdown_reason(text)).text, text);
  const caf::error with_number{static_cast<std::uint8_t>(caf::exit_reason::user_shutdown),
                               caf::atom("exit"), caf::make_message(7)};
  EXPECT_EQ(reason_of(with_number), (error{errc::stopping, "shutdown"}));
}

TEST(child_seeds, each_letter_of_a_long_path_and_each_bit_of_the_root_counts) {
  std::set<std::uint64_t> seeds;
  for (std::size_t offset = 0; offset < 300; ++offset) {
    for (const char letter : {'b', 'A', '/'}) {
      std::string path(300, 'a');
      path[offset] = letter;
      seeds.insert(seed_for(1, path));
    }
  }
  seeds.insert(seed_for(0, "a"));
  for (int bit = 0; bit < 64; ++bit) seeds.insert(seed_for(std::uint64_t{1} << bit, "a"));
  EXPECT_EQ(seeds.size(), 965U);
}

TEST(child_rules, each_child_is_checked_against_all_others) {
  EXPECT_TRUE(check({}, {{.id = "a"}, {.id = "b"}, {.id = "a"}}));
  EXPECT_FALSE(check({}, {{.id = "a"}, {.id = "A"}, {.id = "ab"}, {.id = "ba"}}));
  for (const auto* id : {"/a", "a/"})
    EXPECT_TRUE(check({}, {{.id = "b"}, {.id = id}, {.id = "c"}}));
  EXPECT_TRUE(check({.period = -1ns}, {}));
  EXPECT_TRUE(check({.max_restarts = 0, .period = 0ns}, {}));
  EXPECT_TRUE(check({.shutdown_on = auto_shutdown::all}, {{.id = "a", .significant = true}}));
  EXPECT_TRUE(check({}, {{.id = "a", .restart_backoff = {.base = 0ns, .max = -1ns}}}));
  EXPECT_TRUE(check({}, {{.id = "a", .restart_backoff = {.base = 1ns, .max = 0ns}}}));
  EXPECT_TRUE(check({}, {{.id = "a", .is_supervisor = true, .shutdown_time = -1ns}}));
  EXPECT_TRUE(check({}, {{.id = "a", .shutdown_time = {}, .restart_backoff = {.base = -1ns}}}));
}

TEST(child_rules, the_jitter_also_spreads_pauses_that_have_reached_their_maximum) {
  const backoff rules{.base = 1s, .max = 1h};
  const auto seconds = [&](std::uint32_t restart, double jitter) {
    return std::chrono::duration<double>(rules.pause(restart, jitter)).count();
  };
  for (const std::uint32_t restart : {13U, 33U, 64U, 65U, 257U, 65'537U}) {
    EXPECT_NEAR(seconds(restart, 0), 2880, 1e-6) << restart;
    EXPECT_NEAR(seconds(restart, 1), 4320, 1e-6) << restart;
  }
}

TEST(supervision_reports, a_merged_report_keeps_all_dead_letters_of_its_parts) {
  supervision_report total;
  for (const auto* path : {"a", "b"}) {
    supervision_report part;
    for (std::uint64_t id = 1; id <= 64; ++id) {
      add_dead_letter(part.dead_letters, {path, {id}, "bug", 1});
    }
    add_dead_letter(part.dead_letters, {path, {1}, "bug", 3});
    EXPECT_EQ(part.dead_letters.front().kills, 4U) << "a known letter displaces none";
    merge(total, part);
  }
  EXPECT_EQ(total.dead_letters.size(), 128U);
}

class supervisor_inputs : public supervisor_protocol {
 protected:
  /// A child that counts its starts in its heir, and copies the count to `inherited_`.
  supervised_child counting(const std::string& id, bool ignores_exit = false) {
    auto out = child(id, ignores_exit);
    out.spawn = [this, spawn = out.spawn](spawn_context& context) {
      inherited_[context.path] = ++*context.heir.get<int>(0);
      return spawn(context);
    };
    return out;
  }
  void end(const std::string& path, caf::error reason) {
    caf::anon_send(handles_.at(path), caf::exit_msg{{}, std::move(reason)});
    settle();
  }
  error add(const supervised_child& added) {
    return error_of(request_now<std::string>(stage_, start_child{added}));
  }

  std::map<std::string, int> inherited_;
};

TEST_F(supervisor_inputs, a_transient_child_is_restarted_after_an_error_of_any_kind) {
  auto transient = child("a");
  transient.spec.restart = restart_type::transient;
  start(plan_of({transient}, {.max_restarts = 100}));
  for (int number = 1; number <= static_cast<int>(errc::internal); ++number) {
    end("a", make_error(static_cast<errc>(number), "text"));
    ASSERT_EQ(spawned_, number + 1);
  }
  end("a", shutdown_reason("done"));
  EXPECT_FALSE(entry("a").running);
  EXPECT_EQ(entry("a").last_reason, "stopping: done");
}

TEST_F(supervisor_inputs, the_log_and_the_listeners_get_the_whole_reason_of_an_end) {
  start(plan_of({child("a")}));
  std::vector<error> reasons;
  const auto listener = owned(system().spawn([&]() -> caf::behavior {
    return {[](const child_up&) {},
            [&](const child_down& down) { reasons.push_back(down.reason); }};
  }));
  caf::anon_send(top_, subscribe{caf::actor_cast<child_listener>(listener)});
  settle();
  take_events();
  const error reason{errc::rate_limited, std::string(5000, 'x') + "\nsecond line", 3s};
  end("a", make_error(reason));
  EXPECT_EQ(events_.at(0).reason, reason);
  EXPECT_EQ(reasons, std::vector{reason});
  EXPECT_EQ(entry("a").last_reason, "rate_limited: " + reason.text);
}

TEST_F(supervisor_inputs, the_heir_is_kept_over_each_kind_of_end) {
  start(plan_of({child("first"), counting("a")},
                {.restart_strategy = strategy::rest_for_one, .max_restarts = 100}));
  crash("a");
  end("a", caf::exit_reason::kill);
  end("a", caf::exit_reason::user_shutdown);
  caf::anon_send(handles_.at("a"), leave_atom::value);
  settle();
  crash("first");
  EXPECT_EQ(inherited_["a"], 6);
}

TEST_F(supervisor_inputs, the_heir_is_kept_over_failed_starts_and_supervisors_that_give_up) {
  auto inner = supervisor_child("inner", plan_of({counting("a")}, {.max_restarts = 1}));
  auto outer = stage({inner}, {.max_restarts = 0});
  outer.spec.restart_backoff.base = 1s;
  start(plan_of({outer}));
  failing_ = "a";
  crash("stage/inner/a");
  failing_.clear();
  advance(2s);
  EXPECT_EQ(inherited_["stage/inner/a"], 3);
  EXPECT_EQ(report().gave_up, 2U);
}

TEST_F(supervisor_inputs, a_rejected_child_leaves_the_one_with_its_id_as_it_is) {
  start(plan_of({stage({counting("a")})}));
  add(counting("b"));
  for (const std::string id : {"a", "b"}) {
    EXPECT_EQ(add(child(id)).code, errc::bad_input);
    crash("stage/" + id);
  }
  kill_stage();
  EXPECT_EQ(inherited_, (std::map<std::string, int>{{"stage/a", 3}, {"stage/b", 3}}));
  EXPECT_EQ(paths(), (texts{"stage", "stage/a", "stage/b"}));
}

TEST_F(supervisor_inputs, a_new_child_does_not_inherit_from_one_whose_removal_was_interrupted) {
  start(plan_of({stage({counting("a", true)})}));
  remove(stage_, "a");
  kill_stage();
  add(counting("a"));
  EXPECT_EQ(entry("stage/a").incarnation, 2U);
  EXPECT_EQ(inherited_["stage/a"], 1);
}

TEST_F(supervisor_inputs, a_supervisor_that_is_added_again_has_forgotten_its_former_children) {
  const auto again = stage({counting("a"), child("b")});
  start(plan_of({again}));
  add(child("c"));
  remove(stage_, "b");
  remove(top_, "stage");
  request_now<std::string>(top_, start_child{again});
  EXPECT_EQ(paths(), (texts{"stage", "stage/a", "stage/b"}));
  EXPECT_EQ(inherited_["stage/a"], 1);
}

TEST_F(supervisor_inputs, a_removal_touches_no_child_with_a_similar_id) {
  start(plan_of({stage({counting("ab"), counting("ba"), counting("A"), child("a")})}));
  for (const auto* id : {"xy", "yx", "X", "x"}) add(counting(id));
  for (const auto* id : {"", "b", "stage/a", "abc"}) {
    EXPECT_EQ(remove(stage_, id)->code(), errc::bad_input) << id;
  }
  remove(stage_, "a");
  remove(stage_, "x");
  kill_stage();
  const texts others{"stage/ab", "stage/ba", "stage/A", "stage/xy", "stage/yx", "stage/X"};
  const auto listed = paths();
  EXPECT_EQ(texts(listed.begin() + 1, listed.end()), others);
  for (const auto& path : others) EXPECT_EQ(inherited_[path], 2) << path;
}

TEST_F(supervisor_inputs, an_added_child_keeps_its_rules_when_its_supervisor_is_restarted) {
  start(plan_of({stage({})}));
  auto added = stubborn("a");
  added.spec.shutdown_time = 7s;
  int published = 0;
  added.publish = [&](const caf::actor&) { ++published; };
  EXPECT_EQ(request_now<std::string>(stage_, start_child{added})->value, "stage/a");
  kill_stage();
  kill_stage();
  EXPECT_EQ(published, 3);
  const auto removed = remove(stage_, "a");
  advance(7s - 1ns);
  EXPECT_TRUE(removed->open());
  advance(1ns);
  EXPECT_TRUE(removed->value);
}

TEST_F(supervisor_inputs, a_child_with_a_shutdown_time_of_zero_is_killed_at_once) {
  auto impatient = stubborn("a");
  impatient.spec.shutdown_time = 0ns;
  start(plan_of({impatient}));
  const auto removed = remove(top_, "a");
  advance(50us);
  EXPECT_TRUE(removed->value);
}

TEST_F(supervisor_inputs, an_exception_of_any_type_is_a_failed_start) {
  start(plan_of({actor_child("a", [spawn = child("a").spawn](spawn_context& context) {
    if (context.incarnation.value == 1) throw 7;
    return spawn(context);
  })}));
  EXPECT_EQ(log_, (texts{"child_start_failed a", "child_started a"}));
}

TEST_F(supervisor_inputs, the_pause_stays_at_its_maximum_over_hundreds_of_restarts) {
  auto pausing = child("a");
  pausing.spec.restart_backoff = {.base = 1ms, .max = 1s};
  start(plan_of({pausing}, {.max_restarts = 300, .period = 24h}));
  for (int restart = 1; restart <= 300; ++restart) {
    crash("a");
    advance(799ms);
    ASSERT_TRUE(restart <= 10 || spawned_ == restart) << restart;
    advance(401ms);
    ASSERT_EQ(spawned_, restart + 1);
  }
  advance(23h);
  crash("a");
  EXPECT_EQ(log_.back(), "supervisor_stopped ");
}

TEST_F(supervisor_inputs, a_pause_of_hours_is_not_cut_short) {
  auto pausing = child("a");
  pausing.spec.restart_backoff = {.base = 10h, .max = 10h};
  start(plan_of({pausing}));
  crash("a");
  advance(8h - 1s);
  EXPECT_EQ(spawned_, 1);
  advance(4h + 1s);
  EXPECT_EQ(spawned_, 2);
}

TEST_F(supervisor_inputs, all_listeners_of_a_plan_learn_of_each_child_and_of_the_end) {
  std::map<std::string, texts> events;
  const auto listener = [&](const std::string& id) {
    return actor_child(id, [&, id](spawn_context& context) {
      return handles_[id] = context.system.spawn([&, id]() -> caf::behavior {
        return {[&, id](const child_up& up) {
                  events[id].push_back(up.runs_on == placement::pool ? "pool" : "other");
                },
                [&, id](const child_down&) { events[id].emplace_back("down"); },
                [&, id](const children_gone& gone) { events[id].push_back(gone.path); }};
      });
    });
  };
  auto worker = child("a");
  worker.runs_on = placement::pool;
  auto workers = supervisor_child("stage", {{.max_restarts = 0}, {worker}, {"x", "y", "z"}});
  start(plan_of({listener("x"), listener("xy"), listener("y"), listener("z"), workers}));
  end("y", caf::exit_reason::kill);
  crash("stage/a");
  const texts all{"pool", "down", "stage", "pool"};
  EXPECT_EQ(events, (std::map<std::string, texts>{{"x", all}, {"y", {"pool", "pool"}}, {"z", all}}))
      << "the second incarnation of a listener is known to the next supervisor";
  kill_owned_actors();
}

TEST_F(supervisor_inputs, the_snapshot_counts_the_mailbox_of_the_child_and_not_of_its_decoration) {
  const auto proxy = owned(system().spawn([]() -> caf::behavior { return {[](tick_atom) {}}; }));
  start(plan_of({child("a")}), {.decorate = [&](auto, auto) { return proxy; }});
  const auto response = send_request<tree_snapshot>(top_, snapshot_atom::value);
  scheduler().run_once();  // runs the actor that sends the request
  caf::anon_send(handles_.at("a"), leave_atom::value);
  settle();
  EXPECT_EQ(response->value.value().entries.at(0).mailbox_length, 1U);
}

TEST_F(supervisor_inputs, hundreds_of_children_start_in_order_and_all_end_with_their_supervisor) {
  start(plan_of({stage({})}));
  texts expected{"stage"};
  for (int number = 300; number > 0; --number) {
    add(child(std::to_string(number)));
    expected.push_back("stage/" + std::to_string(number));
  }
  const auto last_reason = exit_reason_of(handles_.at("stage/1"));
  kill_stage();
  EXPECT_EQ(*last_reason, caf::exit_reason::kill);
  EXPECT_EQ(paths(), expected);
  EXPECT_EQ(spawned_, 600);
}

}  // namespace
}  // namespace troupe::test
