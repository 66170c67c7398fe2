#include "runtime/cluster/topics/topic_parts.hpp"

#include <troupe/support/text.hpp>

#include <prometheus/counter.h>

#include <array>
#include <bit>

#include "runtime/cluster/cluster_client.hpp"

namespace troupe::cluster {
namespace {

constexpr std::array topic_drop_names{"full", "unconfirmed", "failed", "stopped"};

}  // namespace

topic_parts::topic_parts(std::shared_ptr<const cluster_hub> node, std::string topic_name,
                         detail::codec event_type, const topic_options& chosen)
    : hub(std::move(node)),
      name(std::move(topic_name)),
      type(std::move(event_type)),
      settings(chosen),
      metrics_(hub->host->parts().node_metrics),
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

void topic_parts::count_published() const { published_.Increment(); }

void topic_parts::count_delivered() const { delivered_.Increment(); }

void topic_parts::count_dropped(topic_drop reason, std::size_t events, const std::string& path,
                                const std::string& text) const {
  const auto index = static_cast<std::size_t>(reason);
  const auto before = static_cast<std::size_t>(dropped_[index]->Value());
  dropped_[index]->Increment(static_cast<double>(events));
  if (std::bit_width(before + events) == std::bit_width(before)) return;
  hub->log.warn("topic_events_dropped", {{"service", path},
                                         {"reason", topic_drop_names[index]},
                                         {"total", std::to_string(before + events)},
                                         {"error", text}});
}

}  // namespace troupe::cluster
