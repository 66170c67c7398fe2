#include "runtime/cluster/topics/stored_topic.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::cluster {
namespace {

constexpr std::uint32_t stored_topic_version = 1;

}  // namespace

stored_topic::stored_topic(std::shared_ptr<const topic_parts> parts) : parts_(std::move(parts)) {
  state_.set_version(stored_topic_version);
}

void stored_topic::restore(const wire::StoredTopic& saved) {
  if (saved.version() != stored_topic_version)
    throw std::runtime_error("a newer release has stored this topic: upgrade this node");
  state_ = saved;
}

result<success> stored_topic::operator()(const wire::TopicRequest& request, call_context& context) {
  switch (request.kind()) {
    case wire::TopicRequest::PUBLISH: return publish(request, this_key(context));
    case wire::TopicRequest::SUBSCRIBE: return subscribe(request);
    case wire::TopicRequest::UNSUBSCRIBE:
      return unsubscribe(request.subscriber(), this_key(context));
    case wire::TopicRequest::CLAIM: return claim(request.sequence());
    default:
      return error{errc::unavailable, "a newer release has sent this request: upgrade this node"};
  }
}

// Returns the number of subscribers if it is none of them.
int stored_topic::index_of(const wire::StoredTopic::Subscriber& subscriber) const {
  const auto& all = state_.subscribers();
  const auto found = std::find_if(all.begin(), all.end(), [&](const auto& listed) {
    return listed.service() == subscriber.service() && listed.key() == subscriber.key();
  });
  return static_cast<int>(found - all.begin());
}

// The stored type counts, so that it does not matter which node has the key.
error stored_topic::check_type(const wire::TopicRequest& request) const {
  return state_.subscribers().empty() ? error{} : parts_->check_type(state_.type(), request.type());
}

result<success> stored_topic::publish(wire::TopicRequest request, const key_context& key) {
  if (error problem = check_type(request)) return problem;
  for (const std::string& event : request.events()) {
    for (const wire::StoredTopic::Subscriber& subscriber : state_.subscribers())
      key.send_encoded({subscriber.service(), subscriber.key(), request.type(), event});
  }
  state_.set_sequence(state_.sequence() + 1);
  request.set_sequence(state_.sequence());
  key.send(parts_->path_of("publisher"), {}, request);
  return success{};
}

result<success> stored_topic::subscribe(const wire::TopicRequest& request) {
  if (error problem = check_type(request)) return problem;
  if (index_of(request.subscriber()) < state_.subscribers_size()) return success{};
  const std::uint32_t max_subscribers = parts_->settings.max_outbox - 1;
  if (static_cast<std::uint32_t>(state_.subscribers_size()) >= max_subscribers) {
    return error{
        errc::bad_input,
        concat({"the topic '", parts_->name, "' has at most ", std::to_string(max_subscribers),
                " stored subscriptions: end one, or raise its max_outbox"})};
  }
  state_.set_type(request.type());
  *state_.add_subscribers() = request.subscriber();
  return success{};
}

success stored_topic::unsubscribe(const wire::StoredTopic::Subscriber& subscriber,
                                  const key_context& key) {
  if (const int index = index_of(subscriber); index < state_.subscribers_size()) {
    state_.mutable_subscribers()->DeleteSubrange(index, 1);
    key.cancel_sends(subscriber.service(), subscriber.key());
  }
  return {};
}

// A sequence number from the future is from before a reset of the key.
result<success> stored_topic::claim(std::uint64_t sequence) {
  if (sequence <= state_.claimed() || sequence > state_.sequence())
    return error{errc::bad_input, "an earlier attempt has taken the event"};
  state_.set_claimed(sequence);
  return success{};
}

}  // namespace troupe::cluster
