#include "runtime/store/heartbeat_worker.hpp"

#include "runtime/store/heartbeats.hpp"

namespace troupe::store {

// The store logs and counts its outages itself.
void heartbeat_worker::tick() {
  retry_.cancel();
  if (state_->is_leaving || !store_.exists()) return;
  if (node_.has_started()) {
    const bool has_failed = static_cast<bool>(beat());
    state_->is_cut_off = has_failed;
    if (!has_failed) return state_->is_listed.store(true);
  }
  retry_ = timers_.after(store_watcher::period, [this](call_context&) { tick(); });
}

// A writer that throws spoils the transaction, so it gets one of its own until it works again.
error heartbeat_worker::beat() {
  const auto writers = state_->writers.get();
  const present_node self{state_->id, node_.name()};
  std::optional<std::size_t> running;
  error problem = write([&](sql_connection& connection) {
    write_heartbeat(connection, self);
    for (std::size_t index = 0; index < writers->size(); ++index) {
      running = index;
      if ((*writers)[index] && !failing_.contains(index)) (*writers)[index](connection);
    }
    running.reset();
  });
  if (running && (problem.code == errc::bad_input || problem.code == errc::crashed)) {
    node_.parts.log.error("store_heartbeat_failed", {{"reason", problem.text}});
    failing_.insert(*running);
    return beat();
  }
  if (!problem)
    std::erase_if(failing_, [&](std::size_t index) { return !write((*writers)[index]); });
  return problem;
}

// The writers belong to modules, which end with the node. It does not wait for a database that hangs.
error heartbeat_worker::write(const std::function<void(sql_connection&)>& work) const {
  return store_.transaction([&](sql_connection& connection) {
    if (!state_->is_leaving && !stop_.stop_requested()) work(connection);
  });
}

// If this fails, the last heartbeat runs out by itself.
void heartbeat_worker::operator()(const last_heartbeat& /*notice*/) const {
  static_cast<void>(store_.transaction(
      [this](sql_connection& connection) { remove_heartbeat(connection, state_->id); }));
}

}  // namespace troupe::store
