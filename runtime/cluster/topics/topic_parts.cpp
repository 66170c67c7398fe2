#include "runtime/cluster/topics/topic_parts.hpp"

#include <troupe/support/text.hpp>

#include <prometheus/counter.h>

#include <array>
#include <bit>

#include "runtime/cluster/calls/cluster_client.hpp"

namespace troupe::cluster {
namespace {

constexpr std::array topic_drop_names{"full", "unconfirmed", "failed", "stopped"};

}  // namespace

topic_parts::topic_parts(std::shared_ptr<const cluster_hub> node, std::string topic_name,
                         detail::codec event_type, const topic_options& chosen,
                         std::shared_ptr<detail::open_request_count> open_in_node)
    : hub(std::move(node)),
      name(std::move(topic_name)),
      type(std::move(event_type)),
      settings(chosen),
      open_in_node_(std::move(open_in_node)),
      metrics_(hub->host()->parts().node_metrics),
      published_(metrics_->counter("troupe_topic_published_total",
                                   "Events for the subscriptions that are not stored",
                                   {{"topic", name}})),
      delivered_(metrics_->counter("troupe_topic_delivered_total",
                                   "Events that a subscriber has taken", {{"topic", name}})) {
  dropped_.reserve(topic_drop_names.size());
  for (const char* reason : topic_drop_names) {
    dropped_.push_back(&metrics_->counter("troupe_topic_dropped_total",
                                          "Events that a subscriber may have missed",
                                          {{"topic", name}, {"reason", reason}}));
  }
}

std::string topic_parts::path_of(const std::string& child) const {
  return concat({group_name(), "/", child});
}

topic_service topic_parts::service_on(const std::string& member_name, const std::string& path,
                                      const std::string& key) const {
  using target = cluster_client::target;
  return topic_service(std::make_shared<cluster_client>(
      std::make_shared<target>(target{.hub = hub,
                                      .service = path,
                                      .codecs = detail::codecs_of<topic_service>(),
                                      .calls = {.member = member_name}}),
      key));
}

wire::TopicRequest topic_parts::make_request(wire::TopicRequest::Kind kind) const {
  wire::TopicRequest request;
  request.set_kind(kind);
  request.set_type(type.message_name);
  return request;
}

error topic_parts::check_type(const std::string& expected, const std::string& found) const {
  if (found == expected) return {};
  return {errc::bad_input,
          concat({"the topic '", name, "' has events of the type ", expected, ", not ",
                  found.substr(0, 500), ": use another topic for these"})};
}

detail::outgoing_request topic_parts::accepted_request(detail::any_value content) const {
  detail::outgoing_request request{.content = std::move(content), .deadline = {}};
  hub->host()->assign_ids(request.id, request.trace);
  return request;
}

void topic_parts::call(const topic_service& target, wire::TopicRequest request, duration max_time,
                       std::move_only_function<void(const error&)> done) const {
  detail::outgoing_request sent = accepted_request(detail::to_any(std::move(request)));
  sent.deadline = hub->now() + max_time;
  target.client()->send(std::move(sent),
                        [done = std::move(done)](const detail::any_result& response) mutable {
                          done(response ? error{} : response.error());
                        });
}

std::shared_ptr<const void> topic_parts::hold_events() const {
  open_in_node_->add();
  return {open_in_node_.get(), [open = open_in_node_](const void* /*count*/) { open->remove(); }};
}

bool topic_parts::is_stopping() const {
  const auto permit = hub->host()->enter();
  return !permit && permit.error().code == errc::stopping;
}

void topic_parts::count_published() const { published_.Increment(); }

void topic_parts::count_delivered() const { delivered_.Increment(); }

void topic_parts::count_dropped(topic_drop reason, std::size_t events, const std::string& path,
                                const std::string& text) const {
  const auto index = static_cast<std::size_t>(reason);
  const auto before = static_cast<std::size_t>(dropped_[index]->Value());
  dropped_[index]->Increment(static_cast<double>(events));
  if (std::bit_width(before + events) == std::bit_width(before)) return;
  hub->log().warn("topic_events_dropped", {{"service", path},
                                           {"reason", topic_drop_names[index]},
                                           {"total", std::to_string(before + events)},
                                           {"error", text}});
}

}  // namespace troupe::cluster
