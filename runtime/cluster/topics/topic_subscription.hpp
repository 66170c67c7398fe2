#pragma once

#include "runtime/cluster/topics/topic_buffer.hpp"
#include "runtime/cluster/topics/topic_parts.hpp"

namespace troupe::cluster {

/// The worker in front of one subscriber. It responds to publishers at once, so they never wait for that.
class topic_subscription {
 public:
  topic_subscription(std::shared_ptr<const topic_parts> parts, std::string path,
                     const subscription_options& settings, any_topic::receiver receive,
                     worker_timers timers)
      : parts_(std::move(parts)),
        path_(std::move(path)),
        settings_(settings),
        receive_(std::move(receive)),
        timers_(std::move(timers)),
        buffer_(settings.max_buffered) {}
  topic_subscription(const topic_subscription&) = delete;
  topic_subscription& operator=(const topic_subscription&) = delete;
  ~topic_subscription() {
    parts_->count_dropped(topic_drop::stopped, buffer_.size() + paused_, path_);
  }

  result<success> operator()(const wire::TopicRequest& batch, call_context& context);

 private:
  struct delivery {
    detail::any_value event;
    time_point deadline;
    std::uint32_t rejections = 0;
  };

  void deliver_waiting();
  void deliver(const delivery& next);
  void deliver_later(const delivery& rejected, duration pause);
  void end_call();

  const std::shared_ptr<const topic_parts> parts_;
  const std::string path_;
  const subscription_options settings_;
  const any_topic::receiver receive_;
  const worker_timers timers_;
  std::shared_ptr<detail::worker_scope> scope_;
  topic_buffer buffer_;
  std::uint32_t open_calls_ = 0;
  std::uint32_t paused_ = 0;          // those of them that wait for another attempt
  std::shared_ptr<const void> held_;  // while it has events
};

}  // namespace troupe::cluster
