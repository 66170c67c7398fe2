#pragma once

#include <troupe/discovery.hpp>
#include <troupe/rollouts.hpp>

#include <array>
#include <memory>
#include <mutex>
#include <string>

namespace troupe::detail {

/// The stages that have a model. Each model has the name of its stage.
inline constexpr std::array model_stages{stage_id::classifier, stage_id::grammar};

/// The versions that answer one request of a caller, which may have several groups. It reports to the
/// rollouts how they did. Thread-safe.
class model_calls {
 public:
  using choices = std::array<version_choice, model_stages.size()>;

  model_calls(choices chosen, std::uint64_t seed);
  model_calls(const model_calls&) = delete;
  model_calls& operator=(const model_calls&) = delete;
  ~model_calls() { finish(); }

  /// "classifier=2.0, grammar=configured"
  [[nodiscard]] std::string text() const;
  [[nodiscard]] const choices& chosen() const { return chosen_; }
  /// Makes a request use these versions.
  void apply_to(discovery_request& request) const;
  /// Notes the outcome of one such request, and sends its copies to shadows.
  void add(const traffic_group_ptr& input, const discovery_outcome& outcome);
  /// All outcomes were added. Further calls do nothing.
  void finish();

 private:
  const choices chosen_;
  const std::uint64_t seed_;
  std::shared_ptr<const chosen_models> models_;  // null if all are the configured ones
  // A lock, because the groups of one request end on several threads, and a request is no actor.
  std::mutex lock_;
  std::array<call_figures, model_stages.size()> figures_ = {};
  std::size_t outcomes_ = 0;
  bool has_finished_ = false;
};

}  // namespace troupe::detail
