#pragma once

#include "actors/cluster/entities/stored_key.hpp"
#include "messages/usual_time.hpp"

namespace troupe::cluster {

class stored_keys;

/// Callers must be able to tell a slow store from a slow handler.
[[nodiscard]] error as_error_of_store(error reason);

/// Brings the turns of stored keys into the store, and then lets their replies go.
///
/// A turn is *accepted* when its change is in the record of its key. The key goes on after the commit, or with
/// `pipelined_commits` at once. Then the turns that end during a write share the next, and fail if that write does.
/// An error of a handler may follow from the state, too. So it waits for a write, which shows that the state was the latest.
///
/// `stored_keys::advance` must follow each function.
class key_commits {
 public:
  /// A former owner must not repeat a send after the rows by which its receiver knows it have expired.
  static constexpr duration claim_trust_time = vacant_key_retention / 6;

  /// With `pipelined_commits`, a write waits for the messages in the mailbox while their turns are quick, within these limits.
  static constexpr duration max_gap_of_turns = std::chrono::milliseconds(1);
  static constexpr duration max_gather_time = std::chrono::milliseconds(5);
  static constexpr std::size_t max_gathered_turns = 32;

  explicit key_commits(stored_keys& keys) : keys_(keys) {}

  /// For a message that has left the mailbox.
  void end_turn(const key_ptr& key, const request_ptr& request, wire::Reply&& reply,
                key_turn&& turn);
  /// For a key that the request holds. A state without bytes changes nothing.
  void accept(const key_ptr& key, const request_ptr& request, wire::Reply&& reply, key_state state);
  /// Returns the reply if the key cannot take this state.
  [[nodiscard]] std::optional<wire::Reply> check_change(stored_key& key, const key_state& state,
                                                        const stored_request& request) const;
  void keep_up(const key_ptr& key, const request_ptr& request);
  /// The reply waits for the next commit.
  static void add(stored_key& key, key_commit::need work, const request_ptr& request,
                  wire::Reply&& reply);
  /// For a reply that rests on earlier commits, which no later owner can undo.
  void confirm_generation(const key_ptr& key, const request_ptr& request, wire::Reply&& reply);

  /// Begins the next request of the key to the store, unless one runs.
  void begin(const key_ptr& key);
  /// To be called at `cluster_context::keys_due`.
  void wake();
  /// For a key that has ended: what has not gone to the store fails.
  void abandon(stored_key& key, const std::string& reason);
  /// Of a write, or 0 if there was none lately.
  [[nodiscard]] duration usual_time() const;

 private:
  /// The request was executed, but has certainly not changed the state.
  [[nodiscard]] wire::Reply uncommitted(const std::string& reason) const;
  void end_without_key(const key_ptr& key, const request_ptr& request, wire::Reply&& reply,
                       bool was_released);
  /// Ends the watch of a notice, and records those that the turn has changed.
  void record_watches(stored_key& key, const stored_request& request, const wire::Reply& reply,
                      const key_turn& turn);
  /// Returns the event to log, or an empty text.
  [[nodiscard]] std::string_view fail_timer(key_claim& claim, detail::key_timers& timers,
                                            const error& problem) const;
  void await_write(stored_key& key, const request_ptr& request, wire::Reply&& reply,
                   bool erases) const;
  /// Whether the next write waits for further turns.
  [[nodiscard]] bool gathers(const key_ptr& key);
  void read_rows(const key_ptr& key, stored_key::row_read wanted);
  [[nodiscard]] bool begin_refill(const key_ptr& key);
  /// Lets out the effects of its requests, and then their replies.
  void confirm(const key_ptr& key, const std::shared_ptr<key_commit>& ended);
  void check_fence(const key_ptr& key);
  void sweep_archive(const std::string& name);
  void write(const key_ptr& key);
  void fail(const key_ptr& key, key_commit& failed, const error& problem, const char* fence_text);

  stored_keys& keys_;
  detail::usual_time commit_time_;
  time_point last_commit_;
  std::vector<key_ptr> gathering_;
};

}  // namespace troupe::cluster
