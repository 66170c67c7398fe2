#pragma once

// A topic "orders" consists of ordinary services (docs/decisions/0063-topics-are-services.md):
//
//   publish ------------------------------> topic-orders/publisher --> topic-orders/one-billing --> subscriber
//                                               ^   | claim        --> topic-orders/each-cache  --> subscriber
//                                        outbox |   v
//   publish_stored -------- outbox -------> stored-topic-orders ------------- outbox -------------> stored subscribers

#include <troupe/topic.hpp>

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

using topic_service = service<wire::TopicRequest, success>;

inline constexpr duration topic_hop_time = std::chrono::seconds(5);
inline constexpr const char* stored_topic_key = "subscriptions";

enum class topic_drop : std::uint8_t { full, unconfirmed, failed, stopped };

/// What the workers of one topic on one node share. Thread-safe.
class topic_parts {
 public:
  topic_parts(std::shared_ptr<const cluster_hub> node, std::string topic_name,
              detail::codec event_type, const topic_options& chosen,
              std::shared_ptr<detail::open_request_count> open_in_node);

  [[nodiscard]] std::string group_name() const { return "topic-" + name; }
  [[nodiscard]] std::string stored_name() const { return "stored-topic-" + name; }
  [[nodiscard]] std::string path_of(const std::string& child) const;
  /// The name of a subscription's service within the group.
  [[nodiscard]] static std::string child_for(const std::string& subscription, bool on_each_node) {
    return (on_each_node ? "each-" : "one-") + subscription;
  }
  [[nodiscard]] topic_service service_on(const std::string& member_name, const std::string& path,
                                         const std::string& key = {}) const;
  [[nodiscard]] topic_service stored_key() const {
    return service_on({}, stored_name(), stored_topic_key);
  }

  [[nodiscard]] wire::TopicRequest make_request(wire::TopicRequest::Kind kind) const;
  [[nodiscard]] error check_type(const std::string& expected, const std::string& found) const;

  /// A request with ids, which a node takes also while it drains.
  [[nodiscard]] detail::outgoing_request accepted_request(detail::any_value content) const;
  void call(const topic_service& target, wire::TopicRequest request, duration max_time,
            std::move_only_function<void(const error&)> done) const;

  /// Events are in this node while a result lives, so its stop waits.
  [[nodiscard]] std::shared_ptr<const void> hold_events() const;
  [[nodiscard]] bool is_stopping() const;

  void count_published() const;
  void count_delivered() const;
  /// Also logs, each time that the count for this reason has doubled.
  void count_dropped(topic_drop reason, std::size_t events, const std::string& path,
                     const std::string& text = {}) const;

  const std::shared_ptr<const cluster_hub> hub;
  const std::string name;
  const detail::codec type;
  const topic_options settings;

 private:
  const std::shared_ptr<detail::open_request_count> open_in_node_;
  const std::shared_ptr<metric_registry> metrics_;
  prometheus::Counter& published_;
  prometheus::Counter& delivered_;
  std::vector<prometheus::Counter*> dropped_;  // by `topic_drop`
};

}  // namespace troupe::cluster
