#pragma once

// A topic of Kafka as the source or the sink of a pipeline. A program that includes this header links
// troupe::kafka. docs/guides/kafka.md is the guide.
//
//   auto& kafka = node.find_module<troupe::kafka_handle>();
//   const auto orders = troupe::topic_source<order>(kafka, {.topic = "orders", .group = "billing"});
//   troupe::add_pipeline(node, "billing", orders, troupe::stage("price", prices),
//                        troupe::topic_sink<invoice>(kafka, {.topic = "invoices"}), {.ordered = true});

#include <troupe/kafka.hpp>
#include <troupe/pipeline_ends.hpp>

namespace troupe {

struct topic_source_options {
  std::string topic;
  std::string group = "troupe";  // Nodes with the same group share the partitions.
  std::string dead_letter_topic = "troupe-dead-letters";
};

struct topic_sink_options {
  std::string topic;
  std::string dead_letter_topic = "troupe-dead-letters";  // for what `topic` will never take
};

namespace detail {

/// The records that a feed offers to a pipeline. Thread-safe.
class topic_reader : public interface {
 public:
  /// What an earlier source has not acknowledged is offered again. Returns the number for `close`.
  [[nodiscard]] virtual std::uint64_t open(std::function<void()> wake) = 0;
  virtual void close(std::uint64_t number) = 0;
  [[nodiscard]] virtual std::vector<source_item> take(std::size_t max_items) = 0;
  virtual void reject(item_origin item, std::string reason) = 0;
  virtual void acknowledge(std::span<const item_origin> items) = 0;
};

/// Thread-safe.
class topic_writer : public interface {
 public:
  virtual void write(const any_sink& owner, std::string value, const item_info& info,
                     write_receipt done) = 0;
  /// Discards the writes of this owner that have not begun.
  virtual void withdraw(const any_sink& owner) = 0;
};

[[nodiscard]] std::shared_ptr<topic_reader> read_topic(
    kafka_handle& module, const topic_source_options& options,
    std::function<any_value(const kafka_record&)> decode);
[[nodiscard]] std::shared_ptr<topic_writer> write_topic(kafka_handle& module,
                                                        const topic_sink_options& options);

template <class T>
class typed_topic_source final : public pipeline_source<T> {
 public:
  typed_topic_source(std::shared_ptr<topic_reader> reader, const pipeline_context& context)
      : reader_(std::move(reader)), number_(reader_->open(context.wake)) {}
  typed_topic_source(const typed_topic_source&) = delete;
  typed_topic_source& operator=(const typed_topic_source&) = delete;
  ~typed_topic_source() override { reader_->close(number_); }

  void read(source_output<T>& output) override {
    for (source_item& item : reader_->take(output.credit()))
      output.push_shared(std::static_pointer_cast<const T>(item.value), std::move(item.info));
  }
  void acknowledge(std::span<const item_origin> items) override { reader_->acknowledge(items); }
  // The feed writes the dead letter before it commits.
  bool reject(const item_info& info, const error& reason, const write_receipt& done) override {
    reader_->reject(info.origin, std::string(to_string(reason.code)) + ": " + reason.text);
    done();
    return true;
  }
  void close() override { reader_->close(number_); }

 private:
  std::shared_ptr<topic_reader> reader_;
  std::uint64_t number_;
};

template <class T>
class typed_topic_sink final : public pipeline_sink<T> {
 public:
  using encoder = std::function<std::optional<std::string>(const T&)>;

  typed_topic_sink(std::shared_ptr<topic_writer> writer, encoder encode)
      : writer_(std::move(writer)), encode_(std::move(encode)) {}
  typed_topic_sink(const typed_topic_sink&) = delete;
  typed_topic_sink& operator=(const typed_topic_sink&) = delete;
  ~typed_topic_sink() override { writer_->withdraw(*this); }

  void write(const T& value, const item_info& info, write_receipt done) override {
    std::optional<std::string> bytes;
    try {
      bytes = encode_(value);
    } catch (const std::exception& problem) {
      return done({errc::bad_input, problem.what()});
    }
    if (!bytes) return done();
    writer_->write(*this, *std::move(bytes), info, std::move(done));
  }

 private:
  std::shared_ptr<topic_writer> writer_;
  encoder encode_;
};

}  // namespace detail

/// The source of one pipeline. It joins the group now, and commits a record once the pipeline has acknowledged it
/// and all before it. An item has the key and the trace of its record. Unless the pipeline has a sink for dead
/// letters, they go to the dead-letter topic. `decode` is as in `kafka_handle::feed`, but runs on the worker of the
/// pipeline. In a simulation it gives no item. Throws like `kafka_handle::feed`.
template <class T>
[[nodiscard]] source_of<T> topic_source(kafka_handle& module, const topic_source_options& options,
                                        std::type_identity_t<std::function<T(const kafka_record&)>>
                                            decode = &detail::decode_record<T>) {
  const std::shared_ptr<detail::topic_reader> reader =
      detail::read_topic(module, options, [decode = std::move(decode)](const kafka_record& record) {
        return detail::to_any(decode(record));
      });
  return {.make = [reader](pipeline_context& context) {
    return std::make_unique<detail::typed_topic_source<T>>(reader, context);
  }};
}

/// Has an item once all replicas in sync have its record, which gets the item's key and trace. It waits for brokers
/// that are away. Without `encode`, T is a string or `serializable`; `nullopt` writes nothing, and an exception makes
/// a dead letter. In a simulation each write fails with `bad_config`. Throws like `kafka_handle::feed`.
template <class T>
[[nodiscard]] sink_of<T> topic_sink(
    kafka_handle& module, const topic_sink_options& options,
    typename detail::typed_topic_sink<T>::encoder encode = detail::usual_encoding<T>()) {
  if (!encode) throw std::invalid_argument("pass `topic_sink` a function that encodes these items");
  return {.make =
              [writer = detail::write_topic(module, options),
               encode = std::move(encode)](pipeline_context&) {
                return std::make_unique<detail::typed_topic_sink<T>>(writer, encode);
              },
          .keeps_order = true};
}

}  // namespace troupe
