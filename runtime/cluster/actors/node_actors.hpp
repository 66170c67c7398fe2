#pragma once

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// Connects one incarnation of the cluster's actor with the mailboxes of its node. Only that actor calls it.
class node_actors final : public local_actors {
 public:
  /// `desired` is what the actor has applied.
  node_actors(caf::actor_addr actor, std::shared_ptr<const cluster_hub> hub,
              const published<desired_state>::version& desired)
      : actor_(std::move(actor)), hub_(std::move(hub)), desired_(desired) {}

  void call(arriving_call&& arriving, call_callback done) override;
  void run_sends(send_series series, series_callback done) override;
  [[nodiscard]] wire::Life find_life(const std::string& service, const wire::Life& question,
                                     std::uint64_t new_life) override;
  void set_life(const std::string& service, const std::string& key, std::uint64_t life) override;
  void end_spawned() override;
  [[nodiscard]] std::string encode(const actor_down& down, bool names_its_type) const override;
  void count_losses(const std::string& service, const error& reason, std::size_t count) override {
    hub_->losses_of(service)->count(reason, count);
  }

 private:
  const caf::actor_addr actor_;
  const std::shared_ptr<const cluster_hub> hub_;
  const published<desired_state>::version& desired_;
};

}  // namespace troupe::cluster
