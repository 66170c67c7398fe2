#include "runtime/modules/kafka/publisher.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>

#include <algorithm>

namespace troupe::kafka {
namespace {

constexpr int recall_timeout_ms = 3000;
// With the headers, key and value stay below the 1 MB that brokers accept by default.
constexpr std::size_t max_dead_key_bytes = 10'000;
constexpr std::size_t max_dead_value_bytes = 900'000;
constexpr const char* header_version = "1";

}  // namespace

publisher::publisher(properties connection, kafka_feed_options options, logger log)
    : connection_(std::move(connection)), options_(std::move(options)), log_(std::move(log)) {
  connect();
}

void publisher::connect() {
  const auto on_delivery = [this](const rd_kafka_message_t& message) {
    auto& record = *static_cast<pending_record*>(message._private);
    record.phase = message.err ? pending_record::unsent : pending_record::confirmed;
    if (message.err) failure_ = producer_->failure(record.topic, message.err);
  };
  // The partitioner is that of Java's clients, so a key goes where theirs would.
  producer_.emplace(RD_KAFKA_PRODUCER,
                    properties{{"enable.idempotence", "true"},
                               {"message.timeout.ms", "0"},
                               {"partitioner", "murmur2_random"}},
                    connection_, log_, client::callbacks{.on_delivery = on_delivery});
  for (const auto& record : pending_) record->phase = pending_record::unsent;
}

error publisher::recall(const std::stop_token& stop) {
  if (options_.recall == 0) return {};
  recalled_.clear();
  const client reader(RD_KAFKA_CONSUMER,
                      {{"enable.partition.eof", "true"},
                       {"auto.offset.reset", "earliest"},
                       {"fetch.wait.max.ms", "10"}},
                      connection_, log_, {});
  if (auto problem = recall_topic(reader, options_.dead_letter_topic, stop)) return problem;
  return options_.output_topic.empty() ? error{}
                                       : recall_topic(reader, options_.output_topic, stop);
}

error publisher::recall_topic(const client& reader, const std::string& name,
                              const std::stop_token& stop) {
  const result<int> partitions = reader.count_partitions(name, recall_timeout_ms);
  if (!partitions) return partitions.error();
  const topic_ptr topic = reader.topic(name);
  const owned<rd_kafka_queue_t, rd_kafka_queue_destroy> queue(rd_kafka_queue_new(reader.get()));
  std::map<int, std::int64_t> ends;
  for (int partition = 0; partition < *partitions; ++partition) {
    const result<std::int64_t> end = reader.end_of(name, partition, recall_timeout_ms);
    if (!end) return end.error();
    if (*end > 0) ends[partition] = *end;
  }
  for (const auto& [partition, end] : ends)
    rd_kafka_consume_start_queue(topic.get(), partition,
                                 std::max<std::int64_t>(0, end - options_.recall), queue.get());
  const rd_kafka_resp_err_t code = read_until(*queue, ends, stop);
  for (const auto& [partition, end] : ends) rd_kafka_consume_stop(topic.get(), partition);
  return code ? reader.failure(name, code) : error{};
}

rd_kafka_resp_err_t publisher::read_until(rd_kafka_queue_t& queue, std::map<int, std::int64_t> ends,
                                          const std::stop_token& stop) {
  while (!ends.empty()) {
    const message_ptr message(rd_kafka_consume_queue(&queue, recall_timeout_ms));
    if (!message || stop.stop_requested()) return RD_KAFKA_RESP_ERR__TIMED_OUT;
    const bool is_end = message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
    if (message->err && !is_end) return message->err;
    const auto end = ends.find(message->partition);
    if (end == ends.end()) continue;
    if (!is_end) remember(record_of(*message));
    if (is_end || message->offset + 1 >= end->second) ends.erase(end);
  }
  return {};
}

void publisher::remember(kafka_record record) {
  if (record.headers["troupe-version"] != header_version ||
      record.headers["troupe-group"] != options_.group)
    return;
  const auto number = [&](const char* name) {
    return parse_number<std::int64_t>(record.headers[name]).value_or(0);
  };
  recalled_.emplace(record.headers["troupe-id"].substr(0, 1000),
                    std::pair(number("troupe-from"), number("troupe-to")));
}

bool publisher::add(output record) {
  return enqueue({options_.output_topic, std::move(record), {}});
}

bool publisher::add_dead_letter(const kafka_record& record, const std::string& reason) {
  return enqueue({options_.dead_letter_topic,
                  {record.key.substr(0, max_dead_key_bytes),
                   record.value.substr(0, max_dead_value_bytes), id_of(record, options_)},
                  {{"troupe-error", clean_text(reason.substr(0, 1000))},
                   {"troupe-bytes", std::to_string(record.value.size())}}});
}

bool publisher::enqueue(pending_record record) {
  const auto& span = record.content.span;
  const auto [first, last] = recalled_.equal_range(record.content.id);
  const auto overlaps = [&](const auto& known) {
    return known.second.first <= span.second &&
           (record.content.continues_earlier || span.first <= known.second.second);
  };
  if (std::any_of(first, last, overlaps)) return false;
  record.headers.insert({{"troupe-version", header_version},
                         {"troupe-group", options_.group},
                         {"troupe-id", record.content.id}});
  if (span.first != 0 || span.second != 0) {
    record.headers.insert(
        {{"troupe-from", std::to_string(span.first)}, {"troupe-to", std::to_string(span.second)}});
  }
  pending_.push_back(std::make_unique<pending_record>(std::move(record)));
  return true;
}

void publisher::send(pending_record& record) {
  rd_kafka_headers_t* const headers = rd_kafka_headers_new(record.headers.size());
  for (const auto& [name, value] : record.headers)
    rd_kafka_header_add(headers, name.c_str(), -1, value.data(), std::ssize(value));
  std::string& key = record.content.key;
  std::string& value = record.content.value;
  const std::vector<rd_kafka_vu_t> parts{
      {RD_KAFKA_VTYPE_TOPIC, {.cstr = record.topic.c_str()}},
      {RD_KAFKA_VTYPE_KEY, {.mem = {key.empty() ? nullptr : key.data(), key.size()}}},
      {RD_KAFKA_VTYPE_VALUE, {.mem = {value.data(), value.size()}}},
      {RD_KAFKA_VTYPE_MSGFLAGS, {.i = RD_KAFKA_MSG_F_COPY}},
      {RD_KAFKA_VTYPE_HEADERS, {.headers = headers}},
      {RD_KAFKA_VTYPE_OPAQUE, {.ptr = &record}}};
  const owned<rd_kafka_error_t, rd_kafka_error_destroy> rejection(
      rd_kafka_produceva(producer_->get(), parts.data(), parts.size()));
  if (!rejection) {
    record.phase = pending_record::sent;
    return;
  }
  rd_kafka_headers_destroy(headers);  // Only an accepted message owns them.
  failure_ = producer_->failure(record.topic, rd_kafka_error_code(rejection.get()));
}

error publisher::flush() {
  if (pending_.empty()) return {};
  if (!producer_ || rd_kafka_fatal_error(producer_->get(), nullptr, 0)) connect();
  failure_ = {};
  for (const auto& record : pending_) {
    if (record->phase == pending_record::unsent) send(*record);
  }
  const rd_kafka_resp_err_t code = rd_kafka_flush(producer_->get(), 1000);
  for (auto& record : pending_) {
    if (record->phase == pending_record::confirmed && record->content.on_published)
      std::exchange(record->content.on_published, {})();
  }
  std::erase_if(pending_,
                [](const auto& record) { return record->phase == pending_record::confirmed; });
  if (pending_.empty()) return {};
  return failure_ ? failure_ : producer_->failure(pending_.front()->topic, code);
}

}  // namespace troupe::kafka
