#pragma once

#include <map>

#include "runtime/cluster/transport/link.hpp"

namespace troupe::cluster {

/// The links as the cluster's actor sees them. It publishes the routes by which they carry messages, and passes to the
/// `cluster_state` what they cannot handle. A subclass makes the connections. Only the actor calls it.
class link_set : public network {
 public:
  link_set(caf::actor_addr actor, std::shared_ptr<const cluster_hub> hub)
      : home_(std::make_shared<link_home>(std::move(actor), std::move(hub), *this)) {}
  ~link_set() override;

  /// To be called before any other function.
  void attach(cluster_state& state);
  /// To be called at the beginning of each `cluster_state::run`, and after it.
  void begin_run();
  void end_run();
  [[nodiscard]] time_point next_due() const { return home_->next_due; }
  /// Writes what `send` has collected.
  void flush();

  /// Handles the frames that the link has for the actor.
  void read(connection_id id);
  /// Takes over a call, if its link still has it.
  void adopt(connection_id id, std::uint64_t call_id);

  [[nodiscard]] cluster_state& state() const noexcept { return *state_; }
  [[nodiscard]] const std::shared_ptr<link_home>& home() const noexcept { return home_; }

  void establish(connection_id id, const wire::Hello& hello) final;
  [[nodiscard]] error send(connection_id id, const wire::Frame& frame) final;
  [[nodiscard]] link_traffic traffic(connection_id id) const final {
    return links_.at(id)->traffic();
  }
  void close(connection_id id) final;
  [[nodiscard]] bool may_use_name(connection_id id, const std::string& name) const final {
    return links_.at(id)->may_use_name(name);
  }

 protected:
  void add(std::shared_ptr<link> added) { links_.emplace(added->id(), added); }
  /// Null once it is closed.
  [[nodiscard]] std::shared_ptr<link> find(connection_id id) const;
  [[nodiscard]] const std::map<connection_id, std::shared_ptr<link>>& all() const noexcept {
    return links_;
  }
  void end(connection_id id, const link::ending& reason);

 private:
  void adopt(link_calls::open_call open);
  void adopt_due(link& source, time_point last_deadline);
  /// Changes with the members that a link can reach.
  [[nodiscard]] std::uint64_t hash_of_ways() const;
  void adopt_from_suspects();

  const std::shared_ptr<link_home> home_;
  cluster_state* state_ = nullptr;
  std::map<connection_id, std::shared_ptr<link>> links_;
  std::vector<connection_id> unflushed_;
  // The routes were made from these records and ways.
  std::optional<std::uint64_t> published_version_;
  std::uint64_t published_ways_ = 0;
  time_point next_review_;  // of the ways
  time_point next_review_of_streams_;
};

}  // namespace troupe::cluster
