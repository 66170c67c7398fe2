#pragma once

#include <troupe/kafka_pipeline.hpp>
#include <troupe/module.hpp>
#include <troupe/module/kafka_partitions.hpp>

#include <mutex>

namespace troupe::kafka {

class topic_feed;
class topic_outlet;

/// Owns the feeds and the outlets of a node, and reports them as metrics, health and readiness.
class feeds_module final : public node_module, public kafka_handle, public partition_feeds {
 public:
  explicit feeds_module(const module_context& node) : node_(node), parts_(node.parts) {}

  void add_feed(const kafka_feed_options& options, handler_factory make_handler) override;
  [[nodiscard]] std::shared_ptr<detail::topic_writer> add_outlet(const topic_sink_options& options);
  [[nodiscard]] duration drain_time() const { return parts_.settings.node.drain_time; }

  void add_services(group& services) override;
  [[nodiscard]] error check_readiness() const override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  void prepare_stop(time_point until) override;
  /// Pipelines have drained by now.
  void save(bool was_ready) override;
  void release() override;

 private:
  /// Adds the tasks of a feed or an outlet to the tree.
  using task_start = std::function<void(group&)>;
  struct running_tree {
    group services;
    service<task_start, success> starter;  // for threads that must not wait for a supervisor
  };

  void feed_service(detail::kafka_target target, const kafka_feed_options& options) override;
  void start_tasks(const task_start& start);
  [[nodiscard]] std::vector<std::shared_ptr<topic_feed>> feeds() const;
  [[nodiscard]] std::vector<std::shared_ptr<topic_outlet>> outlets() const;

  module_context node_;
  module_parts parts_;
  // A lock, because a program may add a feed on any thread, and must learn at once that the node stops.
  mutable std::mutex lock_;
  std::vector<std::shared_ptr<topic_feed>> feeds_;
  std::vector<std::shared_ptr<topic_outlet>> outlets_;
  std::optional<running_tree> tree_;
  std::vector<task_start> early_starts_;  // until there is a tree
  bool is_stopping_ = false;
};

}  // namespace troupe::kafka
