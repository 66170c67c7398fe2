#pragma once

#include <troupe/pipeline_ends.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

namespace troupe {

/// What happens to an item that is offered to a full inlet.
enum class overflow_rule : std::uint8_t {
  reject,       // The caller gets `overloaded` and keeps it.
  drop_newest,  // It is dropped and counted.
  drop_oldest   // The oldest item that waits is dropped and counted.
};

namespace detail {

class inlet_queue;

[[nodiscard]] std::shared_ptr<inlet_queue> make_inlet_queue(std::size_t capacity,
                                                            overflow_rule rule);
[[nodiscard]] error offer_to(inlet_queue& queue, source_item item);
[[nodiscard]] std::uint32_t max_parked_of(const inlet_queue& queue);
void close_inlet(inlet_queue& queue);
/// Returns the `offer` of a feeder whose items the node has accepted before. While `has_more` returns true, a drain
/// takes those and waits for them. The inlet asks for as long as the result lives, under its lock.
[[nodiscard]] std::function<error(source_item)> feed_inlet(std::shared_ptr<inlet_queue> queue,
                                                           std::function<bool()> has_more);
[[nodiscard]] std::unique_ptr<any_source> read_inlet(std::shared_ptr<inlet_queue> queue,
                                                     pipeline_context& context);

}  // namespace detail

/// The source of one pipeline, into which any thread can put items. It keeps them in memory until they are
/// acknowledged, so they outlast a crash of the pipeline's worker, but not that of the process. A drain takes all
/// that it has accepted. Copies stand for the same inlet. Thread-safe.
template <class T>
class pipeline_inlet {
 public:
  /// `capacity` items may wait, for credit or parked. Throws std::invalid_argument if it is 0.
  explicit pipeline_inlet(std::size_t capacity, overflow_rule rule = overflow_rule::reject)
      : queue_(detail::make_inlet_queue(capacity, rule)) {}

  /// Does not block. Returns `overloaded` as the rule says, and `stopping` after `close` or the begin of a drain.
  /// The inlet sets `info.origin`, and `info.identity` if that is empty.
  [[nodiscard]] error offer(T value, item_info info = {}) const {
    return detail::offer_to(*queue_, {detail::to_any(std::move(value)), std::move(info)});
  }
  /// The pipeline drains after the last item.
  void close() const { detail::close_inlet(*queue_); }

  [[nodiscard]] source_of<T> source() const {
    return {.make =
                [queue = queue_](pipeline_context& context) {
                  return std::make_unique<reader>(detail::read_inlet(queue, context));
                },
            .max_parked = detail::max_parked_of(*queue_)};
  }

  /// For topics; see `detail::feed_inlet`.
  [[nodiscard]] std::function<error(detail::source_item)> feeder(
      std::function<bool()> has_more) const {
    return detail::feed_inlet(queue_, std::move(has_more));
  }

 private:
  class reader final : public pipeline_source<T> {
   public:
    explicit reader(std::unique_ptr<detail::any_source> untyped) : untyped_(std::move(untyped)) {}
    void read(source_output<T>& output) override { untyped_->read_any(output.buffer()); }
    void acknowledge(std::span<const item_origin> items) override { untyped_->acknowledge(items); }
    bool begin_drain() override { return untyped_->begin_drain(); }
    void close() override { untyped_->close(); }

   private:
    std::unique_ptr<detail::any_source> untyped_;
  };

  std::shared_ptr<detail::inlet_queue> queue_;
};

}  // namespace troupe
