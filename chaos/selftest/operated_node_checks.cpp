// What runtime/include/troupe/{node,group,blocking_pool}.hpp promise besides the requests of services.

#include <troupe/blocking_pool.hpp>

#include "chaos/selftest/operated_node.hpp"
#include "chaos/selftest/random_calls.hpp"

namespace troupe::chaos {

namespace {

class operated_node_checks {
 public:
  operated_node_checks(simulation& world, operated_node& node, operated_node::observer& observed,
                       rng& random)
      : world_(world), node_(node), observed_(observed), random_(random) {}
  // The members of the node use this object, also after a check has failed.
  ~operated_node_checks() {
    observed_.on_drain = {};
    node_.stop();
  }

  void play() {
    check_health();
    check_pausing_group();
    check_growing_pauses();
    check_task();
    check_stop();
  }

 private:
  static void expect(bool holds, const char* rule) {
    if (!holds) throw std::runtime_error(rule);
  }
  static bool fails(const std::function<void()>& action) try {
    action();
    return false;
  } catch (const std::runtime_error&) {
    return true;
  }
  void wait(duration time) { world_.run_until(world_.now() + time); }
  void kill(const std::string& path) {
    caf::anon_send_exit(observed_.actors.at(path), caf::exit_reason::kill);
    world_.settle();
  }

  void check_health() {
    node_.add_health_check("own/throws", []() -> error { throw std::runtime_error("a defect"); });
    node_.add_health_check("own/changes", [this] { return health_; });
    for (const bool is_healthy : {true, false, true}) {
      health_ = is_healthy ? error{} : error{errc::unavailable, "as planned"};
      std::string actual;
      for (const auto& [name, state, reason] : node_.health_report()) {
        if (name.starts_with("own/")) actual += concat({to_string(state), " ", reason, "; "});
      }
      compare_with_model("the health checks of a program", actual,
                         concat({"unhealthy its check threw: a defect; ",
                                 is_healthy ? "healthy " : "unhealthy ", health_.text, "; "}));
    }
  }

  void check_pausing_group() {
    auto group = node_.add_group("pausing");
    const auto add = [&](const char* name) {
      return group.add_function(name, [](const int& number) { return number; });
    };
    const auto earlier = add("earlier");
    node_.implementation()->environment().observer->member_removed = [this](const auto& path) {
      removed_.push_back(path);
    };
    kill("services/pausing");
    expect(fails([&] { add("later"); }) && fails([&] { group.every(1s, "task", [] {}); }) &&
               fails([&] { group.add_group("group"); }) && fails([&] { group.remove("earlier"); }),
           "a group cannot be changed in the pause before its restart");
    wait(200ms);
    for (const auto* name : {"later", "task", "group"})
      expect(!!add(name).call(7, 1s), "a member that could not be added leaves its name free");
    expect(!!earlier.call(7, 1s), "a member that could not be removed stays");
    group.remove("earlier");
    node_.remove("pausing");
    expect(fails([&] { add("earlier"); }), "a group that was removed takes no members");
    compare_with_model("the members that were removed", join(removed_, " "),
                       "services/pausing/earlier services/pausing");
  }

  /// The outermost group never gives up.
  void check_growing_pauses() {
    if (random_.chance(0.5)) {
      node_.add_group("broken");
    } else {
      node_.add<scripted_worker>("broken");
    }
    duration pause = 100ms;
    for (auto kills = random_.chance(0.2) ? 9 : 3; kills > 0; --kills) {
      const auto killed = observed_.actors.at("services/broken");
      kill("services/broken");
      wait(pause * 8 / 10 - 1ns);
      const bool pauses = observed_.actors.at("services/broken") == killed;
      wait(pause * 4 / 10 + 1ns);
      expect(pauses && observed_.actors.at("services/broken") != killed,
             "the pause before the restart of a member doubles from 100 ms to 10 s");
      pause = std::min<duration>(2 * pause, 10s);
    }
  }

  void check_task() {
    constexpr duration period = 10ms;
    const duration first_after = 7ms * random_.below(3);
    const auto now = [host = node_.implementation()->environment().host] { return host->now(); };
    const auto run = [=, this] {
      is_punctual_ = is_punctual_ && now() == next_run_;
      constexpr std::array<duration, 6> costs{0ms, 0ms, 4ms, period, period + 1ns, 35ms};
      const auto cost = costs[random_.below(costs.size())];
      observed_.clock_offset += cost;
      next_run_ += cost > period ? cost + period : period;
      if (random_.chance(0.3)) throw std::runtime_error("a defect");
    };
    node_.every(period, "task", run, {.first_after = first_after});
    for (int round = 0; round < 2; ++round) {
      if (round > 0) kill("services/task");
      next_run_ = now() + (first_after > 0ns ? first_after : period);
      wait(1ms * random_.between(50, 90));
      expect(is_punctual_ && next_run_ > now(),
             "a task keeps its rhythm unless a run takes more than a period, and begins anew after "
             "a restart");
    }
    node_.remove("task");
  }

  template <class Value>
  [[nodiscard]] std::function<void(const result<Value>&)> recorder(const char* subject) {
    return [this, subject](const result<Value>& response) {
      actual_.add(world_.now(), subject, to_string(response ? errc::none : response.error().code));
    };
  }

  void check_stop() {
    const blocking_pool pool(node_, "pool", 1);
    const bool is_direct = random_.chance(0.5);
    const auto outer = node_.add<scripted_worker>("outer", {.direct = is_direct});
    const auto inner = node_.add<scripted_worker>("inner", {.direct = random_.chance(0.5)});
    const scripted_request responding{[](auto&, const reply<int>& respond) { respond(7); }};
    std::vector<std::pair<call_context, reply<int>>> kept;
    for (const auto* subject : {"finished", "unfinished"}) {
      outer.call({[&](auto& context, const auto& respond) { kept.emplace_back(context, respond); }},
                 1h, recorder<int>(subject));
    }
    pool.run<int>(
        1s, []() -> int { throw std::runtime_error("a defect"); }, recorder<int>("throws"));
    world_.settle();
    observed_.on_drain = [&] {
      inner.call(responding, 1s, recorder<int>("new"));
      inner.call(responding, kept[0].first, kept[0].second);
      pool.run<int>(
          1s,
          [] {
            return error{errc::too_large, "as planned"};
          },
          recorder<int>("pool"));
      pool.run<int>(
          0s, [] { return 7; }, recorder<int>("pool without time"));
      if (!fails([&] { node_.add_group("new"); })) actual_.add(world_.now(), "a new member");
      world_.settle();
    };
    const auto begun = world_.now();
    node_.stop();
    pool.run<int>(
        1s, [] { return 7; }, recorder<int>("stopped"));
    effect_list expected;
    for (const auto& [subject, code] : {std::pair("finished", "none"),
                                        {"unfinished", is_direct ? "unavailable" : "stopping"},
                                        {"throws", "poisoned"},
                                        {"new", "stopping"},
                                        {"pool", "too_large"},
                                        {"pool without time", "deadline_exceeded"},
                                        {"stopped", "stopping"}}) {
      const bool awaits_drain =
          subject == std::string_view("unfinished") || subject == std::string_view("stopped");
      expected.add(begun + (awaits_drain ? node_section().drain_time : 0s), subject, code);
    }
    compare_with_model("the requests of a node that stops", actual_.take(), expected.take());
  }

  simulation& world_;
  operated_node& node_;
  operated_node::observer& observed_;
  rng& random_;
  error health_;
  time_point next_run_;  // of the task
  bool is_punctual_ = true;
  std::vector<std::string> removed_;  // as the cluster would learn of them
  effect_list actual_;
};

}  // namespace

void check_operated_node(simulation& world, operated_node& node, operated_node::observer& observed,
                         rng& random) {
  operated_node_checks(world, node, observed, random).play();
}

}  // namespace troupe::chaos
