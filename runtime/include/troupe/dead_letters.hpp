#pragma once

// Keeps the dead letters of a pipeline in the store, where operators list, inspect, replay and drop them. A program
// that includes this header links troupe::dead_letters. docs/guides/dead-letters.md is the guide.
//
// A node with `dead_letters_module()` does that for each pipeline without a sink for them. To choose a name, limits or a codec:
//
//   troupe::stored_dead_letters<shop::Order> letters(node, "billing", node.store());
//   troupe::add_pipeline(node, "billing", letters.with_replays(source), stages, sink, {}, letters.sink());

#include <troupe/codec.hpp>
#include <troupe/command.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/store.hpp>

namespace troupe {

/// For the letters of one name, on all nodes together. Once either is reached, further items wait in their pipeline.
struct dead_letter_limits {
  std::uint32_t max_letters = 10'000;     // 1 to 100,000
  std::uint32_t max_bytes = 256U << 20U;  // of the encoded items
};

/// The `item_origin::stream` of replayed items. No source may use it.
inline constexpr std::uint64_t dead_letter_stream = UINT64_MAX;

namespace detail {

/// `stored_dead_letters` without its type.
class letter_ends : public interface {
 public:
  [[nodiscard]] virtual std::unique_ptr<any_sink> make_sink(pipeline_context& context) const = 0;
  [[nodiscard]] virtual std::unique_ptr<any_source> make_replays(
      pipeline_context& context) const = 0;
};

[[nodiscard]] std::shared_ptr<const letter_ends> make_letter_ends(
    group& parent, const std::string& name, const durable_store& store,
    const dead_letter_limits& limits, dead_letter_codec<any_value> codec);

/// Where a node keeps the failed items of pipelines that have no sink for them. Thread-safe.
class letter_store : public interface {
 public:
  struct ends {
    std::unique_ptr<any_source> source;  // It also gives the letters whose replay was ordered.
    std::unique_ptr<any_sink> sink;      // of `failed_item<void>`
  };

  /// For each start of the worker of the pipeline `name`.
  [[nodiscard]] virtual ends connect(const std::string& name,
                                     const dead_letter_codec<any_value>& codec,
                                     std::unique_ptr<any_source> source,
                                     pipeline_context& context) const = 0;
};

/// The pipelines that this group's node gets from now on use the store, for as long as that lives.
void use_letter_store(group& services, const std::shared_ptr<const letter_store>& letters);

template <class T>
class source_with_replays final : public pipeline_source<T> {
 public:
  source_with_replays(std::unique_ptr<any_source> source, std::unique_ptr<any_source> replays)
      : source_(std::move(source)), replays_(std::move(replays)) {}

  void read(source_output<T>& output) override {
    read_buffer& buffer = output.buffer();
    read_buffer replayed{.credit = buffer.credit};  // The source must see only its own items.
    replays_->read_any(replayed);
    if (!replayed.items.empty()) buffer.max_wait = duration{0};
    buffer.credit -= replayed.items.size();
    source_->read_any(buffer);
    buffer.credit = replayed.credit;
    buffer.items.insert(buffer.items.begin(), replayed.items.begin(), replayed.items.end());
  }
  void acknowledge(std::span<const item_origin> items) override {
    const auto is_replay = [](const item_origin& item) {
      return item.stream == dead_letter_stream;
    };
    if (std::ranges::none_of(items, is_replay)) return source_->acknowledge(items);
    for (const item_origin& item : items)
      (is_replay(item) ? replays_ : source_)->acknowledge({&item, 1});
  }
  bool reject(const item_info& info, const error& reason, const write_receipt& done) override {
    return info.origin.stream != dead_letter_stream && source_->reject(info, reason, done);
  }
  [[nodiscard]] bool has_waiting_clients() const override { return source_->has_waiting_clients(); }
  bool begin_drain() override {
    replays_->begin_drain();
    return source_->begin_drain();
  }
  void close() override {
    replays_->close();
    source_->close();
  }

 private:
  std::unique_ptr<any_source> source_;
  std::unique_ptr<any_source> replays_;
};

template <class T>
class typed_letter_sink final : public pipeline_sink<failed_item<T>> {
 public:
  explicit typed_letter_sink(std::unique_ptr<any_sink> sink) : sink_(std::move(sink)) {}

  void write(const failed_item<T>& item, const item_info& info, write_receipt done) override {
    sink_->write_any(to_any(failed_item<void>{item.value, item.stage, item.reason, item.attempts}),
                     info, std::move(done));
  }
  void flush() override { sink_->flush(); }

 private:
  std::unique_ptr<any_sink> sink_;
};

}  // namespace detail

/// The two ends that connect one pipeline to its letters. They work without this object. Thread-safe.
template <class T>
class stored_dead_letters {
 public:
  /// `name` is usually that of the pipeline; nodes that use the same one share their letters. `store` is that of a node
  /// with `dead_letters_module()`. Adds the `blocking_pool` "NAME-dead-letters" to the group. Throws like `group::add`,
  /// and std::invalid_argument for limits out of range.
  stored_dead_letters(group& parent, const std::string& name, const durable_store& store,
                      const dead_letter_limits& limits = {},
                      const dead_letter_codec<T>& codec = detail::default_letter_codec<T>()) {
    ends_ =
        detail::make_letter_ends(parent, name, store, limits, detail::untyped_letter_codec(codec));
  }

  /// For the parameter `dead_letters` of `add_pipeline`. An item is acknowledged once its letter is committed.
  [[nodiscard]] sink_of<failed_item<T>> sink() const {
    return {.make =
                [ends = ends_](pipeline_context& context) {
                  return std::make_unique<detail::typed_letter_sink<T>>(ends->make_sink(context));
                },
            .write_deadline = duration{0}};
  }

  /// Gives the letters whose replay was ordered, ahead of the items of `source`, until that ends or drains.
  [[nodiscard]] source_of<T> with_replays(source_of<T> source) const {
    source.make = [ends = ends_, make = std::move(source.make)](pipeline_context& context) {
      std::unique_ptr<pipeline_source<T>> own = make(context);
      return own ? std::make_unique<detail::source_with_replays<T>>(std::move(own),
                                                                    ends->make_replays(context))
                 : nullptr;
    };
    return source;
  }

 private:
  std::shared_ptr<const detail::letter_ends> ends_;
};

/// The module "dead_letters": their table, the routes /v1/dead-letters, a tab and the commands. It needs "store".
[[nodiscard]] module_definition dead_letters_module();
/// The commands `dead-letters ...` alone, for a program that only asks the nodes of another.
[[nodiscard]] std::vector<command> dead_letter_commands();

}  // namespace troupe
