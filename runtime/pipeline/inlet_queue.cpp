// The functions behind <troupe/pipeline_inlet.hpp>.

#include <troupe/pipeline_inlet.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <mutex>
#include <stdexcept>

#include "runtime/pipeline/pipeline_state.hpp"

namespace troupe::detail {

class inlet_queue {
 public:
  inlet_queue(std::size_t capacity, overflow_rule rule) : capacity_(capacity), rule_(rule) {
    if (capacity == 0) throw std::invalid_argument("the capacity of an inlet is at least 1");
  }

  // The oldest item can be dropped only while the pipeline does not have it.
  [[nodiscard]] std::uint32_t max_parked() const {
    const std::size_t room = rule_ == overflow_rule::drop_oldest ? capacity_ / 2 : capacity_;
    return static_cast<std::uint32_t>(std::min<std::size_t>(room, pipelines::max_pipeline_items));
  }

  using feeder = std::function<bool()>;  // see `feed_inlet`

  void add_feeder(const std::shared_ptr<const feeder>& added) {
    const std::lock_guard hold(lock_);
    std::erase_if(feeders_, [](const auto& each) { return each.expired(); });
    feeders_.push_back(added);
  }

  // The worker that `wake` calls delays the stop for the items of a feeder.
  error offer(source_item item, const feeder* from = nullptr) {
    std::unique_lock hold(lock_);
    if (is_closed_ || ((is_draining_ || !delays_stop()) && (from == nullptr || !(*from)())))
      return {errc::stopping, "the pipeline takes no more items"};
    const std::size_t parked = taken_.size() - std::min(taken_.size(), max_items_);
    if (waiting_.size() + std::min<std::size_t>(parked, max_parked()) >= capacity_) {
      if (rule_ == overflow_rule::reject)
        return {errc::overloaded, "the inlet of the pipeline is full; offer the item again later"};
      ++dropped_;
      if (rule_ == overflow_rule::drop_newest) return wake(std::move(hold), dropped_ == 1);
      waiting_.pop_front();
    }
    item.info.origin = {.offset = next_offset_++};
    waiting_.push_back(std::move(item));
    return wake(std::move(hold), waiting_.size() == 1 || dropped_ == 1);
  }

  void close() {
    std::unique_lock hold(lock_);
    is_closed_ = true;
    static_cast<void>(wake(std::move(hold), true));
  }

  void begin_drain() {
    const std::lock_guard hold(lock_);
    is_draining_ = true;
  }

  /// No reader follows, so no stop waits for what is left.
  void detach() {
    const std::lock_guard hold(lock_);
    is_closed_ = true;
    stop_delay_ = nullptr;
  }

  /// A new reader gets again what the last one has not acknowledged.
  void attach(const pipeline_context& context) {
    const std::lock_guard hold(lock_);
    wake_ = context.wake;
    max_items_ = context.max_items;
    identity_prefix_ = context.identity_prefix;
    delay_stop_ = context.delay_stop;
    for (auto item = taken_.rbegin(); item != taken_.rend(); ++item)
      waiting_.push_front(std::move(item->second));
    taken_.clear();
    if (waiting_.empty()) return;
    if (std::shared_ptr<void> renewed = delay_stop_()) stop_delay_ = std::move(renewed);
  }

  void read(read_buffer& buffer) {
    const std::lock_guard hold(lock_);
    for (; !waiting_.empty() && buffer.items.size() < buffer.credit; waiting_.pop_front()) {
      item_info& info = waiting_.front().info;
      if (info.identity.empty() && !identity_prefix_.empty())
        info.identity = identity_prefix_ + std::to_string(info.origin.offset);
      taken_.emplace_hint(taken_.end(), info.origin.offset, waiting_.front());
      buffer.items.push_back(std::move(waiting_.front()));
    }
    buffer.dropped = std::exchange(dropped_, 0);
    is_closed_ = is_closed_ || (is_draining_ && !awaits_feeder());
    buffer.has_ended = is_closed_ && waiting_.empty();
    // The worker delays the stop for what it has taken, unless that is held.
    if (is_draining_ && !is_closed_ && waiting_.empty()) stop_delay_ = nullptr;
  }

  void acknowledge(std::span<const item_origin> items) {
    const std::lock_guard hold(lock_);
    for (const item_origin& origin : items) taken_.erase(origin.offset);
    if (taken_.empty() && waiting_.empty()) stop_delay_ = nullptr;
  }

 private:
  [[nodiscard]] bool awaits_feeder() const {
    return std::ranges::any_of(feeders_, [](const std::weak_ptr<const feeder>& each) {
      const std::shared_ptr<const feeder> has_more = each.lock();
      return has_more && (*has_more)();
    });
  }

  /// Returns false if it is too late for that. Before the first reader there is no node.
  [[nodiscard]] bool delays_stop() {
    if (stop_delay_ || !delay_stop_) return true;
    stop_delay_ = delay_stop_();
    return stop_delay_ != nullptr;
  }

  [[nodiscard]] error wake(std::unique_lock<std::mutex> hold, bool is_news) const {
    const std::function<void()> wake_reader = is_news ? wake_ : nullptr;
    hold.unlock();
    if (wake_reader) wake_reader();
    return {};
  }

  const std::size_t capacity_;
  const overflow_rule rule_;
  std::mutex lock_;  // of all that follows, because any thread may offer items
  std::deque<source_item> waiting_;
  std::map<std::uint64_t, source_item> taken_;  // by their offsets
  std::size_t max_items_ = 0;
  std::string identity_prefix_;
  std::uint64_t next_offset_ = 0;
  std::uint64_t dropped_ = 0;
  bool is_draining_ = false;
  bool is_closed_ = false;
  std::vector<std::weak_ptr<const feeder>> feeders_;
  std::function<void()> wake_;
  std::function<std::shared_ptr<void>()> delay_stop_;
  std::shared_ptr<void> stop_delay_;  // while it has items, also between two workers
};

namespace {

class inlet_reader final : public any_source {
 public:
  explicit inlet_reader(std::shared_ptr<inlet_queue> queue) : queue_(std::move(queue)) {}

  void read_any(read_buffer& buffer) override { queue_->read(buffer); }
  void acknowledge(std::span<const item_origin> items) override { queue_->acknowledge(items); }
  bool begin_drain() override {
    queue_->begin_drain();
    return true;
  }
  void close() override { queue_->detach(); }

 private:
  std::shared_ptr<inlet_queue> queue_;
};

}  // namespace

std::shared_ptr<inlet_queue> make_inlet_queue(std::size_t capacity, overflow_rule rule) {
  return std::make_shared<inlet_queue>(capacity, rule);
}

error offer_to(inlet_queue& queue, source_item item) { return queue.offer(std::move(item)); }

std::uint32_t max_parked_of(const inlet_queue& queue) { return queue.max_parked(); }

void close_inlet(inlet_queue& queue) { queue.close(); }

std::function<error(source_item)> feed_inlet(std::shared_ptr<inlet_queue> queue,
                                             std::function<bool()> has_more) {
  const auto feeder = std::make_shared<const inlet_queue::feeder>(std::move(has_more));
  queue->add_feeder(feeder);
  return [queue = std::move(queue), feeder](source_item item) {
    return not_run(queue->offer(std::move(item), feeder.get()));
  };
}

std::unique_ptr<any_source> read_inlet(std::shared_ptr<inlet_queue> queue,
                                       pipeline_context& context) {
  queue->attach(context);
  return std::make_unique<inlet_reader>(std::move(queue));
}

}  // namespace troupe::detail
