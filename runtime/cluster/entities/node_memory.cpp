#include "runtime/cluster/entities/node_memory.hpp"

#include <ranges>

#include "runtime/cluster/calls/arrived_call.hpp"
#include "runtime/cluster/entities/cluster_watches.hpp"
#include "runtime/cluster/entities/clustered_keys.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/service/keys/key_commands.hpp"

namespace troupe::cluster {
namespace {

using detail::entity_cell;
using detail::key_effects;
using detail::key_request;

void replace_state(entity_cell& cell, const key_record& record, key_effects& effects,
                   const std::shared_ptr<const cluster_hub>& hub) {
  cell.keys().lifecycle().begin(cell);
  effects.worker = std::move(cell.worker);
  cell.extras->version = record.version;
  cell.extras->next_start = start_reason::moved;
  if (cell.keys().setup().worker().has_start_hook) cell.keys().turns().push_start(cell, 0);
  cell.open_gate = 0;  // The key may be doubtful now.
  cell.is_new = false;
  cell.used = cell.keys().now();
  if (record.life != 0 && mark_life(hub, cell, record.life) != record.life)
    detail::key_watches::mark_of(cell)->life = record.life;
}

void apply_editor(const key_editor& edit, entity_cell& cell, key_effects& effects,
                  const std::shared_ptr<const cluster_hub>& hub) {
  if (key_record none; cell.is_stored()) return void(edit(none));
  const detail::life_mark* const mark = detail::key_watches::mark_of(cell);
  detail::key_extras& extras = cell.more();
  key_record record{.bytes = std::move(extras.bytes),
                    .timers = std::move(extras.timers),
                    .version = extras.version,
                    .life = mark != nullptr ? mark->life.load() : 0};
  const key_edit change = edit(record);
  extras.bytes = std::move(record.bytes);
  extras.timers = std::move(record.timers);
  if (change == key_edit::change_timers) ++extras.version;
  if (change == key_edit::replace) replace_state(cell, record, effects, hub);
  if (change != key_edit::erase && change != key_edit::remove) return;
  const end_reason reason =
      change == key_edit::erase ? end_reason::finished : end_reason::node_gone;
  cell.keys().lifecycle().end(cell, {reason, false}, effects);
}

/// Null unless the request of another key waits for the call.
std::unique_ptr<wire::KeyHold> waiter_of(const key_request& call) {
  if (call.awaiting) return key_hold_of(*call.awaiting);
  const wire::KeyHold* const remote = remote_waiter_of(call);
  return remote != nullptr ? std::make_unique<wire::KeyHold>(*remote) : nullptr;
}

// One that lacks its response still does not run again.
void write_requests(std::vector<detail::remembered_request> requests, time_point now,
                    std::size_t max_bytes, wire::KeyHandover& leaving) {
  constexpr std::size_t bytes_of_fields = 32;
  std::size_t bytes = 0;
  for (detail::remembered_request& each : requests | std::views::reverse) {
    bytes += each.key.size() + bytes_of_fields;
    if (bytes > max_bytes) return;
    wire::KeyHandover::Request& written = *leaving.add_requests();
    written.set_key(std::move(each.key));
    written.set_hash(each.request_hash);
    written.set_age_ms(static_cast<std::uint64_t>(std::max(duration{0}, now - each.arrival) /
                                                  std::chrono::milliseconds(1)));
    if (!each.encoded || bytes + each.encoded->size() > max_bytes / 2) continue;
    bytes += each.encoded->size();
    written.set_response(*std::move(each.encoded));
  }
}

detail::remembered_request read_request(const wire::KeyHandover::Request& moved, time_point now) {
  constexpr std::uint64_t max_age_ms =
      detail::remembered_requests::max_age / std::chrono::milliseconds(1);
  return {.key = moved.key(),
          .request_hash = moved.hash(),
          .arrival = now - std::chrono::milliseconds(std::min(moved.age_ms(), max_age_ms)),
          .has_succeeded = true,
          .encoded = moved.has_response() ? std::optional(moved.response()) : std::nullopt};
}

class node_memory final : public key_memory {
 public:
  node_memory(std::shared_ptr<stored_key_home> home, std::shared_ptr<const cluster_hub> hub,
              local_actors& actors)
      : home_(std::move(home)), hub_(std::move(hub)), actors_(actors) {}

  void call(arriving_call&& arriving, reply_callback done) override {
    actors_.call(std::move(arriving), std::move(done));
  }
  void edit_in_turn(const std::string& key, time_point deadline, key_editor edit,
                    std::function<void(bool)> done) override {
    detail::run_in_turn(*keys_, key,
                        {[edit = std::move(edit), hub = hub_, deadline,
                          outcome = std::make_shared<command_outcome>(actor_, std::move(done))](
                             entity_cell& cell, key_effects& effects) {
                          if (cell.keys().now() >= deadline) return;
                          apply_editor(edit, cell, effects, hub);
                          outcome->has_run = true;
                        }});
  }
  bool edit_now(const std::string& key, const key_editor& edit) override {
    const detail::key_command command{
        [&](entity_cell& cell, key_effects& effects) { apply_editor(edit, cell, effects, hub_); }};
    if (detail::run_if_idle(*keys_, key, command)) return true;
    if (keys_->now() < hub_->desired()->move_deadline) return false;
    detail::free_for_move(*keys_, key);
    return detail::run_if_idle(*keys_, key, command);
  }
  [[nodiscard]] std::unique_ptr<loaded_key> load(const std::string& key, key_load stored) override {
    return load_stored_key(home_, key, std::move(stored));
  }
  void with_admission(const std::function<void(key_admission&)>& use) override {
    shared_->with_admission(use);
  }
  void set_rules(key_admission::rules next) override {
    shared_->set_rules(std::move(next));
    detail::set_key_gate(*keys_, std::bind_front(&clustered_keys::admit, shared_));
  }
  void admit_calls_until(time_point end) override { keys_->gate().close_at(end); }

  void clear() override { detail::clear_keys(*keys_); }
  void clear(const std::string& key) override { detail::clear_key(*keys_, key); }
  [[nodiscard]] bool exists(const std::string& key) override {
    bool is_found = false;
    detail::inspect_key(*keys_, key,
                        [&](const entity_cell& cell) { is_found = !cell.is_stored(); });
    return is_found;
  }
  [[nodiscard]] std::optional<std::uint64_t> version_of(const std::string& key) override {
    std::optional<std::uint64_t> version;
    detail::inspect_key(*keys_, key, [&](const entity_cell& cell) {
      if (cell.has_bytes() && !cell.is_stored()) version = cell.extras->version;
    });
    return version;
  }
  [[nodiscard]] detail::key_timers timers_of(const std::string& key) override {
    detail::key_timers timers;
    detail::inspect_key(*keys_, key, [&](const entity_cell& cell) {
      if (cell.has_timers() && !cell.is_stored()) timers = cell.extras->timers;
    });
    return timers;
  }
  void copy_requests(wire::KeyHandover& leaving, std::size_t max_bytes) override {
    write_requests(keys_->remembered().successes_of(leaving.key()), keys_->now(), max_bytes,
                   leaving);
  }
  void add_requests(const wire::KeyHandover& arriving) override {
    for (const wire::KeyHandover::Request& each : arriving.requests() | std::views::reverse)
      keys_->remembered().add(arriving.key(), read_request(each, keys_->now()));
  }
  [[nodiscard]] std::size_t size() override { return keys_->lifecycle().alive(); }

  void for_each(key_slice slice, const key_visitor& visit) override {
    keys_->directory().for_each(slice.index, slice.count, [&](const entity_cell& cell) {
      const std::lock_guard hold(cell.lock);
      if (!cell.exists()) return;
      visit({.name = cell.name,
             .has_state = cell.has_bytes(),
             .is_stored = cell.is_stored(),
             .waiting = cell.mailbox.waiting(),
             .busy_time = cell.extras ? cell.extras->busy_time : duration{0},
             .timers = cell.has_timers() ? &cell.extras->timers : nullptr});
    });
  }

  [[nodiscard]] key_waits waits_at(const std::string& key) override {
    key_waits waits;
    const auto calls = std::make_shared<call_list>(calls_at(key, waits.hold));
    for (const std::shared_ptr<key_request>& each : *calls) {
      if (const auto waiter = waiter_of(*each)) waits.waiters.push_back(*waiter);
    }
    if (!calls->empty()) detail::run_off_links([calls] { calls->clear(); });
    return waits;
  }

  bool reject_waiter(const std::string& key, const wire::KeyHold& waiter,
                     const error& reason) override {
    std::uint64_t hold = 0;
    const auto calls = std::make_shared<call_list>(calls_at(key, hold));
    const auto found = std::ranges::find_if(*calls, [&](const std::shared_ptr<key_request>& each) {
      const auto its_waiter = waiter_of(*each);
      return each->reached == key_request::stage::waiting && its_waiter &&
             is_same_hold(*its_waiter, waiter);
    });
    key_request* const chosen = found == calls->end() ? nullptr : found->get();
    detail::run_off_links([keys = keys_, calls, chosen, reason] {
      if (chosen != nullptr) keys->requests().interrupt_waiting(*chosen, reason);
      calls->clear();
    });
    return chosen != nullptr;
  }

  [[nodiscard]] std::map<std::string, key_news> take_news() override {
    return shared_->take_news();
  }
  void call_at_urgent_news(std::function<void()> read) override {
    shared_->call_at_urgent_news([actor = actor_, read = std::move(read)] {
      post_to(actor, {[read](cluster_state&) { read(); }});
    });
  }

 private:
  // They have messages of the program, and so must end off the links.
  using call_list = std::vector<std::shared_ptr<key_request>>;

  /// The call that has the key, and those in its mailbox, if other keys may wait for them.
  [[nodiscard]] call_list calls_at(const std::string& key, std::uint64_t& hold) const {
    call_list calls;
    const auto add = [&](key_request& call) {
      if (call.awaiting || remote_waiter_of(call) != nullptr) calls.push_back(call.self);
    };
    detail::inspect_key(*keys_, key, [&](const entity_cell& cell) {
      if (cell.holder == nullptr) return;
      hold = cell.holder->hold;
      if (cell.holder->is_call()) add(*cell.holder);
      const detail::waiting_calls* const waiting = cell.mailbox.calls();
      for (detail::mailbox_call* each = waiting != nullptr ? waiting->list.first() : nullptr;
           each != nullptr; each = each->next_call)
        add(detail::call_of(*each));
    });
    return calls;
  }

  const std::shared_ptr<stored_key_home> home_;
  const std::shared_ptr<detail::local_keys> keys_ = home_->service->all_keys;
  const std::shared_ptr<clustered_keys> shared_ = home_->service->keys_in_cluster;
  const caf::actor_addr actor_ = home_->actor;
  const std::shared_ptr<const cluster_hub> hub_;
  local_actors& actors_;
};

}  // namespace

std::unique_ptr<key_memory> make_node_memory(std::shared_ptr<stored_key_home> home,
                                             std::shared_ptr<const cluster_hub> hub,
                                             local_actors& actors) {
  return std::make_unique<node_memory>(std::move(home), std::move(hub), actors);
}

}  // namespace troupe::cluster
