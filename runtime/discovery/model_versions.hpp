#pragma once

#include <troupe/discovery.hpp>
#include <troupe/models.hpp>
#include <troupe/module.hpp>

#include <array>
#include <memory>
#include <mutex>
#include <string>

#include "runtime/discovery/node_parts.hpp"

namespace troupe::detail {

/// The stages that have a model. Each model has the name of its stage.
inline constexpr std::array model_stages{stage_id::classifier, stage_id::grammar};

/// The versions that answer one request of a caller, which may have several groups. It reports to the
/// rollouts how they did. Thread-safe.
class model_calls {
 public:
  using choices = std::array<version_choice, model_stages.size()>;

  explicit model_calls(choices chosen);
  model_calls(const model_calls&) = delete;
  model_calls& operator=(const model_calls&) = delete;
  ~model_calls() { finish(); }

  /// "classifier=2.0, grammar=configured"
  [[nodiscard]] std::string text() const;
  /// Makes a request use these versions.
  void apply_to(discovery_request& request) const;
  /// Notes the outcome of one such request, and sends its copies to shadows.
  void add(const discovery_request& request, const discovery_outcome& outcome);
  /// All outcomes were added. Further calls do nothing.
  void finish();

 private:
  const choices chosen_;
  std::shared_ptr<const chosen_models> models_;  // null if all are the configured ones
  std::mutex lock_;
  std::array<call_figures, model_stages.size()> figures_ = {};
  std::size_t outcomes_ = 0;
  bool has_finished_ = false;
};

/// Offers discovery's models to the registry. Each of their versions is a service that runs one stage; the
/// configured one stays with the workers of that stage. Thread-safe.
class model_versions {
 public:
  /// Returns when the active versions serve.
  model_versions(model_registry& registry, const module_context& node,
                 const node_parts& configured);

  /// Chooses by the version, the routing key, the mode and the budget of the request.
  [[nodiscard]] result<std::shared_ptr<model_calls>> choose(const discovery_request& request) const;

 private:
  std::array<version_chooser, model_stages.size()> choosers_;
  bool has_cache_;
};

}  // namespace troupe::detail
