#pragma once

#include "actors/cluster/entities/key_memory.hpp"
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

/// Where the stored keys of a service are, and the way of their turns back to the cluster's actor.
/// Thread-safe. It has a mutex so that the turns which end while that actor is busy share one message.
class stored_key_home : public std::enable_shared_from_this<stored_key_home> {
 public:
  class ended_turn : public interface {
   public:
    virtual void report() = 0;
  };

  stored_key_home(std::shared_ptr<const local_service> its_service,
                  std::shared_ptr<const call_slots> its_slots, caf::actor_addr its_actor)
      : service(std::move(its_service)), slots(std::move(its_slots)), actor(std::move(its_actor)) {}

  /// The actor calls `report`, unless it ends before.
  void post(std::shared_ptr<ended_turn> turn);

  const std::shared_ptr<const local_service> service;
  const std::shared_ptr<const call_slots> slots;  // of which each call has one
  const caf::actor_addr actor;

 private:
  using turn_list = std::vector<std::shared_ptr<ended_turn>>;

  std::mutex lock_;
  std::weak_ptr<turn_list> open_list_;  // Its message owns it.
};

/// See `key_memory::load`.
[[nodiscard]] std::unique_ptr<loaded_key> load_stored_key(std::shared_ptr<stored_key_home> home,
                                                          const std::string& key, key_load stored);

}  // namespace troupe::cluster
