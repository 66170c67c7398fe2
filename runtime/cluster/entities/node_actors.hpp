#pragma once

#include "runtime/cluster/transport/link_home.hpp"

namespace troupe::cluster {

/// Connects one incarnation of the cluster's actor with the mailboxes of its node. Only that actor calls it.
class node_actors final : public local_actors {
 public:
  /// `desired` is what the actor has applied.
  node_actors(const link_home& home, const published<desired_state>::version& desired)
      : actor_(home.actor),
        hub_(home.hub),
        desired_(desired),
        slots_(home.served_slots),
        streams_(home.streams) {}

  void call(arriving_call&& arriving, reply_callback done) override;
  void run_sends(send_series series, series_callback done) override;
  [[nodiscard]] wire::Reply settle_stream(const wire::StreamQuestion& question) override {
    return streams_->settle(question);
  }
  [[nodiscard]] bool serves_streams() const override { return streams_->is_busy(); }
  [[nodiscard]] wire::Life find_life(const std::string& service, const wire::Life& question,
                                     std::uint64_t new_life) override;
  void end_spawned() override;
  [[nodiscard]] std::uint64_t end_round_of_sends() override { return hub_->order()->end_round(); }
  [[nodiscard]] bool has_open_sends(const wire::Life::OpenSends& question) const override {
    return hub_->order()->has_sends_before(question.round(), question.receiver());
  }
  [[nodiscard]] std::shared_ptr<void> count_watch() override { return hub_->count_watch(); }
  [[nodiscard]] std::shared_ptr<void> count_notice() override { return notices_->add(); }
  [[nodiscard]] std::size_t watches() const override { return hub_->watches(); }
  [[nodiscard]] std::size_t notices() const override { return notices_->value(); }
  [[nodiscard]] std::string encode(const actor_down& down, bool names_its_type) const override;
  void count_losses(const std::string& service, const error& reason, std::size_t count) override {
    hub_->losses_of(service)->count(reason, count);
  }

 private:
  const caf::actor_addr actor_;
  const std::shared_ptr<const cluster_hub> hub_;
  const published<desired_state>::version& desired_;
  const std::shared_ptr<const call_slots> slots_;
  const std::shared_ptr<served_streams> streams_;
  const std::shared_ptr<shared_count> notices_ = std::make_shared<shared_count>();
};

}  // namespace troupe::cluster
