#pragma once

#include <troupe/kafka_pipeline.hpp>
#include <troupe/module/kafka_partitions.hpp>

#include <condition_variable>
#include <mutex>

namespace troupe::kafka {

/// Offers the batches of a feed to a pipeline, one after the other. No item is under way between two batches, so
/// the feed commits and gives partitions up as it does for any handler.
class offered_records final : public detail::topic_reader {
 public:
  using decoder = std::function<detail::any_value(const kafka_record&)>;

  offered_records(decoder decode, duration drain_time)
      : decode_(std::move(decode)), drain_time_(drain_time) {}

  /// For the processor of the feed. After a quarter of a second it withdraws the records that the pipeline has not
  /// taken, and waits for the others; after `stop` for the time of a drain at most.
  [[nodiscard]] outcome offer(std::span<const kafka_record> batch, const std::stop_token& stop);

  [[nodiscard]] std::uint64_t open(std::function<void()> wake) override;
  void close(std::uint64_t number) override;
  [[nodiscard]] std::vector<detail::source_item> take(std::size_t max_items) override;
  void reject(item_origin item, std::string reason) override;
  void acknowledge(std::span<const item_origin> items) override;

 private:
  struct record_state {
    enum : std::uint8_t { waiting, taken, finished } phase = waiting;
    std::string rejection = {};
  };

  /// Returns null unless the pipeline has this record now.
  [[nodiscard]] record_state* find_taken(item_origin item);
  void take_back();

  decoder decode_;
  duration drain_time_;
  // A lock, because the processor blocks on these records while the worker of the pipeline must not.
  std::mutex lock_;
  std::condition_variable_any changed_;
  std::function<void()> wake_;
  std::uint64_t opened_ = 0;
  std::span<const kafka_record> batch_;
  std::vector<record_state> states_;  // of `batch_`
  std::size_t next_ = 0;              // No record before it waits.
  std::size_t under_way_ = 0;
  bool is_offering_ = false;
};

[[nodiscard]] handler_factory offering_handlers(std::shared_ptr<offered_records> records);

}  // namespace troupe::kafka
