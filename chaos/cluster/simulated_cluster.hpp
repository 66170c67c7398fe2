#pragma once

#include <optional>

#include "chaos/cluster/simulated_member.hpp"

namespace troupe::chaos {

using host_set = std::set<std::size_t>;

/// Starts, ends and observes the members of a cluster in virtual time. The same seed gives the same run.
class simulated_cluster {
 public:
  explicit simulated_cluster(std::uint64_t seed) : world(seed) {}

  /// Each member that is started from now on offers the service.
  void add_service(const std::string& name, cluster::wire::Offer::Kind kind,
                   bool is_repeatable = false, cluster::key_limits limits = {});
  simulated_member& start(std::size_t host, const member_options& options);
  void kill(std::size_t host);
  /// Drops the packets from these hosts to all others, or those in the other direction, or both.
  void isolate(const host_set& side, bool outgoing = true, bool incoming = true);

  /// Returns how long it took until the condition held, exact to `step`, or `nullopt` after `max_time`.
  std::optional<duration> run_until(const std::function<bool()>& condition, duration max_time,
                                    duration step = std::chrono::milliseconds(10));

  [[nodiscard]] simulated_member& operator[](std::size_t host) { return *members.at(host); }
  [[nodiscard]] host_set hosts() const;
  /// What `observer` knows of the member with the default name of `host`, or null.
  [[nodiscard]] const cluster::member* seen_by(std::size_t observer, std::size_t host);
  /// Whether all running members are up, hear each other, and have the same records of no others.
  [[nodiscard]] bool agrees();
  /// The sum over the running members.
  [[nodiscard]] std::uint64_t count(cluster::event kind);

  cluster_world world;
  std::map<std::size_t, std::shared_ptr<simulated_member>> members;  // those that run, by host

 private:
  std::vector<std::pair<cluster::wire::Offer, cluster::key_limits>> services_;
};

}  // namespace troupe::chaos
