#pragma once

#include <string>
#include <vector>

#include "actors/cluster/keys/due_key_search.hpp"
#include "actors/cluster/keys/key_table.hpp"
#include "actors/cluster/keys/send_limits.hpp"

namespace troupe::cluster {

/// Keys whose state is in the store.
///
/// The first request claims the key, which raises its fencing number. Each response waits for a write with that number,
/// so a former owner can neither change the state nor serve a stale one. That write also has the timers, the outbox
/// and the kept requests. If it fails, the claim ends, because only a new one shows what the store has.
class stored_keys final : public key_table {
 public:
  using key_table::key_table;

  /// To be called after records have changed.
  void apply_placement(bool has_older_member);
  /// The store may lack what the keys in memory have, and have work that they have finished.
  void forget_all();
  /// To be called after the wall clock was corrected.
  void apply_clock();
  /// Drops idle keys, and finds and runs pending work.
  void tick();

  [[nodiscard]] key_outbox::window_size outbox_window() const override;

 private:
  [[nodiscard]] error check_serving(const key_entry& key) override;
  void begin_turn(const entry_ptr& key) override;
  [[nodiscard]] std::optional<wire::Reply> check_change(const key_entry& key,
                                                        const key_state& state,
                                                        const turn& current) override;
  void commit(const entry_ptr& key, wire::Reply&& reply, key_state state,
              const turn& current) override;
  void adopt(const entry_ptr& key, wire::KeyHandover moved, time_point deadline,
             reply_callback done) override;
  void drop_unless_needed(const entry_ptr& key) override;
  void on_drop(key_entry& key) override;

  void claim(const entry_ptr& key);
  void confirm_claim(const entry_ptr& key, wire::Reply&& reply, const turn& current);
  void confirm_generation(const entry_ptr& key, wire::Reply&& reply, const turn& current);
  [[nodiscard]] bool ends_without_handler(const entry_ptr& key, const waiting_request& request,
                                          const request_identity& identity);
  [[nodiscard]] error load(key_entry& key, store_response stored, time_point start);
  void end_claim(key_entry& key);
  void count_kept_bytes(key_claim& claimed);
  [[nodiscard]] error check_writing(const key_entry& key) const;
  void read_rows(const entry_ptr& key, std::vector<std::string> names, const turn& current,
                 std::function<void(const key_rows&)> proceed);
  void execute_unless_delivered(const entry_ptr& key, waiting_request request, const turn& current);
  void keep_up(const entry_ptr& key, const turn& current);
  void execute_order(const entry_ptr& key, const wire::Order& order, const turn& current);
  [[nodiscard]] bool steer(key_entry& key, wire::Order::Kind order, const std::string& id,
                           const key_rows& rows);
  void store_handover(const entry_ptr& key, const wire::KeyHandover& moved, const turn& current);
  void add_send(key_claim& claimed, key_outbox::send request, std::uint32_t depth) const;
  void write(const entry_ptr& key, store_request request, wire::Reply&& reply, const turn& current);

  std::size_t kept_bytes_ = 0;  // of all kept requests
  std::uint64_t placement_hash_ = 0;
  bool has_older_member_ = false;  // that could not read a backlog
  usual_time commit_time_;
  time_point last_commit_;
  due_key_search search_{parts(), *this};
};

}  // namespace troupe::cluster
