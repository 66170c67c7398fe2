#pragma once

#include <troupe/pipeline.hpp>

#include "runtime/service/service_host.hpp"

namespace troupe::pipelines {

/// Derives the idempotency keys of one pipeline from the identities of its items. Stores keep these keys, so another
/// derivation would apply the items twice that come again across an upgrade.
class item_identities {
 public:
  /// `path` is that of the pipeline, which is the same on all nodes.
  item_identities(const detail::pipeline_definition& definition, const std::string& path,
                  detail::service_host& host, bool has_dead_letters);

  /// The sink is the last stage.
  [[nodiscard]] bool has_keys(std::size_t stage) const { return !scopes_[stage].empty(); }
  [[nodiscard]] bool has_any_keys() const;
  /// See `pipeline_context::identity_prefix`.
  [[nodiscard]] const std::string& prefix() const { return prefix_; }

  /// The identity of an item, of which its source may have given none, or one that is too long.
  [[nodiscard]] std::string of_item(const std::string& from_source, request_id read) const;
  /// `piece` is from `flow::name_of`.
  [[nodiscard]] std::string key_for(std::size_t stage, const std::string& piece,
                                    const std::string& item) const;

 private:
  std::vector<std::string> scopes_;  // of the stages
  std::string prefix_;
};

}  // namespace troupe::pipelines
