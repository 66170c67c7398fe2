#include "chaos/programs/drawn_actors.hpp"

#include <fmt/format.h>
#include <troupe/caf.hpp>

#include "chaos/kit/service_world.hpp"
#include "chaos/programs/option_table.hpp"
#include "chaos/programs/work.pb.h"

namespace troupe::chaos::programs {

using namespace std::chrono_literals;

struct drawn_actors::errand {
  std::size_t id = 0;
  std::optional<actor_ref<actor>> parent = {};  // It does not reach another node.

  [[nodiscard]] Errand to_proto() const {
    Errand encoded;
    encoded.set_id(id);
    return encoded;
  }
  [[nodiscard]] static errand from_proto(const Errand& encoded) { return {encoded.id()}; }
};

class drawn_actors::actor {
 public:
  using requests = one_of<errand, Stash, Notice, Tally>;

  actor(drawn_actors& run, const std::string& start_name, const std::string& key)
      : run_(run),
        sender_(fmt::format("'{}' on {}", key, start_name)),
        name_(run.plan_.is_local() ? sender_ : key) {}

  // Two handlers of one key at once would lose an increment.
  task<success> operator()(const errand& request, call_context& context) {
    const actor_message& message = begin(request.id);
    if (kept_) std::exchange(kept_, nullptr)();
    const std::uint64_t before = state_.errands();
    if (message.step == action::sleep) co_await context.sleep(5ms);
    if (message.step == action::ask || message.step == action::pace) {
      const result<success> response = co_await await_leaf(message.step, context);
      if (!response) co_return response;
    }
    if (request.parent) run_.send(*request.parent, {.sender = sender_});
    start_further_work(message, context);
    run_.book_.finish(request.id, name_);
    if (message.step == action::refuse) co_return error{errc::bad_input, "the actor refuses"};
    if (message.step == action::crash) throw std::runtime_error("the message is fatal");
    state_.set_errands(before + 1);
    co_return success{};
  }
  void operator()(const Stash& request, call_context& context, const reply<Tally>& respond) {
    begin(request.id());
    kept_ = std::bind_front(respond, state_);
    this_key(context).release();
  }
  void operator()(const Notice& notice) {
    begin(notice.id());
    run_.book_.finish(notice.id(), name_);
  }
  Tally operator()(const Tally& /*request*/) const {
    has_only_read_ = state_.errands() > 0;  // A new key is saved once.
    run_.book_.check_state(name_, state_.errands());
    return state_;
  }

 private:
  friend saved_actor;

  const actor_message& begin(std::size_t id) {
    has_only_read_ = false;
    run_.book_.begin(id, name_);
    run_.book_.check_state(name_, state_.errands());
    return run_.book_.message(id);
  }

  // That key awaits no other, so there is no circle. With few keys allowed, it may never get room.
  task<success> await_leaf(action step, const call_context& context) {
    const actor_ref<actor> leaf = this_service<actor>(context).for_key("leaf");
    run_.send(leaf, {.sender = sender_});
    const errand request{run_.book_.issue({.via = actor_message::kind::call, .sender = sender_})};
    const bool waits_for_room =
        step == action::pace && !run_.plan_.service.options.contains("keys.max_keys");
    task<success> awaited = waits_for_room ? leaf.send_when_ready(request) : leaf.call(request);
    const result<success> outcome = co_await std::move(awaited);
    if (!outcome) run_.book_.record_outcome(request.id, outcome.error());
    co_return success{};
  }

  void start_further_work(const actor_message& message, const call_context& context) {
    const auto next = [&]() -> actor_message {
      if (message.hops == 0) return {.sender = sender_};
      return {.sender = sender_, .step = run_.draw_action(), .hops = message.hops - 1};
    };
    if (message.step == action::remind) run_.send(this_actor<actor>(context), next());
    if (message.step == action::erase) this_key(context).erase();
    if (message.step == action::spawn) spawn(context);
    if (message.step == action::stash && !run_.plan_.saves) stash(context);
    if (message.step == action::forward) {
      const actor_ref<actor> other = this_service<actor>(context).for_key(run_.draw_key());
      run_.send(other, next());
      run_.send(other, next());
    }
    if (message.step == action::timer) {
      const errand later{run_.book_.issue({.via = actor_message::kind::timer, .sender = sender_})};
      this_key(context).set_timer(std::to_string(later.id), 300ms, later);
    }
  }

  // The call counts as handled when its caller has the response.
  void stash(const call_context& context) {
    const actor_ref<actor> child = this_service<actor>(context).new_key();
    Stash request;
    request.set_id(run_.book_.issue({.via = actor_message::kind::call, .sender = sender_}));
    child.call(request, 10s,
               [&book = run_.book_, id = request.id()](const result<Tally>& response) {
                 response ? book.finish(id, {}) : book.record_outcome(id, response.error());
               });
    run_.send(child, {.sender = sender_, .step = action::erase});
  }

  void spawn(const call_context& context) {
    actor_book& book = run_.book_;
    const actor_ref<actor> self = this_actor<actor>(context);
    const actor_ref<actor> child = this_service<actor>(context).new_key();
    const bool crashes = !run_.plan_.saves && run_.random_.chance(0.1);
    const std::size_t id =
        book.issue({.sender = sender_, .step = crashes ? action::crash : action::erase});
    Notice notice;
    notice.set_id(book.issue({.via = actor_message::kind::notice, .sender = sender_, .cause = id}));
    book.record_outcome(notice.id(), child.watch(self, notice));
    book.record_outcome(id, child.send(errand{id, self}));
  }

  drawn_actors& run_;
  std::string sender_;  // In a cluster, the order holds for the sends of one node.
  std::string name_;
  Tally state_;
  std::function<void()> kept_;
  mutable bool has_only_read_ = false;
};

class drawn_actors::saved_actor : public actor {
 public:
  using actor::actor;

  [[nodiscard]] Tally save() const {
    // The first save of a worker precedes its first handler that is not const.
    if (std::exchange(has_saved_, true) && has_only_read_)
      run_.book_.violate("bounded_cost: a const handler has caused a save");
    return state_;
  }
  void restore(const Tally& saved) { state_ = saved; }

 private:
  mutable bool has_saved_ = false;
};

// The burst comes just after the last trouble has begun.
drawn_actors::drawn_actors(troupe::simulation& world, const program& played, const actor_plan& plan)
    : world_(world),
      plan_(plan),
      book_(played, plan, [&world](const std::string& text) { world.violate(text); }),
      random_(played.seed, "actors") {
  for (duration time = 1s; time <= 15s; time += 1s)
    world.at(time + 10ms,
             [this, count = time == 4s ? plan.burst : 4] { send_from_outside(count); });
}

void drawn_actors::install(group& node, cluster_handle& cluster) {
  const std::string name = fmt::format("{} (start {})", cluster.view().self, ++starts_);
  node_start started{name, add_actors(node, cluster, name)};
  if (plan_.has_caf_actor) started.send_to_caf_actor = add_caf_actor(node);
  nodes_[cluster.view().self] = std::move(started);
}

// Its own exit, unlike an exception, raises no alarm.
std::function<void(bool)> drawn_actors::add_caf_actor(group& node) {
  const auto behavior = [this](caf::event_based_actor* self) -> caf::behavior {
    return {[this, self](bool is_fatal) {
      --unread_by_caf_actors_;
      if (is_fatal) self->quit();
    }};
  };
  const auto handle = std::make_shared<caf::actor>();  // It must end with its node.
  *handle = add_actor(node, "caf", [behavior, handle](actor_context& context) {
    return context.system.spawn(behavior);
  });
  return [this, weak = std::weak_ptr(handle)](bool is_fatal) {
    const auto alive = weak.lock();
    if (!alive) return;
    ++unread_by_caf_actors_;
    caf::anon_send(*alive, is_fatal);
  };
}

std::shared_ptr<detail::service_client> drawn_actors::add_actors(group& node,
                                                                 cluster_handle& cluster,
                                                                 const std::string& start_name) {
  const service_kind kind = plan_.service.kind;
  all_options all = options_of(plan_.service);
  all.keys.service = all.service;
  const auto unsaved = [this, start_name](const std::string& key) {
    return actor(*this, start_name, key);
  };
  const auto saved = [this, start_name](const std::string& key) {
    return saved_actor(*this, start_name, key);
  };
  if (kind == service_kind::local && !plan_.saves)
    return node.add_keyed<actor>("actors", all.keys, unsaved).as_service().client();
  if (kind == service_kind::local)
    return node.add_keyed<saved_actor>("actors", all.keys, saved).as_service().client();
  if (has_keys(kind))
    return cluster.add_keyed<saved_actor>("actors", all.keys, saved).as_service().client();
  if (kind == service_kind::singleton)
    cluster.add_singleton<actor>("actors", all.service,
                                 [unsaved](const lease&) { return unsaved(""); });
  if (kind == service_kind::singleton ||
      (kind == service_kind::remote && cluster.view().self != "n1"))
    return cluster.actor_of<actor>("actors").client();
  return node.add_workers(
                 "actors", [unsaved](worker_context&) { return unsaved(""); }, all.service)
      .client();
}

// Exceptions stay a minority, or a breaker would open rightly.
action drawn_actors::draw_action() {
  if (plan_.actions.empty()) return action::nothing;
  const action step = plan_.actions[random_.below(plan_.actions.size())];
  return step == action::crash && random_.chance(0.9) ? action::nothing : step;
}

void drawn_actors::send(const actor_ref<actor>& receiver, actor_message message) {
  const std::size_t id = book_.issue(std::move(message));
  book_.record_outcome(id, receiver.send(errand{id}));
}

void drawn_actors::send_from_outside(std::uint32_t count) {
  const std::string node = fmt::format("n{}", 1 + random_.below(nodes_.size()));
  if (!detail::world_of(world_).named(node).is_up()) return;
  const node_start& start = nodes_.at(node);
  const actor_ref<actor> receiver = has_keys(plan_.service.kind)
                                        ? keyed_service<actor>(start.actors).for_key(draw_key())
                                        : actor_ref<actor>(start.actors);
  for (std::uint32_t index = 0; plan_.has_caf_actor && index < count; ++index)
    start.send_to_caf_actor(count == plan_.burst && index == count / 2);
  for (; count > 0; --count)
    send(receiver, {.sender = start.name, .step = draw_action(), .hops = 1});
  const std::size_t id = book_.issue({.via = actor_message::kind::call, .sender = start.name});
  receiver.call(errand{id}, 1min, [this, id](const result<success>& response) {
    if (!response) book_.record_outcome(id, response.error());
  });
  receiver.call(Tally(), 1min, [this](const result<Tally>& response) {
    if (!response && response.error().code == errc::bad_input)
      book_.violate("each message has its own response: " + response.error().text);
  });
}

namespace {

// The drawn services, whose names are letters, may lose messages too, such as timers that they reject. So do families and ledgers.
double losses_of_actors(const prometheus::ClientMetric& series) {
  const auto names_service = [](const prometheus::ClientMetric::Label& label) {
    const std::string_view name = std::string_view(label.value).substr(label.value.rfind('/') + 1);
    return label.name == "receiver" &&
           (name.size() == 1 || name.starts_with("family") || name.starts_with("ledger"));
  };
  return std::ranges::any_of(series.label, names_service) ? 0 : series.counter.value;
}

}  // namespace

void drawn_actors::settle() {
  double counted = 0;
  for (const auto& [name, start] : nodes_) {
    const program_node& node = detail::world_of(world_).named(name);
    if (starts_ > nodes_.size() || !node.is_up()) return book_.settle(std::nullopt);
    for (const auto& family : node.core().node_metrics().collect()) {
      if (family.name != "troupe_lost_messages_total") continue;
      for (const auto& series : family.metric) counted += losses_of_actors(series);
    }
  }
  const auto all = static_cast<std::uint64_t>(counted);
  if (all < unread_by_caf_actors_)
    return book_.violate("conservation: a CAF actor has lost messages that were not counted");
  book_.settle(all - unread_by_caf_actors_);
}

}  // namespace troupe::chaos::programs
