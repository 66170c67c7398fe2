#pragma once

#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "actors/cluster/entities/key_claim.hpp"

namespace troupe::cluster {

enum class turn_kind : std::uint8_t {
  call,
  timer,  // the next one that is due
  upkeep  // loads a stored key, refills its outbox and writes what has changed
};

/// A request to a stored key, from its arrival to its reply.
struct stored_request {
  turn_kind kind = turn_kind::call;
  arriving_call arrived = {
      .call = {}, .deadline = time_point::max()};  // It does not change once it is in the mailbox.
  reply_callback done = {};
  request_identity identity = {};
  bool is_accepted = true;  // It stems from a timer or a send, which was confirmed long ago.
  bool is_background = true;
  bool is_open = false;  // see `stored_key::open`
  bool has_only_read = false;
};
using request_ptr = std::shared_ptr<stored_request>;

/// Replies that wait for the store.
struct key_commit {
  enum class need : std::uint8_t { nothing, fence, write };

  need work = need::nothing;  // `fence` only reads whether the claim is still the latest.
  std::vector<std::pair<request_ptr, wire::Reply>> replies = {};
  turn_outputs outputs = {};
  bool has_refilled = false;  // the outbox
  time_point first_turn = time_point::max();
};

/// What the cluster keeps of a stored key, for one claim. The key itself, with its state, mailbox and timers, is `memory`.
///
///   unclaimed -> loading -> serving -> ended
///
/// Any failed write ends it, because only a new claim shows what the store has.
struct stored_key {
  enum class stage : std::uint8_t { unclaimed, loading, serving, ended };
  struct due_timer {
    std::uint32_t attempts = 0;
    bool has_reason = false;
  };
  struct row_read {
    std::vector<std::string> names;
    std::function<void(const result<key_rows>&)> done;
  };

  [[nodiscard]] bool is_serving() const noexcept { return reached == stage::serving; }
  [[nodiscard]] bool has_commit() const noexcept {
    return running != key_commit::need::nothing || read || next.work != key_commit::need::nothing;
  }
  [[nodiscard]] bool has_write() const noexcept {
    return running == key_commit::need::write || next.work == key_commit::need::write;
  }
  [[nodiscard]] bool is_busy() const noexcept {
    return reached == stage::loading || open > 0 || !arrivals.empty() || has_commit();
  }
  [[nodiscard]] bool is_delivering() const { return is_serving() && claim->outbox.is_delivering(); }

  std::string name;
  stage reached = stage::unclaimed;
  bool is_looking_up = false;               // see `look_up_arrivals`
  std::unique_ptr<key_claim> claim = {};    // from the store's response on
  std::unique_ptr<loaded_key> memory = {};  // likewise, until its last write has ended

  std::list<request_ptr> arrivals = {};  // They wait for the claim, or for a lookup.
  std::map<std::uint64_t, std::uint64_t> last_sequences =
      {};  // that have arrived, by their senders
  std::list<request_ptr> repetitions =
      {};                // They wait for an open request with one of their marks.
  std::size_t open = 0;  // requests that were admitted, until their reply or release
  std::multiset<request_identity::mark> open_marks = {};
  bool is_held = false;     // Its mailbox waits for `loaded_key::release`,
  request_ptr holder = {};  // and that for the reply to this one.

  // One request to the store runs at a time, and what ends meanwhile shares the next.
  key_commit::need running = key_commit::need::nothing;  // `fence` stands for any read.
  bool has_quick_turns = false;  // These three are for `key_commits::gathers`.
  bool awaits_wake = false;
  time_point last_turn = {};
  key_commit next = {};
  std::optional<row_read> read = {};  // of an order; it goes first

  std::optional<due_timer> due = {};
  request_ptr ringing = {};   // a timer that waits in the mailbox, or runs
  bool awaits_timer = false;  // These two belong to `deliveries`.
  bool awaits_upkeep = false;

  std::size_t counted_bytes = 0;  // of the claim
  time_point used = {};
  std::list<std::shared_ptr<stored_key>>::iterator position = {};  // in the order of use
};
using key_ptr = std::shared_ptr<stored_key>;

}  // namespace troupe::cluster
