#pragma once

#include <list>
#include <map>
#include <string>
#include <vector>

#include "actors/cluster/entities/key_rows.hpp"

namespace troupe::cluster {

/// The requests that one stored key has yet to deliver, in one queue for each receiver.
///
///   add --> backlog of the service --> backlog of the receiver --> window --> delivered, or a dead letter
///
/// A send skips each backlog that is empty, if there is room after it. Only the window is in memory, and it has room for
/// the first send of each receiver. The backlog of a service is for the receivers beyond the size of the window.
///
/// A send leaves only when the store has it in the window, and has the dead letters before it.
class key_outbox {
 public:
  using send = wire::KeyTimers::Send;
  using backlog = wire::KeyTimers::Backlog;
  using address = std::pair<std::string, std::string>;  // a service and its key

  struct window_size {
    std::size_t sends = 0;
    std::size_t bytes = 0;
  };
  struct waiting_send {
    send request;
    std::uint64_t commit = 0;  // that it waits for
  };
  struct receiver {
    std::list<waiting_send> window = {};
    backlog rest = {};
    std::size_t batch_size = SIZE_MAX;  // of its next attempt, at most
    // These are about the first send.
    time_point retry = {};
    std::uint32_t failures = 0;
    bool is_open = false;
    bool lacks_room = false;  // A limit of the receiver has rejected the last attempt.

    [[nodiscard]] const send& first() const { return window.front().request; }
  };

  /// Positions begin with the fencing number, so they grow over all claims of the key.
  /// A store that goes back gives such a number out again, so they also depend on its generation.
  key_outbox(const wire::KeyTimers& stored, std::uint64_t fencing, std::int64_t now_ms,
             std::uint64_t generation = 0);

  /// Gives it the next position.
  void add(send request, window_size room);
  void cancel(const address& target);
  void clear();
  /// Removes the first send of the receiver.
  void remove_first(const address& target);
  /// Makes a dead letter of it.
  void give_up_first(const address& target, const std::string& reason, std::int64_t now_ms);
  /// Precedes that if the send may have arrived, so that its receiver recognizes a replay.
  void keep_identity_of_first(receiver& failing);
  void set_reason(receiver& failing, const std::string& reason);
  void add_dead_letter(std::string parked, std::int64_t now_ms);

  /// For operators. They return false if there is no such send. `parked` is the row with the name `id`, or null.
  bool retry(const std::string& id, const send* parked);
  bool drop(const std::string& id, const send* parked);
  void delete_row(const std::string& name);

  /// The names of the next rows of those backlogs that can move on.
  [[nodiscard]] std::vector<std::string> rows_to_read(window_size room) const;
  /// Takes what the store has of these, which no write may have changed since the read began. After an error the outbox must be read anew.
  [[nodiscard]] error refill(const std::vector<std::string>& names, const key_rows& rows,
                             window_size room);

  /// Returns the row `timers` with `work` and the window, and puts all other changes into the write.
  /// `confirm` follows its success, and after a failure the outbox must be read anew.
  [[nodiscard]] std::string save(std::string_view service, wire::KeyTimers work,
                                 store_request& write);
  void confirm() noexcept { confirmed_commits_ = begun_commits_; }
  void mark_as_changed() noexcept { has_changes_ = true; }

  /// Those whose first send may leave at their time. They are valid until the next change.
  [[nodiscard]] std::vector<receiver*> free_receivers();
  /// For one of these: its first send, and those that may leave with it.
  [[nodiscard]] std::vector<const send*> next_sends(const receiver& target,
                                                    std::size_t max_count) const;
  /// Returns null unless the first send of that receiver has this position.
  [[nodiscard]] receiver* find(const address& target, std::uint64_t position);

  /// Whether something waits for a refill or a write.
  [[nodiscard]] bool is_held_up(window_size room) const;
  /// Whether a send would be repeated if the key left the memory now.
  [[nodiscard]] bool is_delivering() const;
  [[nodiscard]] const std::map<address, receiver>& receivers() const noexcept { return receivers_; }
  [[nodiscard]] bool has_changes() const noexcept { return has_changes_; }
  [[nodiscard]] bool is_idle() const noexcept {
    return receivers_.empty() && services_.empty() && discarded_.empty() && !has_changes_;
  }
  /// With the backlogs, but without what the cancellations among `sends` remove.
  [[nodiscard]] std::uint64_t size(const std::vector<detail::key_send>& sends = {}) const;
  [[nodiscard]] std::size_t window_bytes() const noexcept { return used_.bytes; }

 private:
  [[nodiscard]] bool takes_receiver_of(const std::string& service, window_size room) const;
  [[nodiscard]] bool takes_next_of(const backlog& queue, const send& request,
                                   window_size room) const;
  void add_to_receiver(send request, window_size room);
  void add_to_window(receiver& target, send request);
  void add_to_backlog(backlog& queue, backlog::Kind kind, send request);
  void remove_from_window(receiver& target, std::list<waiting_send>::iterator position);
  [[nodiscard]] error refill_from(backlog& queue, const std::vector<std::string>& names,
                                  const key_rows& rows, window_size room);
  [[nodiscard]] backlog* backlog_with(const std::string& row, const send& request);
  void discard(backlog queue);
  void remove_empty_queues();

  std::map<address, receiver> receivers_;
  std::map<std::string, backlog> services_;
  std::vector<backlog> discarded_;
  window_size used_;
  std::uint64_t last_position_;
  key_rows added_rows_;
  std::vector<std::string> deleted_rows_;
  std::uint64_t begun_commits_ = 0;
  std::uint64_t confirmed_commits_ = 0;
  bool has_changes_ = false;
};

/// The error of a handler that sends although its key is not stored.
[[nodiscard]] error missing_outbox();

}  // namespace troupe::cluster
