#include "chaos/programs/drawn_families.hpp"

#include <fmt/format.h>

#include "chaos/kit/service_world.hpp"
#include "chaos/programs/option_table.hpp"

namespace troupe::chaos::programs {

using namespace std::chrono_literals;

struct drawn_families::errand {
  life_action step = life_action::nothing;
  std::uint32_t hops = 0;  // how many more generations of messages may follow
};

struct drawn_families::notice {
  std::size_t actor = 0;
  bool is_cancelled = false;
};

/// A named key that spawns a child for each message.
class drawn_families::guardian {
 public:
  guardian(drawn_families& run, node_start& start) : run_(run), start_(start) {}

  void operator()(const std::uint32_t& hops, call_context& context) const {
    --run_.unfinished_;
    if (run_.is_over_) return this_key(context).erase();
    ++run_.other_messages_;
    run_.send(start_.spawn(&context, run_.book_.add(std::nullopt)), hops);
  }

 private:
  drawn_families& run_;
  node_start& start_;
};

class drawn_families::member {
 public:
  struct tick {};
  using requests = one_of<errand, notice, tick, std::unique_ptr<errand>>;

  member(drawn_families* run, node_start* start, std::size_t id, bool has_hooks)
      : run_(*run), start_(*start), has_hooks_(has_hooks) {
    throw_if_spoiled(id);
    object_ = run_.book_.construct(id);
  }
  ~member() { run_.book_.destroy(object_); }
  member(const member&) = delete;
  member& operator=(const member&) = delete;

  task<success> operator()(const errand& request, call_context& context) {
    run_.book_.handle(object_, has_hooks_);
    if (request.step == life_action::sleep) co_await context.sleep(300ms);
    act(request, context);
    co_return success{};
  }
  void operator()(std::unique_ptr<errand> request, call_context& context) {
    run_.book_.handle(object_, has_hooks_);
    act(*request, context);
  }
  void operator()(const notice& down) const {
    run_.book_.handle(object_, has_hooks_);
    if (down.is_cancelled || !monitored_.contains(down.actor))
      run_.book_.violate("lifetime: a notice has outlived its watch");
    run_.book_.report_end(down.actor);
  }
  void operator()(tick /*timer*/, call_context& context) {
    run_.book_.handle(object_, has_hooks_);
    if (!ticking_since_ || context.now() < *ticking_since_ + ++ticks_ * period)
      run_.book_.violate("lifetime: a timer has rung early, or has outlived its object");
    if (ticks_ == 3) timers_of<member>(context).cancel_timer("tick");
  }

 protected:
  void throw_if_spoiled(std::size_t id) const {
    if (run_.spoiled_.erase(id) > 0) throw std::runtime_error("the actor is spoiled");
  }

  drawn_families& run_;
  life_book::object_id object_;

 private:
  static constexpr duration period = 200ms;

  void act(const errand& request, call_context& context) {
    using enum life_action;
    if (request.step == spoil) run_.spoiled_.insert(object_.actor);
    if (request.step == crash) throw std::runtime_error("the message is fatal");
    --run_.unfinished_;
    if (request.step == finish) this_key(context).erase();
    if (request.step == stop) child_.stop();
    if (request.step == repeat) {
      ticking_since_ = context.now();
      ticks_ = 0;
      run_.other_messages_ += 3;
      timers_of<member>(context).repeat_timer("tick", period, tick{});
    }
    if (request.hops > 0 && !run_.is_over_) reach_others(request, context);
  }

  void reach_others(const errand& request, call_context& context) {
    using enum life_action;
    const std::uint32_t hops = request.hops - 1;
    if (request.step >= spawn && request.step <= forget) spawn_child(request.step, hops, context);
    if (request.step == link) this_actor<member>(context).link(start_.roots.back());
    if (request.step == lookup) {
      ++run_.unfinished_;
      keys_of<guardian>(context, "family-guardians").for_key("guardian").send(hops);
    }
    if (request.step == hand_over && child_ != actor_ref<member>()) {
      ++run_.unfinished_;
      child_.send(std::make_unique<errand>(errand{hops % 2 == 0 ? finish : crash}));
    }
  }

  void spawn_child(life_action step, std::uint32_t hops, call_context& context) {
    const std::size_t id = run_.book_.add(object_);
    const actor_ref<member> self = this_actor<member>(context);
    run_.other_messages_ += 2;
    child_ = start_.spawn(&context, id);
    run_.send(child_, hops);
    run_.send(child_, hops);
    if (step == life_action::spawn) return;
    const notice due{id, step == life_action::forget};
    monitored_.insert(id);
    child_.monitor(self, [due](const actor_down& /*down*/) { return due; });
    if (!due.is_cancelled) return;
    child_.stop();
    child_.unwatch(self);
  }

  node_start& start_;
  const bool has_hooks_;
  actor_ref<member> child_;
  std::set<std::size_t> monitored_;
  std::optional<time_point> ticking_since_;
  int ticks_ = 0;
};

template <failure_action Action>
class drawn_families::plain_member : public member {
 public:
  static constexpr failure_policy on_failure{.action = Action, .max_restarts = 2};

  plain_member(drawn_families* run, node_start* start, std::size_t id, bool has_hooks = false)
      : member(run, start, id, has_hooks) {}
};

template <failure_action Action>
class drawn_families::hooked_member : public plain_member<Action> {
 public:
  hooked_member(drawn_families* run, node_start* start, std::size_t id)
      : plain_member<Action>(run, start, id, true) {}

  using member::operator();
  void operator()(const actor_start& /*event*/, call_context& /*context*/) const {
    this->run_.book_.start(this->object_);
    this->throw_if_spoiled(this->object_.actor);
  }
  void operator()(const actor_end& event, call_context& /*context*/) const {
    this->run_.book_.end(this->object_, event);
    if (this->object_.number % 2 == 0) this->throw_if_spoiled(this->object_.actor);
  }
};

drawn_families::drawn_families(troupe::simulation& world, const program& played,
                               const family_plan& plan)
    : world_(world),
      plan_(plan),
      is_calm_(played.find(trouble_kind::fault) == nullptr &&
               played.find(trouble_kind::deploy) == nullptr),
      book_([&world](const std::string& text) { world.violate(text); }),
      random_(played.seed, "families") {
  for (duration time = 1s; time <= 8s; time += 1s) world.at(time + 20ms, [this] { play_second(); });
  world.at(10s, [this] { stop_all(); });
}

template <class Member>
void drawn_families::add_members(group& node, node_start& start) {
  all_options all = options_of(plan_.service);
  all.keys.service = all.service;
  const keyed_service<Member> members = node.add_spawned<Member>("family", all.keys);
  start.spawn = [this, members, at = &start](const call_context* parent, std::size_t id) {
    return actor_ref<member>(
        (parent != nullptr ? members.spawn(*parent, this, at, id) : members.spawn(this, at, id))
            .client());
  };
}

void drawn_families::add_drawn_members(group& node, node_start& start) {
  const auto add = [&]<failure_action Action>() {
    if (plan_.on_failure != static_cast<std::size_t>(Action)) return;
    plan_.has_hooks ? add_members<hooked_member<Action>>(node, start)
                    : add_members<plain_member<Action>>(node, start);
  };
  add.operator()<failure_action::restart>();
  add.operator()<failure_action::end>();
  add.operator()<failure_action::fail_parent>();
}

void drawn_families::install(group& node, const std::string& node_name) {
  node_start& start = starts_.emplace_back();
  add_drawn_members(node, start);
  start.guardians = node.add_keyed<guardian>(
      "family-guardians", {},
      [this, &start](const std::string&) { return guardian(*this, start); });
  nodes_[node_name] = &start;
}

// Exceptions stay a minority, or the service would rightly count as failing.
void drawn_families::send(const actor_ref<member>& receiver, std::uint32_t hops) {
  life_action step = life_action::nothing;
  if (!plan_.actions.empty()) step = plan_.actions[random_.below(plan_.actions.size())];
  if (step == life_action::crash && random_.chance(0.7)) step = life_action::nothing;
  ++unfinished_;
  receiver.send(errand{step, hops});
}

void drawn_families::play_second() {
  const std::string node = fmt::format("n{}", 1 + random_.below(nodes_.size()));
  if (!detail::world_of(world_).named(node).is_up()) return;
  node_start& start = *nodes_.at(node);
  ++other_messages_;
  start.roots.push_back(start.spawn(nullptr, book_.add(std::nullopt)));
  for (const actor_ref<member>& root : start.roots) {
    for (int count = 0; count < 3; ++count) send(root, 3);
  }
}

void drawn_families::stop_all() {
  is_over_ = true;
  for (const auto& [name, start] : nodes_) {
    for (const actor_ref<member>& root : start->roots) root.stop();
    start->guardians.for_key("guardian").stop();
  }
}

std::uint64_t drawn_families::counted_losses() const {
  double counted = 0;
  const auto is_of_family = [](const prometheus::ClientMetric::Label& label) {
    return label.name == "receiver" && label.value.find("/family") != std::string::npos;
  };
  for (const auto& [name, start] : nodes_) {
    for (const auto& metric :
         detail::world_of(world_).named(name).core().node_metrics().collect()) {
      if (metric.name != "troupe_lost_messages_total") continue;
      for (const auto& series : metric.metric)
        counted += std::ranges::any_of(series.label, is_of_family) ? series.counter.value : 0;
    }
  }
  return static_cast<std::uint64_t>(counted);
}

void drawn_families::settle() {
  book_.settle();
  if (!is_calm_) return;
  // With default options nothing but a send is lost.
  const std::uint64_t max_lost =
      unfinished_ + (plan_.service.options.empty() ? 0 : other_messages_);
  const std::uint64_t lost = counted_losses();
  if (lost < unfinished_ || lost > max_lost) {
    book_.violate(fmt::format("conservation: families have lost {} to {} messages, and {} counted",
                              unfinished_, max_lost, lost));
  }
}

}  // namespace troupe::chaos::programs
