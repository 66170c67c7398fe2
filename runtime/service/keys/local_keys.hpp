#pragma once

#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/keys/key_ledger.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// The keys of one service in the memory of one node (docs/decisions/0083-the-key-is-the-light-actor.md). It locks their
/// `key_ledger`, and executes what that decides: each turn of a key is a call to the runners of the service.
///
/// Thread-safe. It has a lock because senders cannot wait for a message. No code of the program runs under it.
class local_keys final : public watched_calls, public std::enable_shared_from_this<local_keys> {
 public:
  struct dependencies {
    std::string path;
    std::shared_ptr<const key_setup> setup;
    std::shared_ptr<service_host> host;
    std::shared_ptr<routed_service_client> runners;
    std::shared_ptr<open_request_count> open_in_node;
    logger log;
  };

  local_keys(dependencies deps, const service_options& options);

  /// These two take over their arguments unless they return an error, or `nullopt`: the message is left to the cluster.
  /// The caller has checked the key and the attributes, and the request has its ids. `post` counts its own errors.
  [[nodiscard]] std::optional<error> call(const std::string& key, outgoing_request& request,
                                          key_callback& done);
  [[nodiscard]] std::optional<error> post(const std::string& key, outgoing_request& request,
                                          send_mode mode);
  /// A key that does not exist has ended, unless it `is_new`.
  [[nodiscard]] error watch(const std::string& key, key_watch added, bool is_new);

  /// Calls `decide(ledger, steps)` under the lock, and then executes the steps, but not on the thread of a cluster's links.
  template <class Decide>
  void change(const Decide& decide) {
    key_steps steps(deps_.host->now());
    std::unique_lock hold(lock_);
    decide(ledger_, steps);
    end_decision(hold, steps);
    if (steps.rare || steps.first_turn != nullptr) execute_off_links(std::move(steps));
  }
  /// Returns `read(ledger)`, which runs under the lock.
  template <class Read>
  auto inspect(const Read& read) const {
    const std::lock_guard hold(lock_);
    return read(ledger_);
  }

  /// For a runner: the handler responds later.
  void suspend(key_turn& turn);
  /// For a runner of keys without `save`: the handler has ended, and `turn.state` is what the key has now.
  void end_handler(key_turn& turn);

  /// The actor gets a `wake_atom` when `tick` is due earlier than it has said.
  void attach(const caf::actor& alarm) { alarm_.set(alarm); }
  /// Does what is due, and returns when to call it again.
  time_point tick();
  time_point end_calls(time_point latest_deadline, const error& reason) override;
  /// All keys end, and all messages fail from now on.
  void close();

  /// Its path without "services/".
  [[nodiscard]] const std::string& name() const noexcept { return ledger_.cells().service(); }
  [[nodiscard]] bool has_work() const noexcept { return has_work_; }
  [[nodiscard]] const dependencies& parts() const noexcept { return deps_; }

 private:
  /// Releases the lock.
  void end_decision(std::unique_lock<spin_lock>& hold, key_steps& steps);
  void execute(key_steps& steps);
  void execute_off_links(key_steps&& steps);
  void execute_rare(key_steps::rare_steps& steps);
  void run(key_turn& turn);
  void finish(key_turn& turn, any_result&& response);
  void finish_saved(key_turn& turn, any_result&& response);
  [[nodiscard]] bool pause(key_turn& turn, const error& problem);
  void free_key(key_turn& turn, key_state* changed);
  void fail_call(key_mailboxes::call_id id, const error& reason);
  void respond(key_turn& turn, any_result&& response) const;
  void note_rejection(const std::string& key, const key_message& message,
                      const error& reason) const;
  void note_outcome(const std::string& key, const key_message& message, const error& problem) const;
  [[nodiscard]] key_mailbox make_call(outgoing_request& request, key_callback& done);

  const dependencies deps_;
  const std::uint32_t id_;                                          // see `service_id`
  const std::shared_ptr<watchdog> watchdog_ = deps_.host->watch();  // may be null
  actor_slot alarm_;
  std::atomic<std::uint64_t> last_call_ = 0;
  std::atomic<time_point> latest_time_ = time_point{};  // of a recent decision
  std::atomic<bool> has_work_ = false;  // It then counts as one open request of the node.
  mutable spin_lock lock_;
  key_ledger ledger_;
};

}  // namespace troupe::detail
