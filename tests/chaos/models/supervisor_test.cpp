#include <gtest/gtest.h>

#include "messages/respond.hpp"
#include "tests/chaos/models/random_ending.hpp"
#include "tests/chaos/models/supervisor_model.hpp"
#include "tests/support/sample_size.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

class random_supervisor_run {
 public:
  random_supervisor_run(simulation& world, rng& random) : world_(world), random_(random) {}

  ~random_supervisor_run() {
    if (root_) caf::anon_send_exit(root_, caf::exit_reason::kill);
    world_.settle();
    for (const auto& [name, actor] : actors_) puppet::end(actor.handle, {});
    if (listener_) puppet::end(listener_, {});
    if (subscriber_) puppet::end(subscriber_, {});
    world_.settle();
  }

  void play(supervision::strategy strategy) {
    rules_ = {.restart_strategy = strategy,
              .max_restarts = any_of({0U, 2U, 4U, 1000U}),
              .period = any_of({5ms, 20ms, 200ms}),
              .shutdown_on = static_cast<supervision::auto_shutdown>(random_.below(3))};
    check_rules();
    start_tree();
    for (int step = 0; step < 1000; ++step) {
      play_step();
      model_->evaluate();
      world_.settle();
      compare();
    }
  }

 private:
  using start_failure = supervisor_model::start_failure;

  struct actor_record {
    caf::actor handle;
    std::stop_token stop;
    bool was_signalled = false;
  };

  template <class Value>
  Value any_of(std::initializer_list<Value> values) {
    return values.begin()[random_.below(values.size())];
  }
  // Some ids begin or end with others, and those of the plan are not in alphabetical order.
  [[nodiscard]] std::string random_id() { return any_of({"ba", "b", "a", "xa", "x"}); }

  void check_rules() const {
    const auto is_valid = [&](const std::function<void(supervision::child_spec&)>& change) {
      supervision::child_spec spec{.id = "a", .shutdown_time = 0ns};
      spec.restart_backoff.max = 0ns;
      change(spec);
      return !supervision::check({.period = 1ns}, {spec});
    };
    const auto make_significant = [](auto& spec) {
      spec.significant = true;
      spec.restart = supervision::restart_type::temporary;
    };
    if (!is_valid([](auto&) {}) || is_valid([](auto& spec) { spec.id = ""; }) ||
        is_valid([](auto& spec) { spec.id = "/"; }) || is_valid(make_significant) ||
        is_valid([](auto& spec) { spec.shutdown_time = -1ns; }) ||
        is_valid([](auto& spec) { spec.restart_backoff.base = -1ns; }) ||
        is_valid([](auto& spec) { spec.restart_backoff.base = 1ns; }) ||
        !supervision::check({.period = 0ns}, {}))
      throw std::runtime_error("the rules of a supervisor are accepted up to their edge");
  }

  [[nodiscard]] supervision::supervised_child random_child(const std::string& id) {
    auto child = supervision::actor_child(id, {}, placement::detached);
    auto& spec = child.spec;
    if (random_.chance(0.6))
      spec.restart = static_cast<supervision::restart_type>(random_.below(3));
    spec.significant = spec.restart != supervision::restart_type::permanent &&
                       rules_.shutdown_on != supervision::auto_shutdown::never &&
                       random_.chance(0.5);
    spec.is_supervisor = random_.chance(0.3);
    spec.shutdown_time = any_of<std::optional<duration>>({1ms, 3ms, 10ms, std::nullopt});
    spec.restart_backoff = {.base = any_of({0ms, 1ms, 4ms}),
                            .max = any_of({4ms, 20ms}),
                            .reset_after = any_of({2ms, 5ms, 30ms}),
                            .after_failed_start = any_of({0ms, 2ms})};
    // Such a child is forgotten after its end, but the plan may start it again.
    const bool may_lose_heir =
        rules_.restart_strategy == supervision::strategy::simple_one_for_one &&
        spec.restart != supervision::restart_type::permanent;
    child.spawn = [this, may_lose_heir,
                   starts = std::make_shared<int>(0)](supervision::spawn_context& context) {
      const int inherited = (*context.heir.get<int>(0))++;
      if (inherited == 0 && may_lose_heir) *starts = 0;
      if (inherited != (*starts)++) actual_.add(world_.now(), "wrong heir", context.path);
      return spawn(context);
    };
    return child;
  }

  void start_tree() {
    supervision::supervisor_plan plan{rules_, {}, {"listener"}};
    for (const auto* id : {"ba", "b", "a"}) plan.children.push_back(random_child(id));
    model_.emplace(plan, seed_, now_, expected_);
    listener_ = make_listener("");
    auto tested = supervision::supervisor_child("s", plan);
    tested.publish = [this](const caf::actor& handle) { supervisor_ = handle; };
    supervision::tree_environment environment;
    environment.seed = seed_;
    environment.time.clock = std::make_shared<millisecond_clock>();
    environment.decorate = [this](const std::string& path, const caf::actor& spawned) {
      if (std::exchange(failures_[path], {}) != start_failure::none)
        throw std::runtime_error("as planned");
      return spawned;
    };
    environment.log = [this](const supervision::lifecycle_event& event) {
      if (!event.path.starts_with("s")) return;
      const auto name = supervisor_model::actor_name(event.path, event.incarnation);
      actual_.add(world_.now(), std::string(to_string(event.type)),
                  supervisor_model::text_of(name, event.reason, event.killer));
    };
    const auto listener = supervision::actor_child("listener", [this](auto&) { return listener_; });
    root_ = supervision::spawn_root(
        world_.system(), {{.max_restarts = 10'000}, {listener, tested}, {}}, environment);
    world_.settle();
  }

  [[nodiscard]] caf::actor make_listener(const std::string& prefix) {
    return puppet::make(world_.system(), [this, prefix](caf::mailbox_element_ptr message) {
      const auto& content = message->content();
      if (prefix.empty() && message->sender && message->sender->id() == subscribed_)
        ++missed_notifications_;
      if (content.match_elements<child_up>()) {
        const auto& event = content.get_as<child_up>(0);
        const auto name = supervisor_model::actor_name(event.path, event.incarnation);
        const bool is_true =
            event.runs_on == placement::detached && actors_[name].handle == event.handle;
        actual_.add(world_.now(), prefix + "up", is_true ? name : "another actor");
      } else if (content.match_elements<child_down>()) {
        const auto& event = content.get_as<child_down>(0);
        const auto name = supervisor_model::actor_name(event.path, event.incarnation);
        actual_.add(
            world_.now(), prefix + "down",
            supervisor_model::text_of(name, event.reason) + (event.will_restart ? " returns" : ""));
      } else if (content.match_elements<children_gone>()) {
        actual_.add(world_.now(), prefix + "gone", content.get_as<children_gone>(0).path);
      }
    });
  }

  [[nodiscard]] caf::actor spawn(supervision::spawn_context& context) {
    const auto name = supervisor_model::actor_name(context.path, context.incarnation);
    if (context.stop.stop_requested() || context.parent != supervisor_.address() ||
        context.seed != supervision::seed_for(seed_, context.path))
      actual_.add(world_.now(), "wrong context", name);
    auto& failure = failures_[context.path];
    if (failure == start_failure::throws || failure == start_failure::no_actor) {
      if (std::exchange(failure, {}) == start_failure::no_actor) return {};
      throw std::runtime_error("as planned");
    }
    const auto receive_here = [this, name, responds = context.incarnation.value % 2 == 1](
                                  caf::mailbox_element_ptr message) {
      receive(name, responds, std::move(message));
    };
    // An actor whose start fails is killed without a request to stop.
    const auto stop = failure == start_failure::none ? context.stop : std::stop_token{};
    return (actors_[name] = {puppet::make(world_.system(), receive_here), stop}).handle;
  }

  void receive(const std::string& name, bool responds, caf::mailbox_element_ptr message) {
    const auto& content = message->content();
    if (content.match_elements<caf::exit_msg>()) {
      const bool kills = content.get_as<caf::exit_msg>(0).reason == caf::exit_reason::kill;
      actual_.add(world_.now(), "signal", (kills ? "kill " : "stop ") + name);
      const auto found = actors_.find(name);
      if (found == actors_.end()) return;
      found->second.was_signalled = true;
      if (found->second.stop.stop_possible() && !found->second.stop.stop_requested())
        actual_.add(world_.now(), "signal without the stop token", name);
    } else if (content.get_as<caf::atom_value>(0) == supervision::start_atom::value) {
      start_requests_.emplace_back(name, std::move(message));
    } else if (!responds) {
      respond_to(*message, nullptr, caf::make_error(caf::sec::request_receiver_down));
    } else if (content.get_as<caf::atom_value>(0) == supervision::snapshot_atom::value) {
      tree_snapshot part;
      part.entries.emplace_back().path = name;
      respond_to(*message, nullptr, part);
    } else {
      respond_to(*message, nullptr, supervisor_model::report_of_child());
    }
  }

  void play_step() {
    if (!start_requests_.empty() && random_.chance(0.3)) return finish_start();
    for (const auto& [name, actor] : actors_) {
      if (random_.chance(actor.was_signalled ? 0.25 : 0.06)) return end_actor(std::string(name));
    }
    if (random_.chance(0.003)) return wait(5s);
    if (random_.chance(0.5)) return wait(any_of({1ms, 1ms, 2ms, 5ms}));
    switch (random_.below(10)) {
      case 0: return remove_child();
      case 1: return random_.chance(0.7) ? add_listener() : add_subscriber();
      case 2: return end_supervisor();
      case 3:
      case 4: return plan_failing_start();
      case 5:
      case 6: model_->wait_for_start(); return order("start", supervision::start_atom::value);
      default: return add_child();
    }
  }

  void wait(duration time) {
    for (const auto end = now_ + time; now_ < end;) {
      now_ += 1ms;
      model_->evaluate();
    }
    world_.run_until(now_);
  }

  template <class... Content>
  void order(const std::string& subject, Content... content) {
    const auto record = [this, subject](const caf::type_erased_tuple* response) {
      actual_.add(world_.now(), subject, code_in(response));
    };
    send_request(world_.system(), supervisor_, record, std::move(content)...);
  }

  // The response may come from an actor that has ended meanwhile.
  void finish_start() {
    std::swap(start_requests_.back(), start_requests_[random_.below(start_requests_.size())]);
    respond_to(*start_requests_.back().second, nullptr, caf::ok_atom::value);
    model_->started(start_requests_.back().first);
    start_requests_.pop_back();
  }

  void end_actor(const std::string& name) {
    const auto ending = random_ending(random_);
    puppet::end(actors_.extract(name).mapped().handle, ending.exit_reason);
    model_->ended(name, ending);
  }

  void plan_failing_start() {
    const auto id = random_id();
    model_->fail_next_start(id,
                            failures_["s/" + id] = static_cast<start_failure>(random_.below(4)));
  }

  // The id of a child of the plan is free only after its removal.
  void add_child() {
    const auto id = random_id();
    if (id < "x" && !removed_.contains(id)) return;
    auto child = random_child(id);
    const bool is_valid = random_.chance(0.9);
    if (!is_valid) {
      child.spec.significant = true;
      child.spec.restart = supervision::restart_type::permanent;
    }
    model_->add(child.spec, is_valid);
    order("add", supervision::start_child{child});
  }

  void remove_child() {
    const auto id = random_id();
    if (id < "x" && random_.chance(0.8)) return;
    if (std::ranges::count(model_->snapshot().entries, "s/" + id, &tree_entry::path) > 0)
      removed_.insert(id);
    model_->remove(id);
    order("remove " + id, supervision::stop_atom::value, id);
  }

  /// It hears all that the listener of the plan hears from this incarnation of the supervisor.
  void add_subscriber() {
    if (subscriber_) puppet::end(subscriber_, {});
    subscriber_ = puppet::make(world_.system(), [this](auto) { --missed_notifications_; });
    caf::anon_send(supervisor_, subscribe{caf::actor_cast<child_listener>(subscriber_)});
    world_.settle();
    subscribed_ = supervisor_.id();
    missed_notifications_ = 0;
  }

  /// It ends at once, and must hear nothing after that.
  void add_listener() {
    const auto listener = make_listener("new ");
    for (const auto& name : model_->published_actors()) expected_.add(now_, "new up", name);
    caf::anon_send(supervisor_, subscribe{caf::actor_cast<child_listener>(listener)});
    world_.settle();
    puppet::end(listener, {});
  }

  void end_supervisor() {
    switch (random_.below(5)) {
      case 0: model_->stop(true); return order("stop", supervision::stop_atom::value);
      case 1:
        model_->stop(false);
        return caf::anon_send_exit(supervisor_, caf::exit_reason::user_shutdown);
      case 2: model_->kill(); return caf::anon_send_exit(supervisor_, caf::exit_reason::kill);
      default: return;
    }
  }

  [[nodiscard]] static std::string text_of(const tree_snapshot& tree) {
    std::string out;
    for (const auto& entry : tree.entries) {
      out += concat({entry.path, entry.supervisor ? " supervises " : " ",
                     std::to_string(entry.incarnation), " ", std::to_string(entry.restarts),
                     entry.running ? " runs (" : " (", entry.last_reason, "); "});
    }
    return out;
  }

  [[nodiscard]] static std::string text_of(const supervision::supervision_report& report) {
    return concat({std::to_string(report.starts), " starts, ", std::to_string(report.deaths),
                   " deaths, ", std::to_string(report.restarts), " restarts, ",
                   std::to_string(report.kills), " kills, gave up ",
                   std::to_string(report.gave_up)});
  }

  void compare() {
    compare_with_model("the effects of a supervisor", actual_.take(), expected_.take());
    if (missed_notifications_ != 0)
      throw std::runtime_error("a subscriber hears what other listeners hear");
    if (!random_.chance(0.1)) return;
    compare_with_model(
        "the tree of a supervisor",
        text_of(ask_at_once<tree_snapshot>(world_, supervisor_, supervision::snapshot_atom::value)),
        text_of(model_->snapshot()));
    const auto report = ask_at_once<supervision::supervision_report>(
        world_, supervisor_, supervision::counters_atom::value);
    const auto expected = model_->report();
    compare_with_model("the report of a supervisor", text_of(report), text_of(expected));
    if (report.dead_letters != expected.dead_letters)
      throw std::runtime_error("a supervisor reports its latest dead letters");
  }

  simulation& world_;
  rng& random_;
  const std::uint64_t seed_ = random_();
  time_point now_ = world_.now();
  supervision::supervisor_spec rules_;
  effect_list actual_;
  effect_list expected_;
  std::optional<supervisor_model> model_;
  supervision::supervisor root_;
  caf::actor supervisor_;
  caf::actor listener_;
  caf::actor subscriber_;
  caf::actor_id subscribed_ = 0;  // the supervisor that it has subscribed to
  int missed_notifications_ = 0;
  std::map<std::string, actor_record> actors_;  // that have not ended, by name
  std::vector<std::pair<std::string, caf::mailbox_element_ptr>> start_requests_;
  std::map<std::string, start_failure> failures_;  // of the next start, by path
  std::set<std::string> removed_;
};

TEST(a_supervisor_with_random_rules, does_what_its_model_says_about_ends_starts_and_orders) {
  for (std::uint64_t seed = 1; seed <= sample_size(30, 1000); ++seed) {
    simulation world(seed);
    rng random(seed ^ 0x50be);
    for (int number = 0; number < 4; ++number) {
      const auto strategy = static_cast<supervision::strategy>(number);
      ASSERT_NO_THROW(random_supervisor_run(world, random).play(strategy)) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace troupe::chaos
