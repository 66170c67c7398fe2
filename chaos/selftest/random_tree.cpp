#include "chaos/selftest/random_tree.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <optional>
#include <stdexcept>

#include "chaos/kit/service_world.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

constexpr duration forgetting_time = 40s;  // after which supervisors count no earlier restart

using echo_service = service<int, int>;

void require_rule(bool holds, const std::string& rule) {
  if (!holds) throw std::runtime_error(rule);
}

void require_names(const std::set<std::string>& actual, const std::set<std::string>& expected,
                   const char* subject) {
  require_rule(actual == expected, concat({"the ", subject, " are '", join(actual, " "),
                                           "', and the model says '", join(expected, " "), "'"}));
}

/// What a careless worker does with the reply to a request.
enum class reply_handling : int { drop, keep, respond_twice, respond_without_code };

class random_tree_run {
 public:
  explicit random_tree_run(const simulation_options& options)
      : world_(options), random_(options.seed ^ 0x7bee) {
    groups_.emplace("services", world_.node("a"));
  }

  simulation_report play() {
    try {
      for (int step = 0; step < 25; ++step) {
        play_step();
        compare();
      }
      check_careless_worker();
      check_careless_callers();
    } catch (const std::exception& problem) {
      world_.violate(concat({problem.what(), "; the steps were: ", join(steps_, ", ")}));
    }
    return world_.run(0s);
  }

 private:
  struct service_record {
    echo_service handle;
    service_options options;
  };

  [[nodiscard]] detail::service_world& world() { return detail::world_of(world_); }
  [[nodiscard]] time_point now() { return world().clock().now(); }
  void wait(duration time) { world().clock().run_until(now() + time); }

  void play_step() {
    const auto parent = std::next(groups_.begin(), static_cast<int>(random_.below(groups_.size())));
    const std::string name = random_.chance(0.5) ? "x" : "y";
    const auto path = concat({parent->first, "/", name});
    if (random_.chance(0.3)) {
      disturb();
    } else if (groups_.contains(path) || services_.contains(path)) {
      steps_.push_back("remove " + path);
      parent->second.remove(name);
      forget(path);
    } else if (random_.chance(0.35)) {
      steps_.push_back("add the group " + path);
      const group_options rules{.strategy = static_cast<group_strategy>(random_.below(3))};
      groups_.emplace(path, parent->second.add_group(name, rules));
    } else {
      add_service(parent->second, name, path);
    }
  }

  void add_service(group& parent, const std::string& name, const std::string& path) {
    service_options options{.blocking = random_.chance(0.3), .direct = random_.chance(0.2)};
    options.breaker.enabled = random_.chance(0.7);
    if (!options.direct && random_.chance(0.6)) options.objective.latency = 10ms;
    const bool fails = random_.chance(0.15);
    steps_.push_back(concat({fails ? "fail to add " : "add ", path}));
    const auto make_worker = [fails](worker_context&) {
      if (fails) throw std::runtime_error("this worker cannot start");
      return [](const int& number) { return number; };
    };
    try {
      services_.emplace(path,
                        service_record{parent.add_workers(name, make_worker, options), options});
    } catch (const std::runtime_error& problem) {
      require_rule(fails, problem.what());
      return wait(forgetting_time);  // The failure counts as a crash in its group.
    }
    require_rule(!fails, "a service whose worker cannot start is rejected");
  }

  void forget(const std::string& path) {
    const auto is_removed = [&](const auto& entry) {
      return entry.first == path || entry.first.starts_with(path + "/");
    };
    for (const auto& entry : services_) {
      if (is_removed(entry)) removed_.push_back(entry.second.handle);
    }
    std::erase_if(services_, is_removed);
    std::erase_if(groups_, is_removed);
  }

  void disturb() {
    auto targets = world().existing_targets();
    std::erase_if(targets,
                  [](const fault_target& target) { return !target.path.starts_with("services"); });
    if (random_.chance(0.2)) {
      steps_.emplace_back("crash the node");
      world().node(1).crash(1s);
    } else {
      const auto& victim = targets[random_.below(targets.size())];
      steps_.push_back("kill " + victim.path);
      world().actors().kill(victim);
    }
    wait(forgetting_time);
  }

  void compare() {
    wait(1ms);
    std::set<std::string> members, objectives, breakers;
    for (const auto& entry : groups_) members.insert(entry.first);
    for (const auto& [path, record] : services_) {
      const auto response = record.handle.call(7, 1s);
      require_rule(response && *response == 7, "each service responds, also " + path);
      members.insert(path);
      if (record.options.breaker.enabled && !record.options.direct) breakers.insert(path);
      if (record.options.objective.latency > 0ns) objectives.insert(path);
    }
    for (const auto& handle : removed_)
      require_rule(!handle.call(7, 1s), "the handle of a removed service reaches no other one");
    require_names(running_members(), members, "members that run");
    require_names(watched_services(), objectives, "services with an objective");
    std::set<std::string> listed;
    for (const auto& breaker : world().node(1).core().breakers()) listed.insert(breaker.dependency);
    require_names(listed, breakers, "services with a breaker");
  }

  [[nodiscard]] std::set<std::string> running_members() {
    std::set<std::string> out;
    for (const auto& [number, path, kind] : world().existing_targets()) {
      if (path == "services" || path.ends_with("/x") || path.ends_with("/y")) out.insert(path);
    }
    return out;
  }

  [[nodiscard]] std::set<std::string> watched_services() {
    std::set<std::string> out;
    for (const auto& status : world().node(1).core().objectives()) {
      auto name = status->definition.name;
      std::ranges::replace(name, '.', '/');
      if (name.starts_with("services/")) out.insert(name);
    }
    return out;
  }

  void check_careless_worker() {
    const auto kept = std::make_shared<std::vector<reply<int>>>();
    const auto careless = world_.node("a").add_function(
        "careless",
        [kept](const int& handling, call_context&, reply<int> respond) {
          switch (static_cast<reply_handling>(handling)) {
            case reply_handling::drop: return;
            case reply_handling::keep: return kept->push_back(std::move(respond));
            case reply_handling::respond_twice: respond(1); return respond(2);
            case reply_handling::respond_without_code: return respond(error{});
          }
        },
        {.breaker = {.enabled = false}, .direct = random_.chance(0.5)});
    for (int round = 0; round < 8; ++round) {
      const auto handling = random_.below(4);
      const duration max_time = 10ms * random_.between(1, 9);
      const auto begin = now();
      const auto response = careless.call(static_cast<int>(handling), max_time);
      constexpr std::array codes{errc::unavailable, errc::deadline_exceeded, errc::none,
                                 errc::internal};
      const auto code = response ? errc::none : response.error().code;
      require_rule(code == codes[handling] && (!response || *response == 1),
                   concat({"a careless worker causes ", to_string(code), " and not ",
                           to_string(codes[handling])}));
      const auto expected_end = begin + (code == errc::deadline_exceeded ? max_time : 0ns);
      require_rule(now() >= expected_end && now() <= expected_end + 2ms,
                   "only a request whose reply is kept waits, and only until its deadline");
      if (random_.chance(0.3)) kept->clear();
    }
    kept_replies_ = kept;  // The worker must let go of their requests although they still exist.
  }

  void check_careless_callers() {
    const std::uint32_t waiting_limit = static_cast<std::uint32_t>(random_.between(0, 3));
    const auto slow =
        world_.node("a").add_function("slow",
                                      [](const int& number, call_context& context) {
                                        context.simulated_cost(1ms);
                                        return number;
                                      },
                                      {.concurrent = 1, .waiting_limit = waiting_limit});
    for (int round = 0; round < 2; ++round) {
      const auto codes = std::make_shared<std::multiset<errc>>();
      for (int call = 0; call < 6; ++call) {
        slow.call(call, 1s, [codes](const result<int>& response) {
          codes->insert(response ? errc::none : response.error().code);
          throw std::runtime_error("a careless caller");
        });
      }
      wait(10ms);
      require_rule(codes->count(errc::none) == 1 + waiting_limit &&
                       codes->count(errc::overloaded) == 5 - waiting_limit,
                   "a service takes as many requests as it may, also after callbacks have thrown");
    }
  }

  troupe::simulation world_;
  rng random_;
  std::map<std::string, group> groups_;  // by path
  std::map<std::string, service_record> services_;
  std::vector<echo_service> removed_;
  std::vector<std::string> steps_;  // for the report of a failure
  std::shared_ptr<std::vector<reply<int>>> kept_replies_;
};

}  // namespace

simulation_report play_random_tree(const simulation_options& options) {
  return random_tree_run(options).play();
}

}  // namespace troupe::chaos
