// What runtime/include/troupe/module.hpp and docs/guides/operations.md promise about a node and its modules.

#include <troupe/module/actor_base.hpp>

#include <array>
#include <map>

#include "chaos/selftest/puppet.hpp"
#include "chaos/selftest/random_histories.hpp"
#include "chaos/selftest/scripted_module.hpp"
#include "runtime/node/node_core.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

/// Runs the simulation while the only thread waits.
class stepping_clock final : public thread_clock {
 public:
  explicit stepping_clock(simulation& world) : world_(world) {}

  [[nodiscard]] time_point now() const override { return world_.now(); }
  [[nodiscard]] time_point prepare_wait(const std::function<bool()>& is_done,
                                        time_point until) const override {
    for (world_.settle(); !is_done() && now() < until; world_.settle()) {
      if (!world_.step(until)) world_.run_until(until);
    }
    return {};
  }

 private:
  simulation& world_;
};

/// Holds one resource for each tick that it has got.
struct tick_holder {
  using handle = caf::typed_actor<caf::reacts_to<tick_atom>>;
  static constexpr const char* name = "tick_holder";

  explicit tick_holder(handle::pointer self) {
    self->set_exit_handler([self](const caf::exit_msg& message) { self->quit(message.reason); });
  }
  handle::behavior_type make_behavior() {
    return {[this](tick_atom) { ++ticks; }};
  }
  void list_held(held_resources& held) const { held.add("ticks", ticks); }

  std::uint64_t ticks = 0;
};

/// The tree has the branches "m" and "mm", each with the actors "a" and "b".
class random_node_run {
 public:
  random_node_run(simulation& world, rng& random) : world_(world), random_(random) {
    settings_.objectives.clear();
    settings_.log.sink = journal_;
    for (auto& script : scripts_) {
      supervisor_plan plan{{.max_restarts = 1000}, {}, {}};
      for (const auto* id : {"a", "b"}) plan.children.push_back(leaf(id));
      script.branch = supervision::supervisor_child(script.name, std::move(plan));
      script.branch.publish = [this](const caf::actor& handle) { last_branch_ = handle; };
      script.throws = random_.chance(0.3);
    }
  }

  ~random_node_run() {
    world_.resume(paused_domain);
    node_.reset();
    world_.settle();
  }

  void play() {
    check_failing_start();
    check_giving_up();
    scripts_[1].branch.spec.restart_backoff = {.base = restart_pause, .max = restart_pause};
    start();
    expect_journal("node_ready ");
    for (int step = 0; step < 20; ++step) {
      play_step();
      world_.settle();
      compare_health();
      compare_holders();
      compare_orders();
    }
    restart_all();
    check_reload();
    check_stalls();
    check_stop();
  }

 private:
  static constexpr duration restart_pause = 10s;
  static constexpr simulation::domain paused_domain = 1;

  struct leaf_record {
    caf::actor handle;
    std::uint64_t ticks = 0;
    std::string end = {};  // why it does not run
  };

  static void expect(bool holds, const char* rule) {
    if (!holds) throw std::runtime_error(rule);
  }
  void wait(duration time) { world_.run_until(world_.now() + time); }
  void expect_journal(const std::string& expected) {
    compare_with_model("the log and the calls of modules", std::exchange(journal_->text, {}),
                       expected);
  }

  [[nodiscard]] supervised_child leaf(const char* id) {
    auto child = supervision::actor_child(id, [this](supervision::spawn_context& context) {
      auto handle = supervision::spawn_worker<actor_base<tick_holder>>(context, placement::pool);
      leaves_[context.path] = {handle};
      return handle;
    });
    child.spec.restart = supervision::restart_type::transient;
    child.spec.restart_backoff = {.base = restart_pause, .max = restart_pause};
    return child;
  }

  void start() {
    std::vector<detail::module_factory> modules;
    for (const auto& script : scripts_) {
      modules.emplace_back(
          [&](const auto&) { return std::make_unique<scripted_module>(script, *journal_); });
    }
    const detail::simulated_process process{
        world_.system(), {}, std::make_shared<stepping_clock>(world_), 0, {}};
    node_.emplace(settings_, modules, detail::tree_hooks{.simulated = process});
  }

  /// What a stop that begins now must do. `before_release` is logged while the tree stops.
  [[nodiscard]] std::string expected_stop(const std::string& save,
                                          const std::string& before_release = {}) {
    const auto open = scripts_[0].open_requests + scripts_[1].open_requests;
    auto out = concat({"node_stopping=", std::to_string(open), " "});
    for (const std::string& step :
         std::array<std::string, 4>{"prepare", "close", save, "release"}) {
      if (step == "release") out += before_release;
      for (auto& script : scripts_) {
        script.drained = world_.now() + settings_.node.drain_time;
        out += concat({script.name, ".", step, script.throws ? " module_threw " : " "});
      }
    }
    return out + "node_stopped ";
  }

  void check_failing_start() {
    auto& spawn = scripts_[1].branch.spawn;
    const auto working = std::exchange(spawn, [](auto&) { return caf::actor(); });
    const auto expected = "node_dead " + expected_stop("save_unready");
    try {
      start();
    } catch (const std::runtime_error&) {
      spawn = working;
    }
    expect(!node_, "a node whose tree does not start throws");
    expect_journal(expected);
  }

  /// A supervisor that has given up is down until its restart, although its end was an orderly one.
  void check_giving_up() {
    const bool is_nested = random_.chance(0.5);
    const std::string path = is_nested ? "m/inner" : "m";
    auto branch = supervision::supervisor_child(is_nested ? "inner" : "m",
                                                {{.max_restarts = 0}, {leaf("a")}, {}});
    branch.spec.restart_backoff = {.base = restart_pause, .max = restart_pause};
    if (is_nested) branch = supervision::supervisor_child("m", {{}, {branch}, {}});
    std::swap(branch, scripts_[0].branch);
    start();
    caf::anon_send_exit(leaves_.at(path + "/a").handle, caf::exit_reason::kill);
    world_.settle();
    expect(health_text().starts_with(concat(
               {"sla healthy ; m ", is_nested ? "degraded " : "unhealthy ", path, " is down: "})),
           "the health report names a supervisor that has given up");
    node_.reset();
    journal_->text.clear();
    leaves_.clear();
    std::swap(branch, scripts_[0].branch);
  }

  void restart_all() {
    wait(settings_.supervision.period + 2 * restart_pause);
    is_branch_down_ = false;
  }

  void play_step() {
    auto& script = scripts_[random_.below(2)];
    script.readiness = random_.chance(0.5) ? error{} : error{errc::overloaded, script.name};
    script.breaker.view.state = static_cast<breaker_state>(random_.below(5));
    script.breaker.connected = random_.chance(0.7);
    script.open_requests = random_.below(5);
    auto& chosen = leaves_.at(script.name + (random_.chance(0.5) ? "/a" : "/b"));
    if (random_.chance(0.25)) return restart_all();
    if (!is_branch_down_ && random_.chance(0.1)) {
      caf::anon_send_exit(last_branch_, caf::exit_reason::kill);
      leaves_["mm/a"] = leaves_["mm/b"] = {.handle = {}, .end = "orphan"};
      is_branch_down_ = true;
    } else if (chosen.end.empty() && random_.chance(0.5)) {
      // The actors "a" always come back, so that the last checks have them.
      const bool is_over = &chosen == &leaves_.at(script.name + "/b") && random_.chance(0.3);
      caf::anon_send(chosen.handle,
                     caf::exit_msg{{}, is_over ? caf::error() : caf::exit_reason::kill});
      chosen.end = is_over ? "normal" : "unavailable: killed";
    } else if (chosen.end.empty()) {
      caf::anon_send(chosen.handle, tick_atom::value);
      ++chosen.ticks;
    }
  }

  [[nodiscard]] std::string health_text() const {
    std::string out;
    for (const auto& [name, state, reason] : node_->health_report())
      out += concat({name, " ", to_string(state), " ", reason, "; "});
    return out;
  }

  [[nodiscard]] std::string expected_branch(const std::string& name) const {
    if (name == "mm" && is_branch_down_) return "mm unhealthy mm is down: unavailable: killed; ";
    for (const auto& path : {name + "/a", name + "/b"}) {
      const auto& end = leaves_.at(path).end;
      if (!end.empty() && end != "normal")
        return concat({name, " degraded ", path, " is down: ", end, "; "});
    }
    return name + " healthy ; ";
  }

  void compare_health() {
    auto expected = concat({"sla healthy ; ", expected_branch("m"), expected_branch("mm")});
    for (const auto& script : scripts_) {
      const auto state = script.breaker.view.state;
      if (state != breaker_state::closed && state != breaker_state::forced_closed)
        expected += concat({"breaker/", script.name, " degraded it is ", to_string(state), "; "});
      else if (!script.breaker.connected)
        expected +=
            concat({"breaker/", script.name, " degraded its dependency is not connected; "});
    }
    compare_with_model("the health of a node", health_text(),
                       expected + "own/m healthy ; own/mm healthy ; ");
    expect(node_->check_readiness() == scripts_[scripts_[0].readiness ? 0 : 1].readiness,
           "a node is ready unless one of its modules is not");
  }

  void compare_holders() {
    std::string actual, expected;
    const auto held = node_->tree().held();
    expect(static_cast<bool>(held), "a node knows what its actors hold");
    for (const auto& [path, resources] : *held) {
      // Nobody has reported the end of the orphans of a supervisor that is down.
      if (is_branch_down_ && path.starts_with("mm/") && !resources) continue;
      expect(static_cast<bool>(resources), "only actors that run are asked what they hold");
      for (const auto& entry : resources->entries())
        actual += concat({path, " ", std::to_string(entry.count), "; "});
    }
    for (const auto& [path, record] : leaves_) {
      if (record.end.empty() && record.ticks > 0)
        expected += concat({path, " ", std::to_string(record.ticks), "; "});
    }
    compare_with_model("what the actors of a node hold", actual, expected);
  }

  void compare_orders() {
    const auto& name = scripts_[random_.below(2)].name;
    expect(node_->order_breaker(name, breaker_order::reset).text == name &&
               node_->order_breaker("none", breaker_order::reset).code == errc::bad_input,
           "an order reaches the module that has the breaker");
  }

  void check_reload() {
    auto wanted = settings_;
    wanted.log.level = "warn";
    expect(!node_->reload(error{errc::bad_config, "unreadable"}) && node_->reload(wanted),
           "a reload fails exactly if its settings have a defect");
    expect_journal("reload_failed m.reload=warn mm.reload=warn setting_changed reloaded ");
  }

  [[nodiscard]] double deaths() const {
    const std::string line = "\ntroupe_actor_deaths_total ";
    const auto text = node_->metrics_text();
    return std::stod(text.substr(text.find(line) + line.size()));
  }

  void pause(const caf::actor& handle) {
    world_.assign(handle.id(), paused_domain);
    world_.pause(paused_domain);
  }
  void resume(const caf::actor& handle) {
    world_.assign(handle.id(), 0);
    world_.resume(paused_domain);
    world_.settle();
  }

  void check_stalls() {
    const auto slow = leaves_.at("m/a").handle;
    const auto messages = 1 + random_.below(3);
    pause(slow);
    for (auto left = messages; left > 0; --left) caf::anon_send(slow, tick_atom::value);
    const auto tree = node_->snapshot().entries;
    const auto entry = std::ranges::find(tree, "m/a", &tree_entry::path);
    expect(entry != tree.end() && entry->mailbox_length == messages,
           "the tree shows the length of a mailbox");
    const auto begin = world_.now();
    const auto held = node_->tree().held();
    expect(held && !held->at("m/a") && held->at("mm/a") && world_.now() == begin + 1s,
           "a node waits a second for an actor that does not say what it holds");
    resume(slow);

    const auto earlier = deaths();
    caf::anon_send_exit(slow, caf::exit_reason::kill);
    wait(detail::supervision_counters::max_age);
    expect(deaths() == earlier, "scrapes that follow each other share one query");
    wait(1ns);
    expect(deaths() == earlier + 1, "a later scrape asks the tree again");
    restart_all();
    const auto root = caf::actor_cast<caf::actor>(node_->tree().root());
    pause(root);
    expect(deaths() == earlier + 1, "counters stay as they were while the tree does not respond");
    expect(health_text().starts_with("node unhealthy the tree did not answer; "),
           "a node whose tree does not respond is unhealthy");
    resume(root);
    expect_journal("root_did_not_answer root_did_not_answer ");
  }

  void check_stop() {
    const bool dies = random_.chance(0.3);
    const bool hangs = !dies && random_.chance(0.5);
    if (dies) {
      caf::anon_send_exit(node_->tree().root(), caf::exit_reason::kill);
      world_.settle();
      expect_journal("node_dead ");
      expect(health_text().starts_with("node unhealthy its tree of actors has given up; ") &&
                 node_->check_readiness().code == errc::unavailable && !node_->ready(),
             "a node whose tree has ended is neither healthy nor ready");
    }
    // The last branch is the first to stop, and its actor "a" the last one in it.
    std::string left = "actors_left_behind=sla/sampler m/a ";
    if (leaves_.at("m/b").end.empty()) left += "m/b ";
    if (hangs) pause(leaves_.at("mm/a").handle);
    const auto expected =
        expected_stop(dies ? "save_unready" : "save", hangs ? left + "mm/a " : "");
    const auto end = world_.now() + (hangs ? settings_.node.stop_time : 0s);
    node_->stop();
    node_->stop();
    expect_journal(expected);
    expect(world_.now() == end && node_->left_actors() == hangs && node_->live() != dies,
           "a stop waits for actors that hang, for its stop time and no longer");
    expect(node_->check_readiness().code == errc::stopping && !node_->reload(settings_) &&
               !node_->tree().held() && health_text().starts_with("node unhealthy"),
           "a node that has stopped does nothing");
  }

  simulation& world_;
  rng& random_;
  options settings_;
  const std::shared_ptr<node_journal> journal_ = std::make_shared<node_journal>();
  std::array<module_script, 2> scripts_{{{.name = "m"}, {.name = "mm"}}};
  std::map<std::string, leaf_record> leaves_;  // by path
  caf::actor last_branch_;
  bool is_branch_down_ = false;
  std::optional<detail::node_core> node_;
};

}  // namespace

simulation_report play_random_node(const simulation_options& options) {
  simulation_report report;
  simulation world(options.seed);
  rng random(options.seed ^ 0x20de);
  try {
    random_node_run(world, random).play();
  } catch (const std::exception& problem) {
    report.violations.emplace_back(problem.what());
  }
  report.events = world.log().events();
  return report;
}

}  // namespace troupe::chaos
