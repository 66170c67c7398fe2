#include "runtime/cluster/topics/topic_subscription.hpp"

#include <troupe/module/actor_base.hpp>

namespace troupe::cluster {

result<success> topic_subscription::operator()(const wire::TopicRequest& batch,
                                               call_context& context) {
  if (error problem = parts_->check_type(parts_->type.message_name, batch.type())) return problem;
  scope_ = context.scope();
  for (const std::string& event : batch.events()) {
    if (!buffer_.push(event)) parts_->count_dropped(topic_drop::full, 1, path_);
    deliver_waiting();
  }
  return success{};
}

void topic_subscription::deliver_waiting() {
  while (!buffer_.empty() && open_calls_ < settings_.concurrent) deliver(buffer_.pop());
}

void topic_subscription::deliver(const std::string& bytes) {
  ++open_calls_;
  const auto done = [this, parts = parts_, path = path_, scope = scope_](const error& problem) {
    if (problem) {
      const topic_drop reason =
          problem.code == errc::stopping ? topic_drop::stopped : topic_drop::failed;
      parts->count_dropped(reason, 1, path, problem.text);
    } else {
      parts->count_delivered();
    }
    scope->post(0, [this] {
      --open_calls_;
      deliver_waiting();
    });
  };
  const detail::any_result event = decode(parts_->type, bytes);
  if (!event) return done(event.error());
  try {
    receive_(*event, settings_.deadline, done);
  } catch (...) {  // A crash would cost the whole buffer.
    done({errc::crashed, "key_of threw: " + text_of(std::current_exception())});
  }
}

}  // namespace troupe::cluster
