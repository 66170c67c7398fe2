#pragma once

#include <troupe/published.hpp>

#include <map>

#include "actors/apps/explanation/explain_group.hpp"
#include "runtime/apps/discovery/model_calls.hpp"

namespace troupe::detail {

/// Finds the models behind the versions that the registry runs, without keeping them loaded. Thread-safe.
class loaded_versions {
 public:
  /// The path of a worker has its version, as in "services/classifier@2.0/workers/worker-1".
  void add(const std::string& worker_path, std::weak_ptr<const void> model);
  /// Puts the chosen versions in place of the configured models.
  void apply(const model_calls& calls, explanation::explanation_context& context) const;

 private:
  [[nodiscard]] std::shared_ptr<const void> find(stage_id stage, std::string_view version) const;

  published<std::map<std::string, std::weak_ptr<const void>>> by_worker_;
};

}  // namespace troupe::detail
