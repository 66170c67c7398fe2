#pragma once

#include <troupe/module.hpp>

#include <mutex>

#include "runtime/modules/kafka/partition_handler.hpp"

namespace troupe::kafka {

class topic_feed;

/// Owns the feeds of a node, and reports them as metrics, health and readiness.
class feeds_module final : public node_module, public kafka_handle {
 public:
  explicit feeds_module(const module_context& node) : parts_(node.parts) {}

  /// The handlers are destroyed in `prepare_stop`. Throws like `kafka_handle::feed`.
  void add_feed(const kafka_feed_options& options, handler_factory make_handler);

  [[nodiscard]] error check_readiness() const override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  void prepare_stop(time_point until) override;

 private:
  void feed_service(detail::kafka_target target, const kafka_feed_options& options) override;
  [[nodiscard]] std::vector<std::shared_ptr<topic_feed>> feeds() const;

  module_parts parts_;
  // A lock, because a program may add a feed on any thread, and must learn at once that the node stops.
  mutable std::mutex lock_;
  std::vector<std::shared_ptr<topic_feed>> feeds_;
  bool is_stopping_ = false;
};

}  // namespace troupe::kafka
