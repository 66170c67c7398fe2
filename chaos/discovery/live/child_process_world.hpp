#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "chaos/discovery/world/discovery_nodes.hpp"
#include "chaos/live/child_node.hpp"
#include "chaos/live/http_client.hpp"
#include "chaos/live/live_world.hpp"
#include "chaos/live/small_disk.hpp"

namespace troupe::chaos {

/// Runs whole nodes as child processes (`troupe node`) and sends them requests over HTTP. The
/// actors inside the nodes and their restarts cannot be observed. A forwarded request is sent
/// directly to the node that serves it.
class child_process_world final : public live_world, public discovery_nodes {
 public:
  using overrides = std::vector<std::pair<std::string, std::string>>;  // configuration keys

  child_process_world(std::uint64_t seed, std::uint32_t nodes, const overrides& settings,
                      bool needs_disk);
  ~child_process_world() override;

  [[nodiscard]] std::vector<fault_target> existing_targets() const override;
  [[nodiscard]] node_controls& node(std::uint32_t number) override { return nodes_.at(number); }

  void start() override;
  void stop() override;
  void submit(std::uint32_t node, std::uint32_t served_by, discovery_request request,
              outcome_callback done) override;

  [[nodiscard]] std::size_t actors_running() override;
  [[nodiscard]] open_jobs count_jobs() override;

 private:
  // All nodes share it, so it is full for all of them. Null if the nodes write no logs.
  std::unique_ptr<small_disk> disk_;
  child_environment environment_;
  std::map<std::uint32_t, child_node> nodes_;
  // Declared last to be destroyed first, because its callbacks use the other members.
  http_client client_;
};

}  // namespace troupe::chaos
