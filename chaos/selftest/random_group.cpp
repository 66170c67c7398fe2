#include "chaos/selftest/random_group.hpp"

#include <troupe/caf.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <deque>
#include <stdexcept>

#include "chaos/kit/service_world.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

enum class member_order : std::int32_t { crash, end, count_starts };

constexpr duration shutdown_time = 200ms;
constexpr duration stable_time =
    30s;  // after which the pause before a restart is the first one again

/// What the actors of a group have done.
struct group_log {
  std::string text;  // "-b -a +a +b " for two ends and two starts
  time_point first_start;
};

struct member {
  std::string name;
  actor_options options;
  bool is_stubborn = false;  // It ignores the request to stop, and has to be killed.
  caf::actor handle = {};
  // The model:
  bool runs = true;
  std::int32_t starts = 1;
  time_point started = {};
  std::uint32_t quick_restarts = 0;
};

class random_group_run {
 public:
  explicit random_group_run(const simulation_options& options)
      : world_(options),
        random_(options.seed ^ 0x67c0),
        rules_{.strategy = static_cast<group_strategy>(random_.below(3)),
               .max_restarts = static_cast<std::uint32_t>(random_.between(0, 6)),
               .period = 62s},
        group_(world_.node("a").add_group("random", rules_)) {}

  simulation_report play() {
    try {
      for (auto count = random_.between(1, 4); count > 0; --count) add_member();
      for (int step = 0; step < 12 && !members_.empty(); ++step) play_step();
      check_task();
      check_bad_input();
    } catch (const std::exception& problem) {
      world_.violate(problem.what());
    }
    members_.clear();
    return world_.run(0s);
  }

 private:
  static void expect(bool holds, const std::string& rule) {
    if (!holds) throw std::runtime_error(rule);
  }
  [[nodiscard]] run_clock& clock() { return detail::world_of(world_).clock(); }
  void wait(duration time) { clock().run_until(clock().now() + time); }

  void add_member() {
    member added{
        .name = std::string(1, static_cast<char>('a' + next_name_++)),
        .options = {.restart = random_.chance(0.6) ? restart_rule::always
                                                   : static_cast<restart_rule>(random_.below(3)),
                    .pause = random_.chance(0.5) ? 0ms : 100ms,
                    .max_pause = 300ms,
                    .shutdown_time = shutdown_time},
        .is_stubborn = random_.chance(0.2),
        .started = clock().now()};
    const auto spawn = [log = log_, name = added.name,
                        is_stubborn = added.is_stubborn](actor_context& context) {
      if (log->text.find('+') == std::string::npos) log->first_start = context.system.clock().now();
      log->text += concat({"+", name, " "});
      const auto starts = context.heir.get<std::int32_t>(0);
      ++*starts;
      auto actor = context.system.spawn(
          [count = *starts, is_stubborn](caf::event_based_actor* self) -> caf::behavior {
            if (is_stubborn) self->set_exit_handler([](const caf::exit_msg&) {});
            return {[self, count](std::int32_t order) {
              if (order == static_cast<std::int32_t>(member_order::crash))
                self->quit(caf::sec::runtime_error);
              if (order == static_cast<std::int32_t>(member_order::end)) self->quit();
              return count;
            }};
          });
      actor->attach_functor([log, name] { log->text += concat({"-", name, " "}); });
      return actor;
    };
    added.handle = add_actor(group_, added.name, spawn, added.options);
    members_.push_back(std::move(added));
  }

  [[nodiscard]] result<std::int32_t> send(const member& receiver, member_order order) {
    return call_actor<std::int32_t>(group_, receiver.handle, 1s, static_cast<std::int32_t>(order));
  }

  /// What the model expects after one event.
  struct expectation {
    std::string log;
    duration stop_time{0};
    duration pause{0};  // without its jitter
    bool gives_up = false;
  };

  void expect_stops(std::size_t first, expectation& expected) {
    for (auto index = members_.size(); index-- > first;) {
      auto& stopped = members_[index];
      if (!std::exchange(stopped.runs, false)) continue;
      expected.log += concat({"-", stopped.name, " "});
      if (stopped.is_stubborn) expected.stop_time += shutdown_time;
    }
  }

  void expect_start(member& started, expectation& expected) {
    expected.log += concat({"+", started.name, " "});
    started.runs = true;
    started.started = clock().now();
    ++started.starts;
  }

  void expect_restart(std::size_t index, expectation& expected) {
    auto& ended = members_[index];
    const auto now = clock().now();
    if (now - ended.started >= stable_time) ended.quick_restarts = 0;
    expected.pause = std::min<duration>(ended.options.pause * (1 << ended.quick_restarts++),
                                        ended.options.max_pause);
    std::erase_if(restarts_, [&](time_point time) { return now - time > rules_.period; });
    restarts_.push_back(now);
    expected.gives_up = restarts_.size() > rules_.max_restarts;
    if (!expected.gives_up && rules_.strategy == group_strategy::one_for_one)
      return expect_start(ended, expected);
    const auto first =
        expected.gives_up || rules_.strategy == group_strategy::one_for_all ? 0 : index;
    expect_stops(first, expected);
    for (auto& sibling : std::span(members_).subspan(first)) {
      if (expected.gives_up || sibling.options.restart != restart_rule::never)
        expect_start(sibling, expected);
      if (expected.gives_up) sibling.quick_restarts = 0;
    }
    if (expected.gives_up) restarts_.clear();
  }

  void play_step() {
    *log_ = {};
    const auto begin = clock().now();
    const auto index = random_.below(members_.size());
    auto& chosen = members_[index];
    expectation expected{.log = chosen.runs ? concat({"-", chosen.name, " "}) : ""};
    if (random_.chance(0.1)) {
      group_.remove(chosen.name);
      expect(!send(chosen, member_order::count_starts),
             "a member that was removed does not respond");
      members_.erase(members_.begin() + static_cast<std::ptrdiff_t>(index));
    } else if (std::exchange(chosen.runs, false)) {
      const auto order = random_.chance(0.7) ? member_order::crash : member_order::end;
      const auto rule = chosen.options.restart;
      if (rule == restart_rule::always ||
          (rule == restart_rule::after_failure && order == member_order::crash))
        expect_restart(index, expected);
      static_cast<void>(send(chosen, order));
    }
    // No sum of these steps is near `stable_time` or the period. A group that gave up may pause for 12 s.
    clock().run_until(begin + (expected.gives_up || random_.chance(0.2) ? 45s : 4s));
    compare(expected, begin);
    if (random_.chance(0.1)) add_member();
  }

  void compare(const expectation& expected, time_point begin) {
    expect(log_->text == expected.log,
           concat({"the members do '", log_->text, "', and the model says '", expected.log, "'"}));
    if (!expected.gives_up && expected.log.find('+') != std::string::npos) {
      const auto delay = log_->first_start - begin;
      expect(delay >= std::max(expected.stop_time, expected.pause * 8 / 10) &&
                 delay <= std::max(expected.stop_time, expected.pause * 12 / 10) + 1ms,
             "a restart comes after its pause, and after its siblings have stopped");
    }
    for (const auto& each : members_) {
      const auto starts = send(each, member_order::count_starts);
      expect(each.runs ? starts && *starts == each.starts : !starts,
             "the handle of a member reaches its latest incarnation, which has the heir");
    }
  }

  void check_task() {
    const duration period = 10ms * random_.between(1, 9);
    const duration first_after = random_.chance(0.5) ? 0ms : 3ms;
    const auto runs = std::make_shared<std::vector<time_point>>();
    const auto begin = clock().now() + (first_after > 0ms ? first_after : period);
    auto& node = world_.node("a");
    node.every(period, "task",
               [runs, this] {
                 runs->push_back(clock().now());
                 if (runs->size() == 2) throw std::runtime_error("this run fails");
               },
               {.first_after = first_after});
    clock().run_until(begin + 3 * period);
    node.remove("task");
    wait(3 * period);
    expect(*runs == std::vector{begin, begin + period, begin + 2 * period, begin + 3 * period},
           "a task runs once in each period until it is removed");
    expect(detail::world_of(world_).counters()["troupe_task_failures_total services/task"] == 1,
           "the failures of a task are counted");
  }

  [[nodiscard]] bool is_accepted(const std::string& name, const service_options& options) {
    auto& node = world_.node("a");
    try {
      const auto echo = node.add_function(
          name, [](const int& number) { return number; }, options);
      const auto response = echo.call(7, 1s);
      expect(response && *response == 7, "a service responds");
      node.remove(name);
      expect(!echo.call(7, 1s), "a service that was removed does not respond");
      return true;
    } catch (const std::invalid_argument&) {
      return false;
    }
  }

  // Each pair has options at the edge of what is allowed, and the nearest ones that are not.
  void check_bad_input() {
    const std::vector<std::pair<service_options, service_options>> edges{
        {{.workers = 1}, {.workers = 0}},
        {{.concurrent = 1}, {.concurrent = 0}},
        {{.deadline = 1ns}, {.deadline = 0ns}},
        {{.direct = true}, {.workers = 2, .direct = true}},
        {{.objective = {.latency = 1ns}}, {.objective = {.latency = 1ns}, .direct = true}},
        {{.objective = {.latency = 0ns}}, {.objective = {.latency = -1ns}}},
        {{.objective = {.target = 0.001}}, {.objective = {.target = 0}}},
        {{.objective = {.target = 0.999}}, {.objective = {.target = 1}}},
        {{.breaker = {.failure_threshold = 1}}, {.breaker = {.failure_threshold = 1.1}}},
        {{.breaker = {.slow_threshold = 0}}, {.breaker = {.slow_threshold = -0.1}}},
        {{.breaker = {.slow_call = 0ns}}, {.breaker = {.slow_call = -1ns}}},
        {{.breaker = {.calls = 1, .minimum_calls = 1}},
         {.breaker = {.calls = 0, .minimum_calls = 0}}},
        {{.breaker = {.minimum_calls = 100}}, {.breaker = {.minimum_calls = 101}}},
        {{.breaker = {.open_time = 1ns}}, {.breaker = {.open_time = 0ns}}},
        {{.breaker = {.probes = 1}}, {.breaker = {.probes = 0}}},
        {{.retries = {.attempts = 1}}, {.retries = {.attempts = 0}}},
        {{.retries = {.ratio = 1}}, {.retries = {.ratio = 1.1}}},
        {{.retries = {.hedge_ratio = 1}}, {.retries = {.hedge_ratio = 1.1}}},
        {{.restarts = {.period = 1ns}}, {.restarts = {.period = 0ns}}},
        {{.restarts = {.pause = 0ns}}, {.restarts = {.pause = -1ns}}}};
    for (std::size_t index = 0; index < edges.size(); ++index) {
      expect(
          is_accepted("echo", edges[index].first) && !is_accepted("echo", edges[index].second),
          concat({"options are accepted up to their edge, also in pair ", std::to_string(index)}));
    }
    expect(is_accepted(concat({"A-b_", std::string(96, '9')}), {}),
           "a name may have 100 letters, digits, dashes and underscores");
    for (const auto& name :
         {std::string(), std::string("a/b"), std::string("random"), std::string(101, 'a')})
      expect(!is_accepted(name, {}), concat({"the name '", name, "' is rejected"}));
  }

  troupe::simulation world_;
  rng random_;
  const group_options rules_;
  group group_;
  std::shared_ptr<group_log> log_ = std::make_shared<group_log>();
  std::vector<member> members_;
  std::deque<time_point> restarts_;  // of the model, within the period
  int next_name_ = 0;
};

}  // namespace

simulation_report play_random_group(const simulation_options& options) {
  return random_group_run(options).play();
}

}  // namespace troupe::chaos
