#pragma once

#include <memory>
#include <string>

#include "actors/cluster/keys/deliveries.hpp"
#include "actors/cluster/keys/key_troubles.hpp"

namespace troupe::cluster {

/// See `keyed_options`.
struct key_limits {
  std::uint32_t max_keys = 100'000;
  duration idle_time{0};  // A key without requests is dropped after this time; 0 means never.
  std::uint32_t max_timers = 0;
  std::uint32_t max_outbox = 0;
  std::uint32_t max_backlog = 1'000'000;
  std::uint32_t max_sends_in_row = 64;
  std::optional<duration> give_up_after = {};
  duration deadline{0};  // of the service
  // For a call that fails without reaching the service.
  std::function<void()> count_rejection = [] {};
  // For a caller whose handler has succeeded, but whose change cannot be kept now.
  std::function<void(errc)> count_refusal = [](errc) {};
  // For a send that fails after it has released its key, of which its sender does not hear.
  std::function<void(const error&)> count_loss = [](const error&) {};
};

/// Gives the requests of each stored key of one service their turns, one at a time. Only a success changes the state.
/// How that state gets into the store is the matter of `stored_keys`.
///
/// A table lives as long as its node's cluster, because callbacks refer to it.
class key_table : public key_set {
 public:
  using entry_ptr = std::shared_ptr<key_entry>;

  key_table(cluster_parts parts, std::string service, const call_slots& slots);
  ~key_table() override;

  /// Drops all keys.
  void configure(key_limits limits);
  void drop_all();
  void submit(arriving_call&& arriving, reply_callback done) final;
  void forget_work(const work_filter& is_chosen, std::function<void()> done) final;
  /// Queues a turn for `deliveries`.
  void submit_own(const entry_ptr& key, turn_kind kind, reply_callback done);

  [[nodiscard]] bool owns(const std::string& key);
  /// Returns null if there is no room for a new stored key.
  [[nodiscard]] entry_ptr use(const std::string& name, bool ignores_limit = false);
  /// What an outbox may have in memory.
  [[nodiscard]] virtual key_outbox::window_size outbox_window() const = 0;

  [[nodiscard]] std::size_t size() const { return entries_.by_name.size(); }
  void scan(key_visitor visit, std::function<void()> done) final;
  [[nodiscard]] key_waits waits_at(const std::string& name) final;
  bool reject_waiter(const std::string& name, const wire::KeyHold& waiter,
                     const error& reason) final;

  [[nodiscard]] const std::string& service() const noexcept { return service_; }
  [[nodiscard]] const key_limits& limits() const noexcept { return limits_; }
  [[nodiscard]] const key_entries& entries() const noexcept { return entries_; }
  [[nodiscard]] key_troubles& troubles() final { return troubles_; }
  [[nodiscard]] deliveries& work() noexcept { return deliveries_; }

 protected:
  /// A request that has its key.
  struct turn {
    reply_callback done;
    request_identity identity = {};
    bool is_awaited = true;    // by a caller
    bool is_accepted = false;  // It stems from a timer or a send, which was confirmed long ago.
    bool is_background = false;
    std::optional<std::string> timer = {};  // its name
    std::optional<time_point> start = {};   // of its handler
  };

  /// For a callback that never comes at once.
  template <class Callback>
  auto then_deliver(Callback callback) {
    return [this, callback = std::move(callback)](auto&&... results) mutable {
      callback(std::forward<decltype(results)>(results)...);
      deliveries_.begin_waiting();
    };
  }

  [[nodiscard]] const cluster_parts& parts() const noexcept { return parts_; }
  [[nodiscard]] const provider* owner(const std::string& key);
  [[nodiscard]] bool others_have_settled();
  /// The request was executed, but has certainly not changed the state.
  [[nodiscard]] wire::Reply uncommitted(const std::string& reason) const;
  void advance(const entry_ptr& key);
  void execute(const entry_ptr& key, waiting_request request, turn current);
  void end_turn(const entry_ptr& key, const turn& current, wire::Reply&& reply);
  void reject(const key_entry& key, const waiting_request& request, const error& reason);
  void drop(entry_ptr key);

 private:
  [[nodiscard]] virtual error check_serving(const key_entry& key) = 0;
  /// For the first request that waits.
  virtual void begin_turn(const entry_ptr& key) = 0;
  /// Returns the reply if the key cannot take this state.
  [[nodiscard]] virtual std::optional<wire::Reply> check_change(const key_entry& key,
                                                                const key_state& state,
                                                                const turn& current) = 0;
  /// Ends the turn. A state without bytes changes nothing.
  virtual void commit(const entry_ptr& key, wire::Reply&& reply, key_state state,
                      const turn& current) = 0;
  virtual void adopt(const entry_ptr& key, wire::KeyHandover moved, time_point deadline,
                     reply_callback done) = 0;
  virtual void drop_unless_needed(const entry_ptr& key) = 0;
  virtual void on_drop(key_entry& key) = 0;

  void adopt_all(wire::Call&& call, time_point deadline, reply_callback done);
  void enqueue(key_entry& key, waiting_request request);
  [[nodiscard]] error check_room(const key_entry& key, const waiting_request& request) const;
  void conclude(const entry_ptr& key, wire::Reply&& reply, key_state changed, const turn& current);

  cluster_parts parts_;
  std::string service_;
  const call_slots& slots_;
  key_limits limits_;
  key_entries entries_;
  std::uint64_t last_hold_ = 0;
  key_troubles troubles_;
  deliveries deliveries_;
};

}  // namespace troupe::cluster
