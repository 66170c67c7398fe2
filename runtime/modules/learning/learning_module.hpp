#pragma once

#include <troupe/keeper.hpp>
#include <troupe/store_watch.hpp>

#include <atomic>

#include "runtime/modules/learning/backlog.hpp"
#include "runtime/modules/learning/documents.hpp"

namespace troupe::learning {

/// Learning in a node. It is idle, without jobs and metrics, until it is enabled or the store has a project.
class learning_module final : public node_module,
                              public learning_handle,
                              public personal_data_holder {
 public:
  explicit learning_module(const module_context& node);

  [[nodiscard]] std::vector<http_route> routes() override;
  void add_services(group& services) override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  void prepare_stop(time_point until) override { drain_end_ = until; }
  void save(bool was_ready) override;

  [[nodiscard]] bool is_enabled() const noexcept override { return team_.settings.enabled; }
  [[nodiscard]] bool is_open(learning_part part, std::string_view project) const override;
  [[nodiscard]] error report(troupe::finding found) override;
  [[nodiscard]] error flush() override;
  [[nodiscard]] result<std::vector<listed_finding>> queue(const std::string& project,
                                                          std::size_t limit) override;
  [[nodiscard]] error give_feedback(const finding_feedback& feedback) override;
  [[nodiscard]] error retract_feedback(std::int64_t finding_id, const std::string& user) override;
  [[nodiscard]] error check_guest_quota(std::string_view project) const override;

  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override;
  [[nodiscard]] error erase_data(const data_subject& subject) override;

 private:
  class upkeep_worker;

  [[nodiscard]] result<upkeep_status> refresh_status();
  [[nodiscard]] learning_health check_health();
  void activate();

  const module_context node_;
  jobs_handle& jobs_;
  workspace team_;
  views views_;
  backlog backlog_;
  std::atomic<bool> is_active_ = false;
  published<upkeep_status> status_;
  published<std::string> store_problem_;
  keeper<store_change> upkeep_;
  time_point drain_end_;
};

}  // namespace troupe::learning
