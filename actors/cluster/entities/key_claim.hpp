#pragma once

#include "actors/cluster/entities/inherited_timers.hpp"
#include "actors/cluster/entities/kept_requests.hpp"
#include "actors/cluster/entities/key_memory.hpp"
#include "actors/cluster/entities/key_outbox.hpp"
#include "actors/cluster/entities/recorded_watches.hpp"

namespace troupe::cluster {

/// What the next write of a key has to do, besides saving its pending work.
struct key_changes {
  key_rows rows = {};  // of its kept requests
  bool has_new_state = false;
  bool erases = false;
  bool erases_letters = false;
};

/// The rows of a stored key besides its state and its timers, while this node has claimed it.
///
/// A claim raises the fencing number of the key. Each write has that number, so a former owner can change nothing.
struct key_claim {
  /// Takes what a claim has read, and gives the state and the timers to `record`.
  [[nodiscard]] static result<key_claim> load(store_response stored, const cluster_context& context,
                                              key_record& record);

  /// To be called after each change of the record.
  void note_record(const key_record& record) noexcept;
  /// For a record whose key is held. It has no effect unless the clock was corrected.
  void apply_clock(key_record& record, const cluster_context& context);
  /// `depth` is that of the request that sends.
  void add_send(key_outbox::send request, std::uint32_t depth, key_outbox::window_size room,
                const cluster_context& context);
  /// To be called after `watches` may have changed. Returns whether they need a write.
  bool note_watches() noexcept;
  /// Makes dead letters of those that are never due.
  void park_dead_timers(detail::key_timers& timers, const cluster_context& context);
  /// Takes the `changes` and those of the outbox. `record` needs its bytes only for a new state. The lease is missing.
  [[nodiscard]] store_request take_write(const std::string& service, key_record record,
                                         const cluster_context& context);

  std::uint64_t fencing = 0;
  kept_requests requests;
  key_outbox outbox;
  inherited_timers inherited = {};
  recorded_watches watches = {};
  key_changes changes = {};
  time_point trusted_until =
      {};  // After that, no send leaves before the store has confirmed the claim.
  std::uint64_t full_size = UINT64_MAX;  // of the outbox when its backlog last had no room
  std::uint64_t version = 0;             // of the record
  std::uint64_t committed_version = 0;
  bool has_state = false;
  bool has_record = false;    // a state, a worker or a timer
  bool has_work_row = false;  // The row `timers` is not empty.
  present_rows present = {};
  row_digest work_row = {};
  row_digest senders_row = {};
};

}  // namespace troupe::cluster
