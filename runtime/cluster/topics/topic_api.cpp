// The functions of runtime/include/troupe/topic.hpp.

#include <troupe/process.hpp>
#include <troupe/support/text.hpp>
#include <troupe/topic.hpp>

#include <algorithm>

#include "runtime/cluster/cluster_module.hpp"
#include "runtime/cluster/topics/stored_topic.hpp"
#include "runtime/cluster/topics/topic_publisher.hpp"
#include "runtime/cluster/topics/topic_subscription.hpp"
#include "runtime/service/calls/held_output.hpp"
#include "runtime/service/supervised_group.hpp"

namespace troupe {
namespace {

using cluster::topic_parts;
using cluster::wire::TopicRequest;

// The other members would reject a record with too many services.
void check_room_for_offer(const cluster::cluster_hub& hub) {
  const auto desired = hub.desired();
  std::size_t bytes = 0;
  for (const auto& [path, local] : desired->services) bytes += local->offer.ByteSizeLong();
  if (bytes <= cluster::max_record_bytes * 3 / 4) return;
  throw std::length_error(
      "this node cannot announce more topics or subscriptions: reach many keys by one with key_of");
}

// The group checks the letters.
void check_topic_name(const std::string& name) {
  if (name.empty() || name.size() > 64)
    throw std::invalid_argument("the name of a topic or a subscription has 1 to 64 characters");
}

// A second attempt could deliver an event twice.
service_options topic_worker_options() {
  return {.breaker = {.enabled = false}, .retries = {.attempts = 1}};
}

result<TopicRequest> topic_publication(const topic_parts& parts, std::string event,
                                       std::size_t max_bytes = max_topic_event_bytes) {
  if (event.size() > max_bytes) {
    return error{errc::too_large,
                 concat({"an event of the topic '", parts.name, "' has ",
                         std::to_string(event.size()), " bytes, and may have ",
                         std::to_string(max_bytes), ": publish a reference to the data"})};
  }
  TopicRequest request = parts.make_request(TopicRequest::PUBLISH);
  request.add_events(std::move(event));
  return request;
}

TopicRequest subscriber_change(const topic_parts& parts, TopicRequest::Kind kind,
                               const std::string& service_name, const std::string& key) {
  TopicRequest request = parts.make_request(kind);
  request.mutable_subscriber()->set_service(service_name);
  request.mutable_subscriber()->set_key(key);
  return request;
}

// A subscriber that cannot take events would fill the outbox of the topic.
error check_stored_subscriber(const topic_parts& parts, const std::string& service_name,
                              const std::string& key) {
  const auto rejection = [&](std::string_view reason) {
    return error{errc::bad_input, concat({"the service '", service_name, "' cannot subscribe to '",
                                          parts.name, "': ", reason})};
  };
  const auto desired = parts.hub->desired();
  const cluster::local_service* local = desired->find(service_name);
  if (local == nullptr) return rejection("subscribe on a node that runs it");
  const detail::codec& request = local->codecs.request;
  const bool takes_events =
      request.message_name == parts.type.message_name ||
      (request.has_message != nullptr && request.has_message(parts.type.message_name));
  if (!local->codecs.is_serializable() || !takes_events)
    return rejection(
        concat({"it must take ", parts.type.message_name, " and have a serializable response"}));
  if (!cluster::is_keyed(local->offer)) return key.empty() ? error{} : rejection("it has no keys");
  if (key.empty() || key.size() > max_routing_key_bytes)
    return rejection("name a key of 1 to 512 bytes");
  return {};
}

error call_stored_topic(const topic_parts& parts, TopicRequest request, time_limit max_time) {
  const result<success> response = parts.stored_key().call(std::move(request), max_time);
  return response ? error{} : response.error();
}

}  // namespace

struct any_topic::node_services {
  std::shared_ptr<const topic_parts> parts;
  std::weak_ptr<detail::supervised_group> workers;  // What a subscription holds may hold the topic.
  cluster::topic_service publisher;

  [[nodiscard]] group running_group() const {
    if (auto alive = workers.lock()) return group(std::move(alive));
    throw std::runtime_error(concat({"the topic '", parts->name, "' has ended with its node"}));
  }
  [[nodiscard]] bool has(const std::string& subscription, bool on_each_node) const {
    return parts->hub->desired()->services.contains(
        parts->path_of(topic_parts::child_for(subscription, on_each_node)));
  }
};

any_topic::any_topic(cluster_handle& members, const std::string& name, detail::codec type,
                     const topic_options& settings) {
  if (is_worker_process()) return;
  check_topic_name(name);
  if (settings.max_buffered == 0 || settings.max_outbox < 2 || settings.max_outbox > 2048) {
    throw std::invalid_argument(
        concat({"the topic '", name, "': max_buffered is at least 1, and max_outbox 2 to 2048"}));
  }
  const cluster::cluster_module& module = module_behind(members);
  if (!module.is_enabled())
    throw std::logic_error("this node needs cluster.listen or cluster.join for a topic");
  check_room_for_offer(*module.hub());
  const auto parts = std::make_shared<const topic_parts>(
      module.hub(), name, std::move(type), settings,
      module.services().implementation()->environment().open_requests);
  group workers = module.services().add_group(parts->group_name());
  service_options publishing = topic_worker_options();
  publishing.waiting_limit = settings.max_buffered;
  const cluster::topic_service publisher = workers.add_workers(
      "publisher", [parts](worker_context&) { return cluster::topic_publisher(parts); },
      publishing);
  services_ = std::make_shared<const node_services>(
      node_services{parts, workers.implementation(), publisher});
  if (!settings.stored) return;
  members.add_keyed<cluster::stored_topic>(
      parts->stored_name(),
      {.recovery = key_recovery::store,
       .max_outbox = settings.max_outbox,
       .max_backlog = settings.max_backlog,
       .max_sends_in_row = settings.max_sends_in_row,
       .give_up_after = settings.give_up_after},
      [parts](const std::string& /*key*/) { return cluster::stored_topic(parts); });
}

error any_topic::publish_encoded(std::string event) const {
  if (!services_)
    return {errc::unavailable, "an isolated worker cannot publish: let its caller do it"};
  result<TopicRequest> request = topic_publication(*services_->parts, std::move(event));
  if (!request) return request.error();
  const std::shared_ptr<const topic_parts>& parts = services_->parts;
  // It counts first and asks then, so a stop that begins in between waits.
  std::shared_ptr<const void> held = parts->hold_events();
  const bool is_nested = detail::call_of_thread != nullptr && detail::call_of_thread->ids.request;
  if (!is_nested && parts->is_stopping()) return {errc::stopping, "the node is stopping"};
  auto done = [parts, held = std::move(held)](const error& problem) mutable {
    held.reset();
    if (!problem) return;
    const bool is_full = problem.code == errc::overloaded;
    parts->count_dropped(is_full ? cluster::topic_drop::full : cluster::topic_drop::unconfirmed, 1,
                         parts->path_of("publisher"), problem.text);
  };
  auto publish = [parts, publisher = services_->publisher, request = *std::move(request),
                  done = std::move(done)](const error* problem) mutable {
    if (problem == &detail::undone_request()) return;
    parts->count_published();
    if (problem != nullptr) return done(*problem);
    parts->call(publisher, std::move(request), std::chrono::minutes(1), std::move(done));
  };
  if (detail::is_output_held()) return detail::hold_output(std::move(publish));
  publish(nullptr);
  return {};
}

std::function<bool()> any_topic::drain_check() const {
  if (!services_) return [] { return false; };
  // An accepted request may publish until the stop ends.
  return [parts = services_->parts] { return parts->is_stopping(); };
}

void any_topic::add_subscription(const std::string& name, const subscription_options& settings,
                                 const receiver& receive) const {
  if (!services_) return;
  check_topic_name(name);
  const std::shared_ptr<const topic_parts>& parts = services_->parts;
  const std::string subject = concat({"the subscription '", name, "' of '", parts->name, "'"});
  if (settings.max_buffered == 0 || settings.concurrent == 0 || settings.deadline <= duration{0})
    throw std::invalid_argument(subject +
                                ": max_buffered, concurrent and deadline must be above 0");
  if (services_->has(name, true) || services_->has(name, false))
    throw std::invalid_argument(subject + " exists on this node already");
  check_room_for_offer(*parts->hub);
  const std::string child = topic_parts::child_for(name, settings.on_each_node);
  const auto make_worker = [parts, child, settings, receive](worker_context& context) {
    return cluster::topic_subscription(parts, parts->path_of(child), settings, receive,
                                       context.timers);
  };
  services_->running_group().add_workers(child, make_worker, topic_worker_options());
}

void any_topic::unsubscribe(const std::string& name) const {
  if (services_)
    services_->running_group().remove(topic_parts::child_for(name, services_->has(name, true)));
}

const any_topic::node_services& any_topic::stored_services() const {
  if (services_ && services_->parts->settings.stored) return *services_;
  throw std::logic_error(
      "this needs a topic with the option `stored`, outside of isolated workers");
}

error any_topic::publish_encoded(const key_context& key, std::string event) const {
  const topic_parts& parts = *stored_services().parts;
  // The topic must be able to store all copies of the event, and as much again for their addresses.
  const std::size_t max_bytes =
      parts.hub->settings().message_limit_bytes / 4 / parts.settings.max_outbox;
  const result<TopicRequest> request =
      topic_publication(parts, std::move(event), std::min(max_bytes, max_topic_event_bytes));
  if (!request) return request.error();
  key.send(parts.stored_name(), cluster::stored_topic_key, *request);
  return {};
}

error any_topic::subscribe_stored(const std::string& service_name, const std::string& key,
                                  time_limit max_time) const {
  if (!services_) return {};  // The process repeats the `main` of its node, which has done it.
  const topic_parts& parts = *stored_services().parts;
  if (error problem = check_stored_subscriber(parts, service_name, key)) return problem;
  return call_stored_topic(
      parts, subscriber_change(parts, TopicRequest::SUBSCRIBE, service_name, key), max_time);
}

error any_topic::unsubscribe_stored(const std::string& service_name, const std::string& key,
                                    time_limit max_time) const {
  if (!services_) return {};
  const topic_parts& parts = *stored_services().parts;
  return call_stored_topic(
      parts, subscriber_change(parts, TopicRequest::UNSUBSCRIBE, service_name, key), max_time);
}

void any_topic::subscribe_stored(const std::string& service_name, const key_context& key) const {
  const topic_parts& parts = *stored_services().parts;
  if (const error problem = check_stored_subscriber(parts, service_name, key.name()))
    throw std::invalid_argument(problem.text);
  key.send(parts.stored_name(), cluster::stored_topic_key,
           subscriber_change(parts, TopicRequest::SUBSCRIBE, service_name, key.name()));
}

void any_topic::unsubscribe_stored(const std::string& service_name, const key_context& key) const {
  const topic_parts& parts = *stored_services().parts;
  key.send(parts.stored_name(), cluster::stored_topic_key,
           subscriber_change(parts, TopicRequest::UNSUBSCRIBE, service_name, key.name()));
}

}  // namespace troupe
