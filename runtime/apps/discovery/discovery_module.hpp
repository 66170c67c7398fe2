#pragma once

#include <troupe/discovery.hpp>
#include <troupe/module.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/apps/discovery/added_rules.hpp"
#include "runtime/apps/discovery/addition_service.hpp"
#include "runtime/apps/discovery/breaker_registry.hpp"
#include "runtime/apps/discovery/discover_call.hpp"
#include "runtime/apps/discovery/discovery_parts.hpp"
#include "runtime/apps/discovery/model_versions.hpp"
#include "runtime/apps/discovery/node_cache.hpp"
#include "runtime/apps/discovery/node_parts.hpp"
#include "runtime/apps/discovery/request_dispatcher.hpp"
#include "runtime/apps/discovery/stage_availability.hpp"

namespace troupe::detail {

/// Protocol discovery as a module of a node.
class discovery_module final : public node_module,
                               public discovery_handle,
                               public validator_hook,
                               public addition_hook {
 public:
  discovery_module(const module_context& node, const node_parts& parts);

  void discover(discovery_request request, std::function<void(discovery_outcome)> done) override;
  [[nodiscard]] pending_answer discover(discovery_request request) override;
  void set_message_rules(std::shared_ptr<const message_rules> rules) override {
    rules_->set(std::move(rules));
  }
  void set_addition(addition_kind kind, addition_step step) override {
    serve_step(kind, checked_step(std::move(step)));
  }
  [[nodiscard]] discovery_backend local_backend();
  /// From now on, requests over HTTP are shared with the other nodes.
  void join(discovery_cluster others);
  [[nodiscard]] node_cache& cache() noexcept { return cache_; }
  [[nodiscard]] const node_directory& directory() const noexcept { return *parts_.directory; }

  [[nodiscard]] module_children children() override;
  [[nodiscard]] std::vector<http_route> routes() override;
  void add_services(group& services) override;
  void reload(const options& settings) override;
  [[nodiscard]] error check_readiness() const override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  [[nodiscard]] std::vector<breaker_report> breakers() const override {
    return breakers_.reports();
  }
  [[nodiscard]] std::optional<error> order_breaker(std::string_view dependency,
                                                   breaker_order order) override {
    return breakers_.order(dependency, order);
  }
  [[nodiscard]] std::uint64_t open_requests() const override { return requests_.open_requests(); }
  void close(time_point until) override;
  void save(bool was_ready) override { cache_.save(was_ready); }
  void release() override { parts_.directory->clear(); }

 private:
  void serve_step(addition_kind kind, node_step step) {
    auto& workers = kind == addition_kind::explanation ? explanations_ : assessments_;
    (*additions_)[kind] = workers.serve(std::move(step));
  }
  [[nodiscard]] std::shared_ptr<const options> current_settings() const;
  /// Changes `done` so that it gets the additions which the request asks for.
  [[nodiscard]] error attach_additions(discovery_request& request,
                                       std::shared_ptr<const model_calls> models,
                                       std::function<void(discovery_outcome)>& done);

  cluster_handle* const members_;  // null in a node without the cluster module
  const std::shared_ptr<const thread_clock> clock_;
  mutable std::mutex settings_lock_;
  std::shared_ptr<const options> settings_;  // as of the last reload
  std::shared_ptr<const discovery_cluster> cluster_;
  std::shared_ptr<stage_availability> availability_;
  std::string model_note_;               // see node_parts
  bool starts_all_services_;             // see node_parts
  learning_handle* learning_ = nullptr;  // null in a node without that module
  std::shared_ptr<added_rules> rules_ = std::make_shared<added_rules>();
  std::shared_ptr<node_steps> additions_ = std::make_shared<node_steps>();
  discovery_parts parts_;
  request_dispatcher requests_;
  node_cache cache_;
  breaker_registry breakers_;
  addition_service explanations_{"discovery_explanation"};
  addition_service assessments_{"discovery_assessment"};  // also for summaries
  // These are empty in a node without the modules for rollouts and models.
  std::shared_ptr<const feature_gate> gate_;
  std::function<model_versions()> offer_models_;
  std::optional<model_versions> versions_;  // from `add_services` on
};

}  // namespace troupe::detail
