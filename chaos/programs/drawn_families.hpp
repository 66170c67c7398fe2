#pragma once

#include <troupe/actors.hpp>
#include <troupe/simulation.hpp>

#include "chaos/engine/base/seeded_rng.hpp"
#include "chaos/programs/life_book.hpp"
#include "chaos/programs/program.hpp"

namespace troupe::chaos::programs {

/// Plays a `family_plan`. It must outlive the run.
class drawn_families {
 public:
  /// For the time before the run.
  drawn_families(troupe::simulation& world, const program& played, const family_plan& plan);

  /// For each start of a node.
  void install(group& node, const std::string& node_name);
  /// Checks the rules when all is at rest.
  void settle();

 private:
  struct errand;
  struct notice;
  class member;
  template <failure_action Action>
  class plain_member;
  template <failure_action Action>
  class hooked_member;
  class guardian;
  /// Spawns an actor of the drawn class, whose handle does for `member`. The context is null without a parent.
  using spawner = std::function<actor_ref<member>(const call_context*, std::size_t id)>;
  struct node_start {
    spawner spawn;
    std::vector<actor_ref<member>> roots = {};
    keyed_service<guardian> guardians = {};
  };

  [[nodiscard]] std::uint64_t counted_losses() const;
  template <class Member>
  void add_members(group& node, node_start& start);
  void add_drawn_members(group& node, node_start& start);
  void send(const actor_ref<member>& receiver, std::uint32_t hops);
  void play_second();
  void stop_all();

  troupe::simulation& world_;
  const family_plan& plan_;
  const bool is_calm_;
  life_book book_;
  seeded_rng random_;
  std::deque<node_start> starts_;
  std::map<std::string, node_start*> nodes_;  // their latest starts
  std::set<std::size_t> spoiled_;             // see `life_action::spoil`
  std::uint64_t unfinished_ = 0;              // sends
  std::uint64_t other_messages_ = 0;          // that may be lost: timers, notices and spawns
  bool is_over_ = false;
};

}  // namespace troupe::chaos::programs
