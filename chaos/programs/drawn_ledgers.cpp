#include "chaos/programs/drawn_ledgers.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "chaos/kit/service_world.hpp"
#include "chaos/programs/option_table.hpp"
#include "chaos/programs/work.pb.h"

namespace troupe::chaos::programs {

using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t ledger_count = 6;
constexpr std::uint64_t max_waiting_bytes = 16UZ * 1024;  // of the witnesses
constexpr duration life_of_worker = 5s;                   // So it outlasts most faults.

template <class Message>
Message with_id(std::size_t id) {
  Message message;
  message.set_id(id);
  return message;
}

std::int64_t in_ms(wall_time_point time) { return time.time_since_epoch() / 1ms; }

effect_book::promises promises_of(const program& played, const ledger_plan& plan) {
  const trouble_plan* const fault = played.find(trouble_kind::fault);
  const bool is_calm = fault == nullptr && played.find(trouble_kind::deploy) == nullptr;
  const bool loses_commits =
      fault != nullptr && std::string_view(fault->fault.family->name) == "store_failover";
  const bool keeps_state = is_calm || (plan.service.kind == service_kind::stored && !loses_commits);
  return {.keeps_state = keeps_state,
          .keeps_sends = is_calm,
          .applies_once = keeps_state || fault == nullptr};
}

}  // namespace

/// An `Errand` names the run that has sent it.
class drawn_ledgers::witness {
 public:
  using requests = one_of<Errand, Tally>;

  explicit witness(effect_book* book) : book_(book) {}

  void operator()(const Errand& effect) const { book_->witness(effect.id()); }
  Tally operator()(const Tally& question) const { return question; }

 private:
  effect_book* book_;
};

class drawn_ledgers::child {
 public:
  using requests = one_of<Tally>;

  child(effect_book* book, std::size_t run) : book_(book), run_(run) {}

  void operator()(const actor_start& /*event*/, call_context& context) const {
    book_->witness(run_);
    this_key(context).erase();
  }
  void operator()(const Tally& /*message*/) const {}

 private:
  effect_book* book_;
  std::size_t run_;
};

class drawn_ledgers::ledger {
 public:
  using requests = one_of<Posting, Errand, Notice, Alarm, Tally>;

  explicit ledger(drawn_ledgers& run) : run_(&run) {}

  task<success> operator()(const Posting& request, call_context& context) {
    const std::size_t own_run = run_->book_.begin_run(request.id());
    const ledger_action step = run_->steps_.at(request.id());
    add(request.id());
    const actor_ref<witness> other = keys_of<witness>(context, "ledger-witnesses").for_key("only");
    if (const result<success> waited = co_await wait_for(step, other); !waited) {
      if (run_->book_.promised().keeps_sends && waited.error().code == errc::overloaded)
        run_->book_.violate("isolation: a ledger has waited for room in vain: " +
                            waited.error().text);
      co_return waited.error();
    }
    other.send(with_id<Errand>(own_run));
    if (const error problem = act(step, request, own_run, context)) co_return problem;
    run_->book_.succeed(own_run);
    co_return success{};
  }
  void operator()(const Errand& sent) { add(sent.id()); }
  void operator()(const Notice& down) { add(down.id()); }
  void operator()(const Alarm& alarm, call_context& context) const {
    if (run_->book_.promised().keeps_sends && in_ms(context.wall_time()) + 1 < alarm.due_ms())
      run_->book_.violate("conservation: a timer has rung before its time on the wall clock");
  }
  Applied operator()(const Tally& /*request*/) const { return state_; }

  [[nodiscard]] Applied save() const { return state_; }
  void restore(const Applied& saved) { state_ = saved; }

 private:
  friend hooked_ledger;

  void add(std::size_t id) {
    if (run_->plan_.has_hooks && !has_started_)
      run_->book_.violate("lifetime: a ledger has a message before its start hook");
    state_.add_ids(id);
  }

  task<success> wait_for(ledger_action step, actor_ref<witness> other) const {
    Tally large;
    large.set_padding(std::string(max_waiting_bytes / 8, 'x'));
    for (int left = step == ledger_action::flood ? 12 : 0; left > 0; --left) {
      if (const result<success> sent = co_await other.send_when_ready(large); !sent)
        co_return sent.error();
    }
    std::size_t count = step == ledger_action::ask ? 2 : 0;
    if (step == ledger_action::survey)
      count = std::exchange(run_->has_surveyed_, true) ? 20 : 5'100;
    if (count == 0) co_return success{};
    std::vector<task<Tally>> calls;
    calls.reserve(count);
    while (calls.size() < count) calls.push_back(other.call(Tally()));
    for (const result<Tally>& response : co_await when_all(std::move(calls))) {
      if (!response) co_return response.error();
    }
    co_return success{};
  }

  error act(ledger_action step, const Posting& request, std::size_t own_run,
            call_context& context) const {
    using enum ledger_action;
    if (step == spawn)
      keys_of<child>(context, "ledger-children").spawn(context, &run_->book_, own_run);
    if (step == alarm) {
      Alarm later;
      later.set_due_ms(in_ms(context.wall_time() + 2s));
      this_key(context).set_timer(std::to_string(request.id()), context.wall_time() + 2s, later);
    }
    if (step == watch) {
      const auto watched = actor_at<witness>(context, request.worker());  // It has the same types.
      if (!watched) return watched.error();
      return watched->watch(this_actor<ledger>(context),
                            with_id<Notice>(run_->notices_.at(request.id())));
    }
    if (step == crash) throw std::runtime_error("the request is fatal");
    return step == refuse ? error{errc::bad_input, "the ledger refuses"} : error();
  }

  drawn_ledgers* run_;
  Applied state_;
  bool has_started_ = false;
};

class drawn_ledgers::hooked_ledger : public ledger {
 public:
  using ledger::ledger;
  using ledger::operator();

  task<void> operator()(const actor_start& event, call_context& context) {
    if (has_started_ || (event.reason == start_reason::created && !state_.ids().empty()))
      run_->book_.violate("lifetime: a ledger has started twice");
    co_await context.sleep(2ms);
    if (run_->stumbles(this_key(context).name())) {
      const std::size_t failed_run = run_->book_.begin_run(run_->book_.issue("a start hook"));
      keys_of<witness>(context, "ledger-witnesses")
          .for_key("only")
          .send(with_id<Errand>(failed_run));
      throw std::runtime_error("the start hook is fatal");
    }
    has_started_ = true;
  }
};

/// Its one message makes it send its results, and end.
class drawn_ledgers::worker {
 public:
  using requests = witness::requests;

  worker(effect_book* book, actor_ref<ledger> receiver, std::size_t notice)
      : book_(book), receiver_(std::move(receiver)), notice_(notice) {}
  ~worker() { book_->end_worker(notice_); }
  worker(const worker&) = delete;
  worker& operator=(const worker&) = delete;

  void operator()(const Errand& /*order*/, call_context& context) const {
    for (int left = 5; left > 0; --left)
      receiver_.send(with_id<Errand>(book_->issue_result(notice_)));
    this_key(context).erase();
  }
  Tally operator()(const Tally& question) const { return question; }

 private:
  effect_book* book_;
  actor_ref<ledger> receiver_;
  std::size_t notice_;
};

drawn_ledgers::drawn_ledgers(troupe::simulation& world, const program& played,
                             const ledger_plan& plan)
    : world_(world),
      plan_(plan),
      book_(promises_of(played, plan), [&world](const std::string& text) { world.violate(text); }),
      random_(played.seed, "ledgers") {
  for (duration time = 1030ms; time <= 16s; time += 200ms) {
    world.at(time, [this, time] {
      now_ = time;
      while (!later_.empty() && later_.begin()->first <= time)
        later_.extract(later_.begin()).mapped()();
      if (time <= 9s) post();
    });
  }
}

template <class Ledger>
std::shared_ptr<detail::service_client> drawn_ledgers::add_ledgers(group& node,
                                                                   cluster_handle& cluster) {
  const keyed_options options = options_of(plan_.service).keys;
  const auto make = [this](const std::string& /*key*/) { return Ledger(*this); };
  if (plan_.service.kind == service_kind::local)
    return node.add_keyed<Ledger>("ledgers", options, make).as_service().client();
  return cluster.add_keyed<Ledger>("ledgers", options, make).as_service().client();
}

void drawn_ledgers::install(group& node, cluster_handle& cluster) {
  node.add_keyed<witness>("ledger-witnesses", {.max_waiting_bytes = max_waiting_bytes},
                          [this](const std::string& /*key*/) { return witness(&book_); });
  node.add_spawned<child>("ledger-children");
  nodes_[cluster.view().self] = {
      .ledgers = plan_.has_hooks ? add_ledgers<hooked_ledger>(node, cluster)
                                 : add_ledgers<ledger>(node, cluster),
      .workers = node.add_spawned<worker>("ledger-workers").as_service().client()};
}

// The reads at the end must succeed.
bool drawn_ledgers::stumbles(const std::string& key) {
  return now_ <= 9s && std::ranges::contains(plan_.actions, ledger_action::stumble) &&
         stumbled_.insert(key).second;
}

bool drawn_ledgers::is_up(const std::string& node) const {
  return detail::world_of(world_).named(node).is_up();
}

std::string drawn_ledgers::draw_node() {
  const std::string node = "n" + std::to_string(1 + random_.below(nodes_.size()));
  return is_up(node) ? node : "";
}

actor_ref<drawn_ledgers::ledger> drawn_ledgers::ledger_at(const std::string& node,
                                                          const std::string& key) const {
  return keyed_service<ledger>(nodes_.at(node).ledgers).for_key(key);
}

std::string drawn_ledgers::name_of(const std::string& node, const std::string& key) const {
  return plan_.service.kind == service_kind::local ? key + " on " + node : key;
}

// Exceptions stay a minority, or a breaker would open rightly.
void drawn_ledgers::post() {
  const std::string node = draw_node();
  if (node.empty()) return;
  ledger_action step = ledger_action::tell;
  if (!plan_.actions.empty()) step = plan_.actions[random_.below(plan_.actions.size())];
  if (step == ledger_action::crash && random_.chance(0.7)) step = ledger_action::tell;
  const std::string key = std::to_string(random_.below(ledger_count));
  auto request = with_id<Posting>(book_.issue(name_of(node, key)));
  steps_[request.id()] = step;
  if (step == ledger_action::watch) start_worker(node, key, request);
  if (step != ledger_action::retry) return call(ledger_at(node, key), request);
  const auto attempt = [this, node, key, request] {
    if (!is_up(node)) return;
    call(ledger_at(node, key).with_attributes({.idempotency_key = std::to_string(request.id())}),
         request);
  };
  attempt();
  after(6s, attempt);
}

void drawn_ledgers::start_worker(const std::string& node, const std::string& key,
                                 Posting& request) {
  const std::size_t notice = notices_[request.id()] = book_.issue_notice(request.id());
  const actor_ref<worker> spawned =
      keyed_service<worker>(nodes_.at(node).workers).spawn(&book_, ledger_at(node, key), notice);
  request.set_worker(spawned.address());
  after(life_of_worker, [spawned] { spawned.send(Errand()); });
}

void drawn_ledgers::call(const actor_ref<ledger>& receiver, const Posting& request) {
  receiver.call(request, 1min, [this, id = request.id()](const result<success>& response) {
    if (response) book_.confirm(id);
  });
}

void drawn_ledgers::settle() {
  for (const auto& [node, start] : nodes_) {
    if (!is_up(node)) continue;
    for (std::uint64_t index = 0; index < ledger_count; ++index) {
      const std::string key = std::to_string(index);
      const result<Applied> state = ledger_at(node, key).call(Tally(), 10s);
      if (!state) return book_.violate("recovery: a ledger cannot be read: " + state.error().text);
      book_.settle(name_of(node, key), {state->ids().begin(), state->ids().end()});
    }
    if (plan_.service.kind != service_kind::local) return;
  }
}

}  // namespace troupe::chaos::programs
