#pragma once

#include "runtime/cluster/topics/topic_buffer.hpp"
#include "runtime/cluster/topics/topic_parts.hpp"

namespace troupe::cluster {

/// The worker in front of one subscriber. It responds to publishers at once, so they never wait for that.
class topic_subscription {
 public:
  topic_subscription(std::shared_ptr<const topic_parts> parts, std::string path,
                     const subscription_options& settings, any_topic::receiver receive)
      : parts_(std::move(parts)),
        path_(std::move(path)),
        settings_(settings),
        receive_(std::move(receive)),
        buffer_(settings.max_buffered) {}
  topic_subscription(const topic_subscription&) = delete;
  topic_subscription& operator=(const topic_subscription&) = delete;
  ~topic_subscription() { parts_->count_dropped(topic_drop::stopped, buffer_.size(), path_); }

  result<success> operator()(const wire::TopicRequest& batch, call_context& context);

 private:
  void deliver_waiting();
  void deliver(const std::string& bytes);

  const std::shared_ptr<const topic_parts> parts_;
  const std::string path_;
  const subscription_options settings_;
  const any_topic::receiver receive_;
  std::shared_ptr<detail::worker_scope> scope_;
  topic_buffer buffer_;
  std::uint32_t open_calls_ = 0;
};

}  // namespace troupe::cluster
