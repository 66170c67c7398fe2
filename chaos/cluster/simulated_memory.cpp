#include "chaos/cluster/simulated_memory.hpp"

namespace troupe::chaos {

using cluster::key_edit;
using cluster::wire::Reply;

class simulated_memory::stored_key final : public cluster::loaded_key {
 public:
  stored_key(simulated_memory& memory, cell_ptr key, cluster::turn_callback on_timer_end)
      : memory_(memory), key_(std::move(key)), on_timer_end_(std::move(on_timer_end)) {}
  ~stored_key() override { stored_key::clear(); }
  stored_key(const stored_key&) = delete;
  stored_key& operator=(const stored_key&) = delete;

  void call(std::shared_ptr<const cluster::arriving_call> arriving,
            cluster::turn_callback done) override {
    memory_.push(key_, {*arriving, std::move(done)});
  }
  [[nodiscard]] bool ring() override {
    memory_.reply_later(on_timer_end_, {});
    return !key_->is_cleared;
  }
  void hold(std::function<void(bool)> done) override {
    memory_.push(key_,
                 {.arrived = {},
                  .done = [done = std::move(done)](
                              const Reply& reply,
                              const cluster::key_turn& /*turn*/) { done(!reply.misrouted()); },
                  .edit = [](cluster::key_record&) { return key_edit::none; }});
  }
  [[nodiscard]] bool use(const std::function<void(cluster::key_record&)>& function) override {
    if (!key_->is_cleared) function(key_->record);
    return !key_->is_cleared;
  }
  void release() override {
    key_->is_held = false;
    if (!key_->is_cleared && !key_->mailbox.empty()) memory_.run_first(key_);
  }
  void clear() override {
    if (!key_->is_cleared) memory_.remove(key_);
  }
  void confirm(std::uint64_t /*version*/, const cluster::turn_outputs& /*outputs*/,
               std::function<void()> done) override {
    done();
  }

 private:
  simulated_memory& memory_;
  const cell_ptr key_;
  const cluster::turn_callback on_timer_end_;
};

void simulated_memory::reply_later(cluster::turn_callback done, Reply reply,
                                   cluster::key_turn turn) const {
  deps_.post([done = std::move(done), reply = std::move(reply), turn = std::move(turn)]() mutable {
    done(std::move(reply), std::move(turn));
  });
}

std::unique_ptr<cluster::loaded_key> simulated_memory::load(const std::string& key,
                                                            cluster::key_load stored) {
  const auto loaded = std::make_shared<cell>(
      cell{.name = key, .record = std::move(stored.record), .is_stored = true});
  loaded->is_cleared = !keys_.try_emplace(key, loaded).second;
  stored_ += loaded->is_cleared ? 0U : 1U;
  deps_.post(std::bind_front(std::move(stored.done), !loaded->is_cleared));
  return std::make_unique<stored_key>(*this, loaded, std::move(stored.on_timer_end));
}

simulated_memory::cell_ptr simulated_memory::find_unstored(const std::string& key) const {
  const auto found = keys_.find(key);
  return found == keys_.end() || found->second->is_stored ? nullptr : found->second;
}

simulated_memory::cell_ptr simulated_memory::find_or_add(const std::string& key) {
  cell_ptr& found = keys_[key];
  if (!found) found = std::make_shared<cell>(cell{key});
  return found;
}

void simulated_memory::call(cluster::arriving_call&& arriving, cluster::reply_callback done) {
  const std::string key = arriving.call.key();
  submit(key, {std::move(arriving),
               [done = std::move(done)](Reply&& reply, const cluster::key_turn& /*turn*/) {
                 done(std::move(reply));
               }});
}

void simulated_memory::edit_in_turn(const std::string& key, time_point deadline,
                                    cluster::key_editor edit, std::function<void(bool)> done) {
  submit(key, {.arrived = {{}, deadline},
               .done = [done = std::move(done)](
                           const Reply& reply,
                           const cluster::key_turn& /*turn*/) { done(!reply.misrouted()); },
               .edit = std::move(edit)});
}

void simulated_memory::submit(const std::string& key, message next) {
  if (deps_.context.now >= admits_until_ ||
      !admission_.admit(key, version_of(key).has_value(), !next.arrived.call.needs_state())) {
    if (admission_.has_wanted()) deps_.post(read_news_);
    return reply_later(std::move(next.done), cluster::misrouted(cluster::moving_key().text));
  }
  push(find_or_add(key), std::move(next));
}

void simulated_memory::push(const cell_ptr& key, message next) {
  if (key->is_cleared)
    return reply_later(std::move(next.done), cluster::misrouted("the node has lost the key"));
  key->mailbox.push_back(std::move(next));
  if (key->mailbox.size() == 1 && !key->is_held) run_first(key);
}

void simulated_memory::run_first(const cell_ptr& key) {
  message& first = key->mailbox.front();
  const cluster::wire::Call& call = first.arrived.call;
  const time_point deadline = first.arrived.deadline;
  const time_point start = deps_.context.now;
  if (first.edit) {
    apply(*key, first.edit);
    return end_first(key, {}, {.holds_key = key->is_stored});
  }
  if (first.arrived.cancel.stop_requested())
    return end_first(key, cluster::rejected({errc::cancelled, "the call was cancelled"}));
  if (deadline <= start)
    return end_first(key, cluster::rejected({errc::deadline_exceeded, "the key was busy"}));
  if (call.needs_state() && !key->record.bytes)
    return end_first(key, cluster::rejected(unwanted_notice()));
  deps_.run(call, deadline, {.bytes = key->record.bytes},
            [this, key, start](Reply&& reply, cluster::key_turn&& turn) {
              if (key->is_cleared) return;
              key->busy_time += deps_.context.now - start;
              if (key->is_stored) return end_first(key, std::move(reply), std::move(turn));
              key->record.version += turn.changed.bytes ? 1U : 0U;
              if (turn.changed.bytes) key->record.bytes = std::move(turn.changed.bytes);
              end_first(key, std::move(reply));
            });
}

void simulated_memory::end_first(const cell_ptr& key, Reply reply, cluster::key_turn turn) {
  if (const error problem = cluster::error_in(reply); cluster::is_failure_of_key(problem))
    news_[key->name] = {news_[key->name].failures + 1, problem.code};
  key->is_held = turn.holds_key;
  reply_later(std::move(key->mailbox.front().done), std::move(reply), std::move(turn));
  key->mailbox.pop_front();
  if (!key->mailbox.empty() && !key->is_held) return run_first(key);
  if (!key->record.bytes && !key->is_stored) keys_.erase(key->name);
}

void simulated_memory::apply(cell& key, const cluster::key_editor& edit) {
  const key_edit change = edit(key.record);
  if (change == key_edit::erase && key.record.bytes)
    admission_.note_end(key.name, key.record.version);
  if (change == key_edit::erase || change == key_edit::remove) key.record = {};
}

bool simulated_memory::edit_now(const std::string& key, const cluster::key_editor& edit) {
  const cell_ptr target = find_or_add(key);
  if (!target->mailbox.empty()) return false;
  if (cluster::key_record none; target->is_stored) return edit(none), true;
  apply(*target, edit);
  if (!target->record.bytes) keys_.erase(key);
  return true;
}

void simulated_memory::clear() {
  while (!keys_.empty()) remove(cell_ptr(keys_.begin()->second));
}

void simulated_memory::clear(const std::string& key) {
  if (const cell_ptr found = find_unstored(key)) remove(found);
}

void simulated_memory::remove(const cell_ptr& key) {
  keys_.erase(key->name);
  stored_ -= key->is_stored ? 1U : 0U;
  key->is_cleared = true;
  bool has_begun = !key->is_held;
  for (message& each : std::exchange(key->mailbox, {})) {
    reply_later(std::move(each.done),
                std::exchange(has_begun, false)
                    ? cluster::failure({errc::unavailable, "the node has lost the key"})
                    : cluster::misrouted("the node has lost the key"));
  }
}

std::optional<std::uint64_t> simulated_memory::version_of(const std::string& key) {
  const cell_ptr found = find_unstored(key);
  if (!found || !found->record.bytes) return std::nullopt;
  return found->record.version;
}

void simulated_memory::for_each(cluster::key_slice slice, const cluster::key_visitor& visit) {
  for (const auto& [name, key] : keys_) {
    if (cluster::stable_hash(name) % slice.count != slice.index) continue;
    visit({.name = name,
           .has_state = key->record.bytes.has_value(),
           .is_stored = key->is_stored,
           .waiting = key->mailbox.size() - (key->is_held || key->mailbox.empty() ? 0 : 1),
           .busy_time = key->busy_time});
  }
}

}  // namespace troupe::chaos
