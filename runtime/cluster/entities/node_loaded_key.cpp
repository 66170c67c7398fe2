#include "runtime/cluster/entities/node_loaded_key.hpp"

#include "runtime/cluster/calls/arrived_call.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/service/calls/turn_output.hpp"
#include "runtime/service/keys/key_commands.hpp"
#include "runtime/service/keys/stored_cell.hpp"

namespace troupe::cluster {
namespace {

using detail::entity_cell;
using detail::key_effects;

key_turn with_watches(key_turn turn) {
  if (!turn.changed.output) return turn;
  for (const std::shared_ptr<void>& change : turn.changed.output->watch_changes)
    turn.watches.push_back(std::static_pointer_cast<wire::Watch>(change));
  return turn;
}

/// Passes the timers of one key to the cluster's actor.
class posting_committer final : public detail::key_committer,
                                public std::enable_shared_from_this<posting_committer> {
 public:
  posting_committer(caf::actor_addr actor, key_load& stored)
      : actor_(std::move(actor)),
        on_due_timer_(std::move(stored.on_due_timer)),
        on_timer_end_(std::move(stored.on_timer_end)) {}

  void note_due_timer(const detail::key_timer& timer) override {
    post_to(actor_, {[self = shared_from_this(), attempts = timer.attempts,
                      has_reason = !timer.reason.empty()](cluster_state&) {
              self->on_due_timer_(attempts, has_reason);
            }});
  }
  void end_timer(const error& problem, key_state* changed, bool holds_key) override {
    const auto turn = std::make_shared<key_turn>(key_turn{.holds_key = holds_key});
    if (changed != nullptr) turn->changed = std::move(*changed);
    post_to(actor_, {[self = shared_from_this(), problem, turn](cluster_state&) {
              self->on_timer_end_(problem ? failure(problem) : wire::Reply(),
                                  with_watches(std::move(*turn)));
            }});
  }

  std::atomic<bool> has_ended = false;  // The key must not begin any more.

 private:
  const caf::actor_addr actor_;
  const std::function<void(std::uint32_t, bool)> on_due_timer_;
  const turn_callback on_timer_end_;
};

/// Passes the end of one call to the cluster's actor.
class posting_call final : public stored_call,
                           public stored_key_home::ended_turn,
                           public std::enable_shared_from_this<posting_call> {
 public:
  posting_call(std::shared_ptr<stored_key_home> home, turn_callback done)
      : home_(std::move(home)), done_(std::move(done)) {}

  void begin() { begin_stored_call(home_->service, home_->slots, shared_from_this()); }
  void note_release() override {
    is_released_ = true;
    post_to(home_->actor, {[self = shared_from_this()](cluster_state&) {
              if (self->done_) self->done_({}, {.goes_on = true});
            }});
  }
  void finish(wire::Reply&& reply) override {
    reply_ = std::move(reply);
    home_->post(shared_from_this());
  }
  void report() override {
    std::exchange(done_, {})(
        std::move(reply_),
        with_watches({turn.has_value(), is_released_, std::move(turn).value_or(key_state())}));
  }

 private:
  const std::shared_ptr<stored_key_home> home_;
  turn_callback done_;  // belongs to the actor
  wire::Reply reply_;
  std::atomic<bool> is_released_ = false;
};

void exchange_record(entity_cell& cell, key_record& record) noexcept {
  cell.worker.swap(record.worker);
  cell.extras->bytes.swap(record.bytes);
  cell.extras->timers.swap(record.timers);
  std::swap(cell.extras->version, record.version);
}

class node_loaded_key final : public loaded_key {
 public:
  node_loaded_key(std::shared_ptr<stored_key_home> home, const std::string& key, key_load stored)
      : home_(std::move(home)),
        cell_(home_->service->all_keys->directory().find_or_add(std::string(key))),
        committer_(std::make_shared<posting_committer>(home_->actor, stored)) {
    committer_->is_pipelined = home_->service->limits.pipelined_commits;
    run_in_turn(std::move(stored.done),
                [committer = committer_, record = std::make_shared<key_record>(
                                             std::move(stored.record))](entity_cell& cell) {
                  if (committer->has_ended || !detail::begin_stored_key(cell, committer))
                    return false;
                  exchange_record(cell, *record);
                  return true;
                });
  }
  // NOLINTNEXTLINE(bugprone-exception-escape): only if the memory is used up
  ~node_loaded_key() override {
    node_loaded_key::clear();
    if (committer_->gate.close()) home_->service->arrivals->run([gate = gate()] { gate->drain(); });
  }
  node_loaded_key(const node_loaded_key&) = delete;
  node_loaded_key& operator=(const node_loaded_key&) = delete;

  void call(std::shared_ptr<const arriving_call> arriving, turn_callback done) override {
    auto stored = std::make_shared<posting_call>(home_, std::move(done));
    stored->arrived = std::move(arriving);
    stored->cell = cell_;
    stored->committer = committer_;
    home_->service->arrivals->run([stored = std::move(stored)] { stored->begin(); });
  }

  [[nodiscard]] bool ring() override { return detail::ring_stored_key(cell_, *committer_); }

  void hold(std::function<void(bool)> done) override {
    run_in_turn(std::move(done), [committer = committer_](entity_cell& cell) {
      if (!detail::is_stored_by(cell, committer.get())) return false;
      cell.phase = detail::key_phase::committing;
      cell.used = cell.keys().now();
      return true;
    });
  }

  [[nodiscard]] bool use(const std::function<void(key_record&)>& function) override {
    key_record record;
    const std::lock_guard hold(cell_->lock);
    if (!detail::is_stored_by(*cell_, committer_.get())) return false;
    exchange_record(*cell_, record);
    function(record);
    exchange_record(*cell_, record);
    return true;
  }

  void release() override { detail::release_stored_key(cell_, *committer_); }

  void clear() override {
    if (!committer_->has_ended.exchange(true)) detail::clear_stored_key(cell_, *committer_);
  }

  void confirm(std::uint64_t version, const turn_outputs& outputs,
               std::function<void()> done) override {
    for (const std::shared_ptr<detail::turn_output>& each : outputs) each->confirm();
    if (!committer_->gate.confirm(version)) return done();
    home_->service->arrivals->run(
        [gate = gate(), actor = home_->actor, done = std::move(done)]() mutable {
          gate->drain();
          post_to(actor, {[done = std::move(done)](cluster_state&) { done(); }});
        });
  }

 private:
  [[nodiscard]] std::shared_ptr<detail::output_gate> gate() const {
    return {committer_, &committer_->gate};
  }

  void run_in_turn(std::function<void(bool)> done,
                   std::function<bool(entity_cell&)> command) const {
    detail::push_command(
        cell_,
        {[command = std::move(command),
          outcome = std::make_shared<command_outcome>(home_->actor, std::move(done))](
             entity_cell& cell, key_effects& /*effects*/) { outcome->has_run = command(cell); }});
  }

  const std::shared_ptr<stored_key_home> home_;
  const std::shared_ptr<entity_cell> cell_;
  const std::shared_ptr<posting_committer> committer_;
};

}  // namespace

void stored_key_home::post(std::shared_ptr<ended_turn> turn) {
  std::unique_lock hold(lock_);
  std::shared_ptr<turn_list> list = open_list_.lock();
  const bool is_first = !list;
  if (is_first) open_list_ = list = std::make_shared<turn_list>();
  list->push_back(std::move(turn));
  hold.unlock();
  if (!is_first) return;
  post_to(actor, {[self = shared_from_this(), list](cluster_state&) {
            {
              const std::lock_guard closing(self->lock_);
              self->open_list_.reset();
            }
            for (std::shared_ptr<ended_turn>& each : *list) std::exchange(each, {})->report();
          }});
}

std::unique_ptr<loaded_key> load_stored_key(std::shared_ptr<stored_key_home> home,
                                            const std::string& key, key_load stored) {
  return std::make_unique<node_loaded_key>(std::move(home), key, std::move(stored));
}

}  // namespace troupe::cluster
