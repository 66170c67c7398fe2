#pragma once

#include <unordered_map>
#include <unordered_set>

#include "runtime/service/keys/key_steps.hpp"

namespace troupe::detail {

/// The keys of one service from their beginning to their end: their states, timers and watches. It knows no messages.
class key_cells {
 public:
  /// Since it may throw, the table keeps each hash. With `std::hash`, it would also search small tables key by key.
  struct name_hash {
    std::size_t operator()(const std::string& name) const { return std::hash<std::string>()(name); }
  };
  using table = std::unordered_map<std::string, key_cell, name_hash>;
  using watcher_set = std::unordered_set<std::shared_ptr<service_client>>;

  key_cells(std::string service, const key_setup& setup)
      : service_(std::move(service)), setup_(setup) {}

  /// Null for an unknown key.
  [[nodiscard]] key_cell* find(const std::string& name) {
    if (latest_ != nullptr && !latest_->mailbox.empty() && *latest_->name == name) return latest_;
    const auto found = cells_.find(name);
    return latest_ = found == cells_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] const key_cell* find(const std::string& name) const {
    const auto found = cells_.find(name);
    return found == cells_.end() ? nullptr : &found->second;
  }
  key_cell& find_or_add(const std::string& name);
  [[nodiscard]] table& all() noexcept { return cells_; }
  [[nodiscard]] const table& all() const noexcept { return cells_; }
  [[nodiscard]] std::size_t alive() const noexcept { return alive_; }
  [[nodiscard]] const std::string& service() const noexcept { return service_; }

  /// Whether such a message may begin a key that is not alive.
  [[nodiscard]] error check_beginning(message_kind kind) const;
  /// The worker leaves with the state, so one that fails or is late is never used again. What is saved stays here too.
  void lend(key_cell& cell, key_state& state);
  [[nodiscard]] key_contents lend_to_cluster(key_cell& cell);
  /// Exchanges the two states. Without a worker and without bytes, the key ends.
  void store(key_cell& cell, key_state& state, key_steps& steps);
  /// The key loses all but its messages, and its watchers are notified.
  void end(key_cell& cell, key_steps& steps);
  /// For a key that is not busy: sets its alarm, or removes the cell.
  void rest(key_cell& cell, key_steps& steps);
  void clear(key_steps& steps);

  /// Takes over `added` unless it returns an error. See `local_keys::watch`.
  [[nodiscard]] error watch(const std::string& name, key_watch& added, bool is_new,
                            key_steps& steps);

  /// All watchers, or none unless there were enough calls of `watch` since the last search to pay for one.
  [[nodiscard]] watcher_set watchers_to_check();
  /// Returns their watches.
  [[nodiscard]] std::vector<key_watch> forget_watchers(const watcher_set& gone);

  /// The earliest timer of the key if it is due, and else null.
  [[nodiscard]] key_timers::value_type* due_timer(key_cell& cell, time_point now) const;
  /// Returns whether that timer will come again.
  [[nodiscard]] bool retry_timer(key_cell& cell, const error& problem, key_steps& steps) const;
  /// When the first alarm of a key with timers rings.
  [[nodiscard]] time_point next_timer() const;
  /// Takes a key whose alarm is due out of the schedule. Returns null if there is none.
  [[nodiscard]] key_cell* take_due(key_steps& steps);

 private:
  void set_alarm(key_cell& cell, time_point due, key_steps& steps);

  const std::string service_;
  const key_setup& setup_;
  table cells_;
  key_cell* latest_ = nullptr;  // spares a burst for one key the search
  key_schedule schedule_;       // An alarm may be early, so that most messages leave it alone.
  std::size_t alive_ = 0;
  std::size_t watches_ = 0;
  std::size_t watches_since_search_ = 0;
};

}  // namespace troupe::detail
