#pragma once

#include "actors/cluster/keys/key_memory.hpp"
#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// Tells the actor whether a command has run, when that is destroyed.
class command_outcome {
 public:
  command_outcome(caf::actor_addr actor, std::function<void(bool)> done)
      : actor_(std::move(actor)), done_(std::move(done)) {}
  ~command_outcome() {
    post_to(actor_,
            {[done = std::move(done_), outcome = has_run](cluster_state&) { done(outcome); }});
  }
  command_outcome(const command_outcome&) = delete;
  command_outcome& operator=(const command_outcome&) = delete;

  bool has_run = false;

 private:
  const caf::actor_addr actor_;
  std::function<void(bool)> done_;
};

/// Where the stored keys of a service are, and who gets their callbacks.
struct stored_key_home {
  std::shared_ptr<const local_service> service;
  std::shared_ptr<const call_slots> slots;  // of which each call has one
  caf::actor_addr actor;
};

/// See `key_memory::load`.
[[nodiscard]] std::unique_ptr<loaded_key> load_stored_key(
    std::shared_ptr<const stored_key_home> home, const std::string& key, key_load stored);

}  // namespace troupe::cluster
