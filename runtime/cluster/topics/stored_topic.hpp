#pragma once

#include "runtime/cluster/topics/topic_parts.hpp"

namespace troupe::cluster {

/// The keyed worker that has the stored subscriptions of a topic, and passes events to them by its outbox.
class stored_topic {
 public:
  explicit stored_topic(std::shared_ptr<const topic_parts> parts);

  result<success> operator()(const wire::TopicRequest& request, call_context& context);
  [[nodiscard]] wire::StoredTopic save() const { return state_; }
  void restore(const wire::StoredTopic& saved);

 private:
  [[nodiscard]] int index_of(const wire::StoredTopic::Subscriber& subscriber) const;
  [[nodiscard]] error check_type(const wire::TopicRequest& request) const;
  result<success> publish(wire::TopicRequest request, const key_context& key);
  result<success> subscribe(const wire::TopicRequest& request);
  success unsubscribe(const wire::StoredTopic::Subscriber& subscriber, const key_context& key);
  result<success> claim(std::uint64_t sequence);

  std::shared_ptr<const topic_parts> parts_;
  wire::StoredTopic state_;
};

}  // namespace troupe::cluster
