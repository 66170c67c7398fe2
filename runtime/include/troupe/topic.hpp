#pragma once

#include <troupe/cluster.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

// Publish and subscribe across a cluster, see docs/guides/topics.md. It is in the target troupe::cluster.

namespace troupe {

template <class T>
class pipeline_inlet;

inline constexpr std::size_t max_topic_event_bytes = 64U << 10U;  // serialized

struct topic_options {
  // Events that may wait on this node to be sent, and again for each subscription that they go to.
  std::uint32_t max_buffered = 10'000;
  // Keys can publish through their outboxes, and subscriptions can be stored. It needs a shared store.
  bool stored = false;
  // Of a stored topic, 2 to 2048. An event takes one entry for each stored subscription, and one more.
  std::uint32_t max_outbox = 256;
  // As in `keyed_options`, for the key that passes the events of a stored topic on.
  std::optional<std::uint32_t> max_backlog = {};
  std::optional<std::uint32_t> max_sends_in_row = {};
  std::optional<duration> give_up_after = {};
};

struct subscription_options {
  // Each node with this subscription gets each event. Otherwise one of them does.
  bool on_each_node = false;
  std::uint32_t max_buffered = 10'000;  // events that wait for the subscriber
  std::uint32_t concurrent = 1;         // open calls; with more than one, events lose their order
  duration deadline = std::chrono::seconds(10);  // of each call
};

/// The functions of a `topic` that do not depend on the type of its events.
class any_topic {
 public:
  /// Ends a subscription of this node, and drops the events that wait for it. Throws like `group::remove`.
  void unsubscribe(const std::string& name) const;

  // All functions with `stored` in their names throw std::logic_error without `topic_options::stored`.

  /// From now on, the key gets each event of `publish_stored`, also after all nodes have restarted. `key` is
  /// empty for a service without keys. Both block like `service::call`, have its errors, and may be repeated.
  /// `bad_input` says that the service cannot take the events, or that the topic has too many subscriptions.
  [[nodiscard]] error subscribe_stored(const std::string& service_name, const std::string& key,
                                       time_limit max_time) const;
  /// Also drops the events that wait for the key.
  [[nodiscard]] error unsubscribe_stored(const std::string& service_name, const std::string& key,
                                         time_limit max_time) const;

  /// The same for the handler of a key, which names its own service. They go through its outbox. Throws
  /// std::invalid_argument if the service cannot take the events.
  void subscribe_stored(const std::string& service_name, const key_context& key) const;
  void unsubscribe_stored(const std::string& service_name, const key_context& key) const;

  /// Passes an event to a subscriber, and calls `done` once, on any thread.
  using receiver = std::function<void(detail::outgoing_request event, duration deadline,
                                      const std::function<void(const error&)>& done)>;

 protected:
  any_topic(cluster_handle& members, const std::string& name, detail::codec type,
            const topic_options& settings);

  [[nodiscard]] error publish_encoded(std::string event) const;
  [[nodiscard]] error publish_encoded(const key_context& key, std::string event) const;
  void add_subscription(const std::string& name, const subscription_options& settings,
                        const receiver& receive) const;
  /// Its result says whether the node stops, so that an inlet has to stay open for the events of accepted work.
  [[nodiscard]] std::function<bool()> drain_check() const;

 private:
  struct node_services;
  std::shared_ptr<const node_services> services_;  // null in the process of an isolated worker

  [[nodiscard]] const node_services& stored_services() const;
};

/// Events of one type, which any node publishes and any node subscribes to.
///
///   troupe::topic<shop::Order> orders(node, "orders");  // on each node that uses it
///   orders.subscribe("billing", invoices);
///   troupe::error problem = orders.publish(order);
///
/// Copies stand for the same topic. Thread-safe. The constructor, `subscribe` and `unsubscribe` change the
/// supervision tree: they throw like the functions of `group`, and are not for handlers. Names have 1 to 64
/// letters, digits, `-` and `_`.
template <serializable Event>
class topic : public any_topic {
 public:
  /// Adds the topic to a node, which must not have it yet.
  topic(cluster_handle& members, const std::string& name, const topic_options& settings = {})
      : any_topic(members, name, detail::codec_of<Event>(), settings) {}

  /// Each subscription that is not stored gets the event at most once. Does not block. Returns `too_large`
  /// beyond `max_topic_event_bytes`, and `unavailable` in an isolated worker. Once the node stops, it returns `stopping`, except
  /// in the handler of a request or a message. Later losses are only counted.
  [[nodiscard]] error publish(const Event& event) const {
    return publish_encoded(detail::serialize(event));
  }

  /// Publishes through the outbox of the key, so only if its request succeeds. Stored subscriptions get the
  /// event reliably, and the others at most once. Returns `too_large` like `publish`, and beyond
  /// `cluster.message_limit_bytes` / 4 / `max_outbox`, which is 16 KiB by default.
  [[nodiscard]] error publish_stored(const key_context& key, const Event& event) const {
    return publish_encoded(key, detail::serialize(event));
  }

  /// Calls the service, or the key of `for_key`, with each event. Throws std::length_error if the node
  /// cannot announce another service.
  template <class Response>
  void subscribe(const std::string& name, const service<Event, Response>& target,
                 const subscription_options& settings = {}) const {
    subscribe_calls(name, [target](const Event& /*event*/) { return target; }, settings);
  }

  /// Calls the key that `key_of` names for each event.
  template <class Response, std::invocable<const Event&> KeyOf>
  void subscribe(const std::string& name, const cluster_service<Event, Response>& keys,
                 const KeyOf& key_of, const subscription_options& settings = {}) const {
    subscribe_calls(
        name, [keys, key_of](const Event& event) { return keys.for_key(key_of(event)); }, settings);
  }

  /// The same two for a class that has the event among its messages.
  template <class Worker>
  void subscribe(const std::string& name, const actor_ref<Worker>& target,
                 const subscription_options& settings = {}) const {
    subscribe_calls(name, [target](const Event& /*event*/) { return target; }, settings);
  }
  template <class Worker, std::invocable<const Event&> KeyOf>
  void subscribe(const std::string& name, const keyed_service<Worker>& keys, const KeyOf& key_of,
                 const subscription_options& settings = {}) const {
    subscribe_calls(
        name, [keys, key_of](const Event& event) { return keys.for_key(key_of(event)); }, settings);
  }

  /// Offers each event to a pipeline, with the key that `key_of` names if that is not empty.
  void subscribe(const std::string& name, const pipeline_inlet<Event>& inlet,
                 const std::function<std::string(const Event&)>& key_of = {},
                 const subscription_options& settings = {}) const {
    add_subscription(
        name, settings,
        [offer = inlet.feeder(drain_check()), key_of](const detail::outgoing_request& request,
                                                      duration, const auto& done) {
          const Event& event = *static_cast<const Event*>(request.content.get());
          done(offer({request.content, {.key = key_of ? key_of(event) : std::string()}}));
        });
  }

 private:
  template <class TargetOf>
  void subscribe_calls(const std::string& name, const TargetOf& target_of,
                       const subscription_options& settings) const {
    add_subscription(
        name, settings,
        [target_of](detail::outgoing_request request, duration deadline, const auto& done) {
          const detail::any_value value = request.content;
          const Event& event = *static_cast<const Event*>(value.get());
          deliver(target_of(event), event, std::move(request), deadline, done);
        });
  }

  template <class Request, class Response, class Done>
  static void deliver(const service<Request, Response>& target, const Event& event,
                      detail::outgoing_request request, duration deadline, const Done& done) {
    request.content = detail::to_any<Request>(event);
    request.deadline = detail::deadline_after(target.client()->now(), deadline);
    request.attributes = target.attributes();
    target.client()->send(std::move(request), [done](const detail::any_result& response) {
      done(response ? error{} : response.error());
    });
  }
  template <class Worker, class Done>
  static void deliver(const actor_ref<Worker>& target, const Event& event,
                      detail::outgoing_request request, duration deadline, const Done& done) {
    deliver(target.as_service(), event, std::move(request), deadline, done);
  }
};

}  // namespace troupe
