#pragma once

#include "runtime/cluster/topics/topic_buffer.hpp"
#include "runtime/cluster/topics/topic_parts.hpp"

namespace troupe::cluster {

/// The worker that sends a node's events to the subscriptions that it finds in the view of the cluster. Each
/// has a buffer and at most one open call, so events keep their order and no subscription waits for another.
class topic_publisher {
 public:
  explicit topic_publisher(std::shared_ptr<const topic_parts> parts) : parts_(std::move(parts)) {}
  topic_publisher(const topic_publisher&) = delete;
  topic_publisher& operator=(const topic_publisher&) = delete;
  ~topic_publisher();

  void operator()(const wire::TopicRequest& request, call_context& context,
                  const reply<success>& respond);

 private:
  using address = std::pair<std::string, std::string>;  // a member and its service

  void update_subscriptions();
  void fan_out(const wire::TopicRequest& request);
  void send_batch(const address& target);

  const std::shared_ptr<const topic_parts> parts_;
  std::shared_ptr<detail::worker_scope> scope_;
  std::vector<address> subscriptions_;  // They follow from the next two.
  std::weak_ptr<const cluster_view> view_;
  std::weak_ptr<const desired_state> desired_;
  std::map<address, topic_buffer> buffers_;  // of the subscriptions with an open call
  std::shared_ptr<const void> held_;         // while there are such
};

}  // namespace troupe::cluster
