#pragma once

#include <troupe/module/sequential_queue.hpp>

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "runtime/supervision/restart_policy.hpp"

namespace troupe::supervision::test {

/// Records commands as text: "+1" starts child 1, "-1" asks it to stop, "x1" kills it and "f1"
/// removes it.
class event_log {
 public:
  void add(char event, std::uint64_t child) {
    text_ += event;
    text_ += std::to_string(child);
    text_ += ' ';
  }
  void add(const char* event) {
    text_ += event;
    text_ += ' ';
  }
  std::string take() { return std::exchange(text_, {}); }

 private:
  std::string text_;
};

/// Executes the commands of a policy immediately and records them.
class policy_driver {
 public:
  policy_driver(supervisor_spec rules, std::vector<child_spec> children)
      : policy(rules, std::move(children)) {}

  policy_driver& launch() {
    execute(policy.begin(now));
    return *this;
  }

  void end_child(std::uint64_t child, exit_kind kind = exit_kind::abnormal) {
    const child_key key{child};
    const auto incarnation = policy.view(key).incarnation;
    execute(policy.ended(key, incarnation, kind, now, random_jitter(child, incarnation.value)));
  }

  /// Advances the time to `end` and wakes the policy whenever it ordered that.
  void wait_until(time_point end) {
    while (!wakes.empty() && *wakes.begin() <= end) {
      now = std::max(now, *wakes.begin());
      wakes.erase(wakes.begin());
      execute(policy.wake(now));
    }
    now = end;
  }

  void wait(duration time) { wait_until(now + time); }

  void stop() { execute(policy.end(now)); }

  void execute(commands batch) {
    orders_.add(std::move(batch), [this](const commands& orders) {
      for (const command& next : orders) {
        std::visit([this](const auto& order) { apply(order); }, next);
      }
    });
  }

  std::string take_events() { return log.take(); }

  restart_policy policy;
  time_point now = time_point{} + std::chrono::hours(1);
  bool ignores_stop = false;  // children ignore `stop` and must be killed
  std::function<bool(std::uint64_t child, std::uint64_t incarnation)> fails_to_start =
      [](auto, auto) { return false; };
  // 0.5 gives the backoff a factor of 1.
  std::function<double(std::uint64_t child, std::uint64_t incarnation)> random_jitter =
      [](auto, auto) { return 0.5; };
  event_log log;
  std::multiset<time_point> wakes;

 private:
  void apply(const start& order) {
    log.add('+', order.child.value);
    if (fails_to_start(order.child.value, order.incarnation.value)) {
      const auto jitter = random_jitter(order.child.value, order.incarnation.value);
      execute(policy.start_failed(order.child, order.incarnation, now, jitter));
    } else {
      execute(policy.started(order.child, order.incarnation, now));
    }
  }
  void apply(const supervision::stop& order) {
    log.add('-', order.child.value);
    if (!ignores_stop) end_child(order.child.value, exit_kind::shutdown);
  }
  void apply(const kill& order) {
    log.add('x', order.child.value);
    end_child(order.child.value, exit_kind::killed);
  }
  void apply(const wake_at& order) { wakes.insert(order.time); }
  void apply(const ready&) { log.add("ready"); }
  void apply(const forget& order) { log.add('f', order.child.value); }
  void apply(const give_up& order) {
    log.add(order.reason == give_up::reason_code::requested ? "asked" : "gives-up");
  }
  void apply(const finished&) { log.add("finished"); }

  sequential_queue<commands> orders_;
};

}  // namespace troupe::supervision::test
