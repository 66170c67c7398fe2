#pragma once

// What a source or a sink of a pipeline implements. docs/guides/pipelines.md is the guide.
//
// The source and the sinks of a pipeline are made, called and destroyed on its one supervised worker, so they
// need no lock. If one of them throws, all are destroyed and made anew, and the items under way are forgotten.
// So a new source begins at the first item that was not acknowledged. Only an exception from `write` is different:
// that write has failed with `crashed`, and the sink lives on.

#include <troupe/interface.hpp>
#include <troupe/worker.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// How a source recognizes an item. The pipeline only passes it on.
struct item_origin {
  std::uint64_t stream = 0;  // for example a partition or a connection
  std::uint64_t offset = 0;

  friend auto operator<=>(const item_origin&, const item_origin&) = default;
};

/// What an item carries besides its value. All that stages make of the item has the same.
struct item_info {
  std::string key = {};  // for the order, and the `routing_key` of calls; empty means none
  item_origin origin = {};
  trace_id trace = {};  // to continue a trace; otherwise the node's sampler decides
  detail::shared_attributes attributes = {};  // of the calls for this item
  // No call for the item lasts longer, and no call or write begins later: it is then a dead letter with
  // `deadline_exceeded`.
  std::optional<time_point> deadline = {};
  // A stop request says that nobody waits for the item. Its open calls are cancelled, and no call or write begins.
  // It is acknowledged without a dead letter, and counts as dropped.
  std::stop_token cancel = {};
  // The same if the item comes again, and different for any other item. The idempotency keys of its calls derive from
  // it. If it is empty, the pipeline makes one; beyond 256 bytes it takes the hash. The dead letters get it back. The
  // sink instead gets the idempotency key of its write, if the pipeline has the option `idempotency_keys`.
  std::string identity = {};
  // How often the item has been a dead letter. A stored key that has rejected it that often gets it once more.
  std::uint32_t replays = 0;
};

/// What the dead letters get: the item as its source gave it.
template <class T>
struct failed_item {
  std::shared_ptr<const T> value;
  std::string stage;  // or "sink"
  error reason;
  std::uint32_t attempts = 0;
};

/// What the constructor of a source or a sink can use. It may keep copies of the functions.
struct pipeline_context {
  worker_context& worker;
  std::function<time_point()> now;
  // Makes the worker call `read` and `flush` soon. Thread-safe, also after the worker has ended.
  std::function<void()> wake;
  // Calls a function exactly once. Without an error, that is on the worker, in the order of the posts, while the source
  // and the sinks live and are not closed; `read` and `flush` follow. If this worker ends first or has ended, it gets
  // `unavailable`, on any thread, and must not touch them. Thread-safe. It has no bound, so the callers need one.
  std::function<void(std::function<void(error)>)> post = {};
  // The stop of the node waits, within its `drain_time`, while the result lives. It is null once that stop has begun.
  // For a source that accepts items on other threads. Thread-safe, also after the worker has ended.
  std::function<std::shared_ptr<void>()> delay_stop = {};
  std::uint32_t max_items =
      0;  // of the pipeline; a sink that holds so many receipts gets no further item
  bool has_idempotency_keys = false;  // A stage or the sink gets them.
  // No other start of a pipeline has this text. It is empty if nobody reads identities.
  std::string identity_prefix = {};
};

namespace detail {

struct source_item {
  any_value value;
  item_info info;
};

struct read_buffer {
  std::size_t credit = 0;
  duration max_wait{0};
  std::vector<source_item> items = {};
  std::uint64_t dropped = 0;
  bool has_ended = false;
};

class write_listener : public interface {
 public:
  virtual void on_written(std::uint64_t ticket, error reason) = 0;
};

}  // namespace detail

/// Says that a sink has an item, or with an error that it has not. It must be called once, at any time and on any
/// thread; until then, or until the sink's `write_deadline`, the item uses up credit.
class write_receipt {
 public:
  write_receipt(std::shared_ptr<detail::write_listener> listener, std::uint64_t ticket)
      : listener_(std::move(listener)), ticket_(ticket) {}

  void operator()(error reason = {}) const { listener_->on_written(ticket_, std::move(reason)); }

 private:
  std::shared_ptr<detail::write_listener> listener_;
  std::uint64_t ticket_;
};

/// Takes the items of one `read`.
template <class T>
class source_output {
 public:
  explicit source_output(detail::read_buffer& buffer) : buffer_(buffer) {}

  /// How many more items it takes. A `push` beyond that crashes the worker.
  [[nodiscard]] std::size_t credit() const noexcept {
    return buffer_.credit - std::min(buffer_.credit, buffer_.items.size());
  }
  /// How long `read` may block for its first item. It is 0 unless the source `blocks` and nothing is under way.
  [[nodiscard]] duration max_wait() const noexcept { return buffer_.max_wait; }

  void push(T value) { buffer_.items.emplace_back().value = detail::to_any(std::move(value)); }
  void push(T value, item_info info) {
    buffer_.items.push_back({detail::to_any(std::move(value)), std::move(info)});
  }
  void push_shared(std::shared_ptr<const T> value, item_info info = {}) {
    buffer_.items.push_back({std::move(value), std::move(info)});
  }
  /// For a source that cannot wait, and has discarded items for lack of credit.
  void count_dropped(std::uint64_t count) noexcept { buffer_.dropped += count; }
  /// No item follows. The pipeline drains.
  void end() noexcept { buffer_.has_ended = true; }

  [[nodiscard]] detail::read_buffer& buffer() const noexcept { return buffer_; }

 private:
  detail::read_buffer& buffer_;
};

namespace detail {

class any_source : public interface {
 public:
  virtual void read_any(read_buffer& buffer) = 0;
  /// The sink or the dead letters have all that became of these items, or a stage has dropped them. Items of
  /// different keys may overtake each other, so a source with offsets commits only up to the first gap.
  virtual void acknowledge(std::span<const item_origin> /*items*/) {}
  /// For a source with dead letters of its own, unless the pipeline has a sink for them. Returns whether it takes
  /// this one and will call `done`. The item is acknowledged after that. See `add_pipeline` for those that it does not take.
  virtual bool reject(const item_info& /*info*/, const error& /*reason*/,
                      const write_receipt& /*done*/) {
    return false;
  }
  /// Whether clients wait for the items. An error that a client would not retry then makes a dead letter at once.
  [[nodiscard]] virtual bool has_waiting_clients() const { return false; }
  /// A drain begins. A source that holds items which it must not lose returns true, and is read until its `end`.
  virtual bool begin_drain() { return false; }
  /// The pipeline has drained, or its time for that is over. No call follows. A crash skips it.
  virtual void close() {}
};

}  // namespace detail

/// It may also override the other functions of its base.
template <class T>
class pipeline_source : public detail::any_source {
 public:
  /// Is called after a `wake`, when credit has come back, again after it gave items, and once in each
  /// `poll_period`, then also without credit.
  virtual void read(source_output<T>& output) = 0;

 private:
  void read_any(detail::read_buffer& buffer) final {
    source_output<T> output(buffer);
    read(output);
  }
};

/// Makes a source, at each start of the pipeline's worker.
template <class T>
struct source_of {
  std::function<std::unique_ptr<pipeline_source<T>>(pipeline_context&)> make;
  bool blocks = false;           // The worker then has a thread of its own.
  duration poll_period{0};       // 0: the source calls `wake` when it has items
  std::uint32_t max_parked = 0;  // unless the `pipeline_options` have a value
};

namespace detail {

class any_sink : public interface {
 public:
  virtual void write_any(const any_value& value, const item_info& info, write_receipt done) = 0;
  /// Is called after each run of writes, after a `wake`, once in each `flush_period`, and once in each `poll_period`
  /// while writes are open.
  virtual void flush() {}
  /// The source gives no further item. Those under way are still written, so a sink should hold no receipt back.
  virtual void begin_drain() {}
  /// The pipeline has drained, or its time for that is over. It comes before the source's `close`, and no call
  /// follows. A crash skips it.
  virtual void close() {}
};

}  // namespace detail

/// It may also override the other functions of its base.
template <class T>
class pipeline_sink : public detail::any_sink {
 public:
  /// The references are valid during the call.
  virtual void write(const T& value, const item_info& info, write_receipt done) = 0;

 private:
  void write_any(const detail::any_value& value, const item_info& info, write_receipt done) final {
    write(*static_cast<const T*>(value.get()), info, std::move(done));
  }
};

/// Makes a sink, at each start of the pipeline's worker.
template <class T>
struct sink_of {
  std::function<std::unique_ptr<pipeline_sink<T>>(pipeline_context&)> make = {};
  bool blocks = false;
  duration poll_period{0};
  // It stores items in the order of the writes, also if it repeats one. It then gets the next item of a key
  // before it has confirmed the last.
  bool keeps_order = false;
  duration flush_period{0};  // 0: an idle pipeline does not call `flush`
  // A write without a receipt after this time has failed with `deadline_exceeded`. 0 means no limit, for a sink that
  // waits for a server by itself.
  duration write_deadline = std::chrono::seconds(30);
};

}  // namespace troupe
