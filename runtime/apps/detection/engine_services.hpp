#pragma once

#include <troupe/detection.hpp>
#include <troupe/models.hpp>
#include <troupe/module.hpp>

#include <mutex>

#include "actors/apps/detection/models/forest_learner.hpp"
#include "actors/apps/detection/rules/rule_set.hpp"

namespace troupe::detection {

// Both have a text for `rollout examples`.
struct engine_request {
  batch_ptr flows;
  bool explains = false;
  forest_schedule forests = {};  // that the stream has fitted; only for the service `forest`
  bool hides_addresses = false;  // in its text, which a shadow stores
};
struct engine_response {
  findings found;
};
std::ostream& operator<<(std::ostream& out, const engine_request& request);
std::ostream& operator<<(std::ostream& out, const engine_response& response);

/// Rules, statistics and the three models as services. They have no state, so all streams share them and a
/// restart loses nothing. Thread-safe.
class engine_services {
 public:
  /// `registry` and `rollouts` may be null. `rules` returns the current ones. No task of a simulation can wait for a
  /// service, so with `is_simulated` streams call the configured engines directly.
  engine_services(group& services, const options& settings,
                  const std::function<rule_set_ptr()>& rules, model_registry* registry,
                  const rollouts_handle* rollouts, bool is_simulated);

  /// The engines of one stream, whose flows go to `learner`. A model that fails abstains. Rules and statistics can
  /// alert alone, so their calls are repeated, and throw std::runtime_error if `stop` comes first.
  [[nodiscard]] std::vector<engine> engines(const std::stop_token& stop, bool explains,
                                            forest_learner learner);
  /// By the name of the engine.
  [[nodiscard]] std::map<std::string, std::string> problems() const;

 private:
  struct served_engine {
    std::string name;
    service<engine_request, engine_response> target;
    std::function<findings(const engine_request&)> configured = {};
    bool is_model = false;
    std::string load_problem = {};  // of the version "configured"
    std::string call_problem = {};  // of the latest call, under `lock_`
  };

  void add_model(group& services, const std::string& name, const std::string& path,
                 model_registry* registry);
  [[nodiscard]] result<findings> call(served_engine& served, const std::stop_token& stop,
                                      const engine_request& request);

  const rollouts_handle* rollouts_;
  bool is_simulated_;
  bool hides_addresses_;
  // A lock, because the thread of each stream notes the outcome of each batch, and pauses on it.
  mutable std::mutex lock_;
  std::vector<served_engine> served_;
};

}  // namespace troupe::detection
