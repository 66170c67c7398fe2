#include "chaos/cluster/simulated_memory.hpp"

namespace troupe::chaos {

using cluster::key_edit;
using cluster::wire::Reply;

void simulated_memory::reply_later(cluster::reply_callback done, Reply reply) const {
  deps_.post(
      [done = std::move(done), reply = std::move(reply)]() mutable { done(std::move(reply)); });
}

simulated_memory::cell_ptr simulated_memory::find_or_add(const std::string& key) {
  cell_ptr& found = keys_[key];
  if (!found) found = std::make_shared<cell>(cell{key});
  return found;
}

void simulated_memory::call(cluster::arriving_call&& arriving, cluster::reply_callback done) {
  const std::string key = arriving.call.key();
  submit(key, {std::move(arriving), std::move(done)});
}

void simulated_memory::edit_in_turn(const std::string& key, time_point deadline,
                                    cluster::key_editor edit, std::function<void(bool)> done) {
  submit(key, {.arrived = {{}, deadline},
               .done = [done = std::move(done)](const Reply& reply) { done(!reply.misrouted()); },
               .edit = std::move(edit)});
}

void simulated_memory::submit(const std::string& key, message next) {
  if (!admission_.admit(key, version_of(key).has_value(), !next.arrived.call.needs_state())) {
    if (admission_.has_wanted()) deps_.post(read_news_);
    return reply_later(std::move(next.done), cluster::misrouted(cluster::moving_key().text));
  }
  const cell_ptr target = find_or_add(key);
  target->mailbox.push_back(std::move(next));
  if (target->mailbox.size() == 1) run_first(target);
}

void simulated_memory::run_first(const cell_ptr& key) {
  message& first = key->mailbox.front();
  auto& [call, deadline, cancel] = first.arrived;
  const time_point start = deps_.context.now;
  if (first.edit) {
    apply(*key, first.edit);
    return end_first(key, {});
  }
  if (cancel.stop_requested())
    return end_first(key, cluster::rejected({errc::cancelled, "the call was cancelled"}));
  if (deadline <= start)
    return end_first(key, cluster::rejected({errc::deadline_exceeded, "the key was busy"}));
  if (call.needs_state() && !key->record.bytes)
    return end_first(key, cluster::rejected(unwanted_notice()));
  deps_.services.execute(std::move(call), deadline, {.bytes = key->record.bytes}, {},
                         [this, key, start](Reply&& reply, cluster::key_state&& changed) {
                           if (key->is_cleared) return;
                           key->busy_time += deps_.context.now - start;
                           key->record.version += changed.bytes ? 1U : 0U;
                           if (changed.bytes) key->record.bytes = std::move(changed.bytes);
                           end_first(key, std::move(reply));
                         });
}

void simulated_memory::end_first(const cell_ptr& key, Reply reply) {
  if (const error problem = cluster::error_in(reply); cluster::is_failure_of_key(problem))
    news_[key->name] = {news_[key->name].failures + 1, problem.code};
  reply_later(std::move(key->mailbox.front().done), std::move(reply));
  key->mailbox.pop_front();
  if (!key->mailbox.empty()) return run_first(key);
  if (!key->record.bytes) keys_.erase(key->name);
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
  apply(*target, edit);
  if (!target->record.bytes) keys_.erase(key);
  return true;
}

void simulated_memory::clear() {
  while (!keys_.empty()) clear(std::string(keys_.begin()->first));
}

void simulated_memory::clear(const std::string& key) {
  const auto found = keys_.extract(key);
  if (!found) return;
  cell& ended = *found.mapped();
  ended.is_cleared = true;
  for (message& each : ended.mailbox) {
    reply_later(std::move(each.done),
                &each == &ended.mailbox.front()
                    ? cluster::failure({errc::unavailable, "the node has lost the key"})
                    : cluster::misrouted("the node has lost the key"));
  }
}

std::optional<std::uint64_t> simulated_memory::version_of(const std::string& key) {
  const auto found = keys_.find(key);
  if (found == keys_.end() || !found->second->record.bytes) return std::nullopt;
  return found->second->record.version;
}

void simulated_memory::for_each(cluster::key_slice slice, const cluster::key_visitor& visit) {
  for (const auto& [name, key] : keys_) {
    if (cluster::stable_hash(name) % slice.count != slice.index) continue;
    visit({.name = name,
           .has_state = key->record.bytes.has_value(),
           .waiting = key->mailbox.size() - std::min<std::size_t>(key->mailbox.size(), 1),
           .busy_time = key->busy_time});
  }
}

}  // namespace troupe::chaos
