#pragma once

#include <troupe/kafka_pipeline.hpp>
#include <troupe/module/supervised_loop.hpp>
#include <troupe/published.hpp>

#include <condition_variable>

#include "runtime/modules/kafka/publisher.hpp"

namespace troupe::kafka {

/// Writes the items of pipelines to one topic, on a supervised task because librdkafka blocks. Their credit bounds
/// its queue.
class topic_outlet final : public detail::topic_writer {
 public:
  /// `start_ms` tells its ids from those of other starts. Throws std::invalid_argument like a feed.
  topic_outlet(const kafka_settings& settings, const topic_sink_options& options,
               std::int64_t start_ms, const logger& log);

  /// Throws like `group::every`.
  void start(group& parent, const std::string& name);
  /// What is not confirmed by now is never confirmed.
  void stop();
  [[nodiscard]] const std::string& topic() const noexcept { return topic_; }
  /// Why it waits, or nothing.
  [[nodiscard]] std::string problem() const { return *problem_.get(); }

  void write(const detail::any_sink& owner, std::string value, const item_info& info,
             write_receipt done) override;
  void withdraw(const detail::any_sink& owner) override;

 private:
  struct waiting_write {
    const detail::any_sink* owner;
    output record;
    write_receipt done;
  };

  void step(const std::stop_token& stop);
  void begin_writes(const std::stop_token& stop);

  std::string topic_;
  std::int64_t start_ms_;
  published<std::string> problem_;
  // A lock, because the task blocks in librdkafka while the workers of pipelines add to the queue.
  std::mutex lock_;
  std::condition_variable_any changed_;
  std::vector<waiting_write> waiting_;
  // Only the task uses these.
  logger log_;
  std::optional<publisher> publisher_;
  std::vector<write_receipt> unconfirmed_;
  std::uint64_t written_ = 0;
  supervised_loop loop_;
};

}  // namespace troupe::kafka
