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
#include <troupe/support/private_text.hpp>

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

/// What stands in for the brokers, see `replaced_kafka_module`.
struct replaced_topics {
  // By topic. The offsets of a partition rise. A record is acknowledged when Kafka would commit it, and the source is
  // never drained or closed, so that it can serve the next start of the node.
  std::map<std::string, source_of<kafka_record>> sources = {};
  // Gets each output and dead letter, on the worker of its pipeline. While it throws, the write waits.
  std::function<void(const std::string& topic, const kafka_record&)> on_write = {};
};

/// Takes the place of `kafka_module()`, also in a simulation. Feeds, sources and sinks work as with brokers, but
/// without groups and `recall`. A topic that is not among the sources has no records.
[[nodiscard]] module_definition replaced_kafka_module(replaced_topics topics);

namespace detail {

struct untyped_source {
  std::function<std::unique_ptr<any_source>(pipeline_context&)> make;
  duration poll_period;
};

[[nodiscard]] untyped_source read_topic(kafka_handle& module, const topic_source_options& options,
                                        std::function<any_value(const kafka_record&)> decode);
[[nodiscard]] sink_of<std::string> write_topic(kafka_handle& module,
                                               const topic_sink_options& options);

template <class T>
class typed_topic_source final : public pipeline_source<T> {
 public:
  [[nodiscard]] static source_of<T> of(const untyped_source& source) {
    return {.make =
                [make = source.make](pipeline_context& context) {
                  return std::make_unique<typed_topic_source>(make(context));
                },
            .blocks = true,
            .poll_period = source.poll_period};
  }
  explicit typed_topic_source(std::unique_ptr<any_source> reader) : reader_(std::move(reader)) {}

  void read(source_output<T>& output) override { reader_->read_any(output.buffer()); }
  void acknowledge(std::span<const item_origin> items) override { reader_->acknowledge(items); }
  bool reject(const item_info& info, const error& reason, const write_receipt& done) override {
    return reader_->reject(info, reason, done);
  }
  bool begin_drain() override { return reader_->begin_drain(); }
  void close() override { reader_->close(); }

 private:
  std::unique_ptr<any_source> reader_;
};

template <class T>
class typed_topic_sink final : public pipeline_sink<T> {
 public:
  using encoder = std::function<std::optional<std::string>(const T&)>;

  typed_topic_sink(std::unique_ptr<pipeline_sink<std::string>> writer, encoder encode)
      : writer_(std::move(writer)), encode_(std::move(encode)) {}

  void write(const T& value, const item_info& info, write_receipt done) override {
    std::optional<std::string> bytes;
    try {
      bytes = encode_(value);
    } catch (const std::exception& problem) {
      return done({errc::bad_input, as_private(problem.what())});
    }
    if (!bytes) return done();
    writer_->write(*bytes, info, std::move(done));
  }
  void flush() override { writer_->flush(); }
  void begin_drain() override { writer_->begin_drain(); }
  void close() override { writer_->close(); }

 private:
  std::unique_ptr<pipeline_sink<std::string>> writer_;
  encoder encode_;
};

}  // namespace detail

/// The source of one pipeline, which is in the group while it runs. It commits a record once the pipeline has
/// acknowledged it and all before it. An item has the key and the trace of its record, and its partition and offset as
/// the origin. Unless the pipeline has a sink for dead letters, they go to the dead-letter topic. `decode` is as in
/// `kafka_handle::feed`. In a simulation it gives no item, unless the topic is replaced. Throws like
/// `kafka_handle::feed`.
template <class T>
[[nodiscard]] source_of<T> topic_source(kafka_handle& module, const topic_source_options& options,
                                        std::type_identity_t<std::function<T(const kafka_record&)>>
                                            decode = &detail::decode_record<T>) {
  return detail::typed_topic_source<T>::of(
      detail::read_topic(module, options, [decode = std::move(decode)](const kafka_record& record) {
        return detail::to_any(decode(record));
      }));
}

/// Has an item once all replicas in sync have its record, which gets the item's key and trace. It waits for brokers
/// that are away. Without `encode`, T is a string or `serializable`; `nullopt` writes nothing, and an exception makes
/// a dead letter. In a simulation each write fails with `bad_config`, unless the topics are replaced. Throws like
/// `kafka_handle::feed`.
template <class T>
[[nodiscard]] sink_of<T> topic_sink(
    kafka_handle& module, const topic_sink_options& options,
    typename detail::typed_topic_sink<T>::encoder encode = detail::usual_encoding<T>()) {
  if (!encode) throw std::invalid_argument("pass `topic_sink` a function that encodes these items");
  const sink_of<std::string> bytes = detail::write_topic(module, options);
  return {.make =
              [make = bytes.make, encode = std::move(encode)](pipeline_context& context) {
                return std::make_unique<detail::typed_topic_sink<T>>(make(context), encode);
              },
          .blocks = bytes.blocks,
          .poll_period = bytes.poll_period,
          .keeps_order = bytes.keeps_order,
          .write_deadline = bytes.write_deadline};
}

}  // namespace troupe
