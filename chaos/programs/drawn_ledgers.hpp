#pragma once

#include <troupe/actors.hpp>
#include <troupe/cluster_simulation.hpp>

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "chaos/engine/base/seeded_rng.hpp"
#include "chaos/programs/effect_book.hpp"
#include "chaos/programs/program.hpp"

namespace troupe::chaos::programs {

class Posting;  // NOLINT(readability-identifier-naming): Protobuf names it

/// Plays a `ledger_plan`: the ledgers of all nodes, their callers, workers and witnesses. It must outlive the run.
class drawn_ledgers {
 public:
  /// For the time before the run.
  drawn_ledgers(troupe::simulation& world, const program& played, const ledger_plan& plan);

  /// For each start of a node.
  void install(group& node, cluster_handle& cluster);
  /// Checks the rules when all is at rest.
  void settle();

 private:
  class ledger;
  class hooked_ledger;
  class witness;
  class child;
  class worker;
  struct node_start {
    std::shared_ptr<detail::service_client> ledgers;
    std::shared_ptr<detail::service_client> workers;
  };

  template <class Ledger>
  [[nodiscard]] std::shared_ptr<detail::service_client> add_ledgers(group& node,
                                                                    cluster_handle& cluster);
  /// Returns an empty text if the drawn node is down.
  [[nodiscard]] std::string draw_node();
  [[nodiscard]] bool is_up(const std::string& node) const;
  [[nodiscard]] actor_ref<ledger> ledger_at(const std::string& node, const std::string& key) const;
  [[nodiscard]] std::string name_of(const std::string& node, const std::string& key) const;
  void after(duration delay, std::function<void()> step) {
    later_.emplace(now_ + delay, std::move(step));
  }
  [[nodiscard]] bool stumbles(const std::string& key);
  void post();
  void start_worker(const std::string& node, const std::string& key, Posting& request);
  void call(const actor_ref<ledger>& receiver, const Posting& request);

  troupe::simulation& world_;
  const ledger_plan& plan_;
  effect_book book_;
  seeded_rng random_;
  duration now_{0};
  bool has_surveyed_ = false;
  std::set<std::string> stumbled_;
  std::multimap<duration, std::function<void()>> later_;
  std::map<std::string, node_start> nodes_;     // their latest starts
  std::map<std::size_t, ledger_action> steps_;  // by request
  std::map<std::size_t, std::size_t> notices_;  // likewise
};

}  // namespace troupe::chaos::programs
