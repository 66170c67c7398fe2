#pragma once

// Feeds services from topics of Kafka, at least once. A program that includes this header links the target
// troupe::kafka. docs/guides/kafka.md is the guide.
//
//   settings.of<troupe::kafka_settings>().brokers = "localhost:9092";
//   troupe::node node(settings, {troupe::kafka_module()});
//   node.find_module<troupe::kafka_handle>().feed(node.add<pricing>("pricing"),
//                                                 {.topic = "orders", .output_topic = "prices"});

#include <troupe/codec.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/service.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace troupe {

/// The keys `kafka.*`.
struct kafka_settings {
  std::string brokers = {};            // "host:port,host:port"
  std::string security = "plaintext";  // or ssl, sasl_plaintext, sasl_ssl
  std::string ca_file = {};            // empty: the authorities of the system
  std::string certificate_file = {};
  std::string key_file = {};
  std::string sasl_mechanism = "PLAIN";
  std::string user = {};
  std::string password_file = {};
  std::uint64_t max_lag = 100'000;     // With more, the node is not ready; 0 means no limit.
  std::uint32_t max_waiting = 10'000;  // records of a partition in memory, before it is paused
  std::map<std::string, std::string> properties = {};  // of librdkafka
};

struct kafka_record {
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::int64_t time_ms = -1;  // since 1970; -1 if the record has no time
  std::string key = {};
  std::string value = {};
  std::map<std::string, std::string> headers = {};  // of several with one name, the last
  bool is_deletion =
      false;  // The value is null, not empty: in a compacted topic it deletes the key.
};

struct kafka_feed_options {
  std::string topic;
  std::string group = "troupe";   // Nodes with the same group share the partitions.
  std::string output_topic = {};  // gets the responses; empty: they are dropped
  std::string dead_letter_topic = "troupe-dead-letters";
  duration deadline = std::chrono::seconds(10);  // of one call
  std::uint32_t concurrent = 16;  // open calls, never two for one key; 1 keeps a partition's order
  // Reads this many of the latest records from each partition of the output and dead-letter topics
  // whenever the node gets partitions, and publishes none of them again.
  std::uint32_t recall = 0;
  // A record that has made its partition wait for so many failed calls is a dead letter, whatever the error.
  // With 0 the partition waits without an end, but only 30 s for `internal`.
  std::uint32_t attempts = 0;
};

namespace detail {

struct kafka_target {
  std::shared_ptr<service_client> client;
  shared_attributes attributes;
  std::function<any_value(const kafka_record&)> decode;
  std::function<std::optional<std::string>(const any_value&)> encode;  // may be empty
  std::function<bool(const any_value&)> deletes = {};                  // may be empty
};

/// The record is a deletion, and the type of the request cannot express that.
struct kafka_deletion : std::invalid_argument {
  kafka_deletion()
      : std::invalid_argument(
            "the value is null; to see deletions, take a kafka_record or an optional string") {}
};

template <class Request>
[[nodiscard]] Request decode_record(const kafka_record& record) {
  if constexpr (std::same_as<Request, kafka_record>) {
    return record;
  } else if constexpr (std::same_as<Request, std::optional<std::string>>) {
    return record.is_deletion ? std::nullopt : Request(record.value);
  } else if constexpr (std::same_as<Request, std::string>) {
    if (record.is_deletion) throw kafka_deletion();
    return record.value;
  } else {
    static_assert(serializable<Request>, "pass `feed` a function that decodes this request");
    if (record.is_deletion) throw kafka_deletion();
    std::optional<Request> request = deserialize<Request>(record.value);
    if (!request) throw std::invalid_argument("the value is no Protobuf message of the service");
    return *std::move(request);
  }
}

template <class Response>
[[nodiscard]] std::function<std::optional<std::string>(const Response&)> usual_encoding() {
  if constexpr (std::convertible_to<const Response&, std::optional<std::string>>) {
    return std::identity();
  } else if constexpr (serializable<Response>) {
    return serialize<Response>;
  } else {
    return {};
  }
}

}  // namespace detail

/// `node.find_module<kafka_handle>()`. Thread-safe.
class kafka_handle : public interface {
 public:
  /// Calls the service with each record of a topic until the node stops. It does not wait for a broker.
  ///
  /// Without `decode`, the request is the `kafka_record`, its value as a std::string, or a `serializable`
  /// type. Without `encode`, so is the value of the response; `nullopt` publishes nothing. Both run on a
  /// thread of the feed. If one throws, or the call gets an error that no further attempt would mend, the
  /// record is a dead letter. After other errors the call is repeated, and the partition waits: see `attempts`.
  ///
  /// A request that is a std::optional<std::string> is `nullopt` for a deletion. A plain string or a
  /// `serializable` type cannot express one, so the service is not called: the deletion passes on to the
  /// output topic, and without one it is a dead letter. A response for which `deletes` returns true is
  /// published as the deletion of its key.
  ///
  /// Throws std::invalid_argument if the options or the settings are invalid.
  template <class Service, class Request = typename Service::request_type,
            class Response = typename Service::response_type>
  void feed(const Service& target, const kafka_feed_options& options,
            std::type_identity_t<std::function<Request(const kafka_record&)>> decode =
                &detail::decode_record<Request>,
            std::type_identity_t<std::function<std::optional<std::string>(const Response&)>>
                encode = detail::usual_encoding<Response>(),
            std::type_identity_t<std::function<bool(const Response&)>> deletes = {}) {
    detail::kafka_target untyped{target.client(), target.attributes(), {}, {}};
    untyped.decode = [decode = std::move(decode)](const kafka_record& record) {
      return detail::to_any(decode(record));
    };
    if (encode) {
      untyped.encode = [encode = std::move(encode)](const detail::any_value& response) {
        return encode(*static_cast<const Response*>(response.get()));
      };
    }
    if (deletes) {
      untyped.deletes = [deletes = std::move(deletes)](const detail::any_value& response) {
        return deletes(*static_cast<const Response*>(response.get()));
      };
    }
    feed_service(std::move(untyped), options);
  }

 private:
  virtual void feed_service(detail::kafka_target target, const kafka_feed_options& options) = 0;
};

/// The module "kafka". Without a feed it has no thread, no connection and no metric.
[[nodiscard]] module_definition kafka_module();

}  // namespace troupe
