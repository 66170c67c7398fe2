#pragma once

#include <troupe/actors.hpp>
#include <troupe/cluster_simulation.hpp>

#include "chaos/engine/base/seeded_rng.hpp"
#include "chaos/programs/actor_book.hpp"

namespace troupe::chaos::programs {

/// Plays an `actor_plan`: the actors of all nodes, and those who send to them. It must outlive the run.
class drawn_actors {
 public:
  /// For the time before the run.
  drawn_actors(troupe::simulation& world, const program& played, const actor_plan& plan);

  /// For each start of a node.
  void install(group& node, cluster_handle& cluster);
  /// Checks the rules when all is at rest.
  void settle();

 private:
  struct errand;
  class actor;
  class saved_actor;
  struct node_start {
    std::string name;
    std::shared_ptr<detail::service_client> actors;
    std::function<void(bool is_fatal)> send_to_caf_actor = {};
  };

  [[nodiscard]] std::shared_ptr<detail::service_client> add_actors(group& node,
                                                                   cluster_handle& cluster,
                                                                   const std::string& start_name);
  [[nodiscard]] std::function<void(bool)> add_caf_actor(group& node);
  void send_from_outside(std::uint32_t count);
  [[nodiscard]] action draw_action();
  [[nodiscard]] std::string draw_key() { return std::to_string(random_.below(plan_.keys)); }
  void send(const actor_ref<actor>& receiver, actor_message message);

  troupe::simulation& world_;
  const actor_plan& plan_;
  actor_book book_;
  seeded_rng random_;
  std::map<std::string, node_start> nodes_;  // their latest starts
  std::size_t starts_ = 0;
  std::uint64_t unread_by_caf_actors_ = 0;
};

}  // namespace troupe::chaos::programs
