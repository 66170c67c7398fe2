#include "runtime/cluster/topics/topic_publisher.hpp"

#include <algorithm>
#include <set>

namespace troupe::cluster {
namespace {

constexpr int max_topic_batch_events = 1024;

/// The member that should get the events of a shared subscription comes first. The hash spreads the
/// publishers. This node's services come from `desired`, because the view lags behind a `subscribe`.
std::vector<cluster_member> members_by_preference(const cluster_view& view,
                                                  const desired_state& desired) {
  std::vector<cluster_member> members = view.members;
  for (cluster_member& listed : members) {
    if (listed.name != view.self) continue;
    listed.services.clear();
    for (const auto& [path, local] : desired.services) listed.services.push_back(path);
  }
  std::ranges::sort(members, {}, [&](const cluster_member& listed) {
    return std::tuple(listed.state != member_state::up, listed.draining, listed.name != view.self,
                      stable_hash(view.self + listed.name));
  });
  return members;
}

}  // namespace

topic_publisher::~topic_publisher() {
  for (const auto& [target, buffer] : buffers_)
    parts_->count_dropped(topic_drop::stopped, buffer.size(), target.second);
}

void topic_publisher::operator()(const wire::TopicRequest& request, call_context& context,
                                 const reply<success>& respond) {
  if (error problem = parts_->check_type(parts_->type.message_name, request.type()))
    return respond(std::move(problem));
  scope_ = context.scope();
  update_subscriptions();
  if (request.sequence() == 0 || subscriptions_.empty()) {
    fan_out(request);
    return respond(success{});
  }
  // An outbox may repeat its request, also to another node. Only the first claim succeeds.
  wire::TopicRequest claim = parts_->make_request(wire::TopicRequest::CLAIM);
  claim.set_sequence(request.sequence());
  parts_->stored_key().call(std::move(claim), context,
                            [this, request, respond](const result<success>& claimed) {
                              if (claimed) {
                                parts_->count_published();
                                fan_out(request);
                              } else {
                                parts_->count_dropped(topic_drop::unconfirmed, 1,
                                                      parts_->stored_name(), claimed.error().text);
                              }
                              respond(success{});
                            });
}

void topic_publisher::update_subscriptions() {
  const auto view = parts_->hub->view();
  const auto desired = parts_->hub->desired();
  if (view == view_.lock() && desired == desired_.lock()) return;
  view_ = view;
  desired_ = desired;
  subscriptions_.clear();
  const std::string for_each_node = parts_->path_of(topic_parts::child_for({}, true));
  const std::string for_one_node = parts_->path_of(topic_parts::child_for({}, false));
  std::set<std::string> assigned;
  for (const cluster_member& listed : members_by_preference(*view, *desired)) {
    for (const std::string& path : listed.services) {
      if (path.starts_with(for_each_node) ||
          (path.starts_with(for_one_node) && assigned.insert(path).second))
        subscriptions_.emplace_back(listed.name, path);
    }
  }
}

void topic_publisher::fan_out(const wire::TopicRequest& request) {
  for (const address& target : subscriptions_) {
    const auto [entry, was_idle] = buffers_.try_emplace(target, parts_->settings.max_buffered);
    for (const std::string& event : request.events()) {
      if (!entry->second.push(event)) parts_->count_dropped(topic_drop::full, 1, target.second);
    }
    if (was_idle) send_batch(target);
  }
}

void topic_publisher::send_batch(const address& target) {
  topic_buffer& buffer = buffers_.at(target);
  if (buffer.empty()) {
    buffers_.erase(target);
    if (buffers_.empty()) held_.reset();
    return;
  }
  if (!held_) held_ = parts_->hold_events();
  wire::TopicRequest batch = parts_->make_request(wire::TopicRequest::PUBLISH);
  const std::size_t full_bytes =
      std::min<std::size_t>(max_topic_event_bytes, parts_->hub->settings().message_limit_bytes / 4);
  std::size_t bytes = 0;
  while (!buffer.empty() && bytes < full_bytes && batch.events_size() < max_topic_batch_events)
    bytes += (*batch.add_events() = buffer.pop()).size();
  const auto done = [this, parts = parts_, scope = scope_, target,
                     events = static_cast<std::size_t>(batch.events_size())](const error& problem) {
    if (problem) parts->count_dropped(topic_drop::unconfirmed, events, target.second, problem.text);
    scope->post(0, [this, target] { send_batch(target); });
  };
  parts_->call(parts_->service_on(target.first, target.second), std::move(batch), topic_hop_time,
               done);
}

}  // namespace troupe::cluster
