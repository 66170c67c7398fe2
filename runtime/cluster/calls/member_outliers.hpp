#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/cluster/calls/member_ranking.hpp"
#include "runtime/routing/outlier_detector.hpp"

namespace troupe::cluster {

/// For `/health`.
[[nodiscard]] std::string ejection_text(const std::string& name, const std::string& service);

/// Treats the reachable members that run a service as a router treats its workers
/// (docs/decisions/0051-shed-and-eject-on-evidence.md). It starts afresh when these members change: the calls that a
/// lost member has cost say nothing about it after its return.
class member_outliers final : public member_ranking {
 public:
  member_outliers(cluster_context& context, service_directory& directory)
      : context_(context), directory_(directory) {}

  void record_start(const wire::Call& call) override;
  void record_end(const wire::Call& call, const std::string& target, call_outcome evidence,
                  duration elapsed) override;
  void narrow(std::vector<provider>& candidates, const service_loads& loads) const override;
  [[nodiscard]] bool is_ejected(const provider& candidate) const override;

  /// To be called several times in a heartbeat interval.
  void review_members();
  /// One text for each member that is ejected from a service and not yet due for a probe.
  [[nodiscard]] std::vector<std::string> ejections() const;

 private:
  struct siblings {
    std::vector<std::string> names;  // sorted; the position is the index in the detector
    std::uint64_t hash = 0;          // of their node ids
    routing::outlier_detector detector;

    [[nodiscard]] std::optional<routing::worker_index> index_of(const std::string& name) const;
  };

  [[nodiscard]] siblings siblings_of(const std::string& service) const;

  cluster_context& context_;
  service_directory& directory_;
  std::map<std::string, siblings> services_;  // those that this node has called
};

}  // namespace troupe::cluster
