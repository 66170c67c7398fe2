#include "runtime/modules/kafka/publisher.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/trace_span.hpp>

#include <algorithm>
#include <limits>
#include <set>

namespace troupe::kafka {
namespace {

constexpr int recall_timeout_ms = 3000;
// With the headers, key and value stay below the 1 MB that brokers accept by default.
constexpr std::size_t max_dead_key_bytes = 10'000;
constexpr std::size_t max_dead_value_bytes = 900'000;
constexpr const char* header_version = "1";

bool is_too_large(rd_kafka_resp_err_t code) {
  return code == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE ||
         code == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE;
}

// A compacted topic answers a record without a key with one of the last two.
bool is_about_content(rd_kafka_resp_err_t code) {
  return is_too_large(code) || code == RD_KAFKA_RESP_ERR_INVALID_RECORD ||
         code == RD_KAFKA_RESP_ERR_INVALID_MSG;
}

// An id is topic/partition/offset/timestamp, or topic/partition/kind/host for an alert.
std::string_view part_of(std::string_view id, int index) {
  for (; index > 0; --index) {
    const std::size_t end = id.find('/');
    if (end == std::string_view::npos) return {};
    id.remove_prefix(end + 1);
  }
  return id.substr(0, id.find('/'));
}

// The last response with a key is its state, so their order matters. Alerts are events, and have no position.
std::optional<std::tuple<std::size_t, std::int32_t, std::int64_t>> position_of(
    std::string_view key, std::string_view id) {
  const auto partition = parse_number<std::int32_t>(part_of(id, 1));
  const auto offset = parse_number<std::int64_t>(part_of(id, 2));
  if (key.empty() || !partition || !offset) return std::nullopt;
  return std::tuple(std::hash<std::string_view>()(key), *partition, *offset);
}

}  // namespace

publisher::publisher(properties connection, kafka_feed_options options, logger log)
    : connection_(std::move(connection)), options_(std::move(options)), log_(std::move(log)) {
  connect();
}

void publisher::connect() {
  const auto on_delivery = [](const rd_kafka_message_t& message) {
    auto& record = *static_cast<pending_record*>(message._private);
    record.phase = message.err ? pending_record::unsent : pending_record::confirmed;
    record.rejection = message.err;
  };
  // The partitioner is that of Java's clients, so a key goes where theirs would.
  producer_ = new_client(RD_KAFKA_PRODUCER,
                         {{{"enable.idempotence", "true"},
                           {"message.timeout.ms", "0"},
                           {"partitioner", "murmur2_random"}},
                          connection_},
                         log_, {.on_delivery = on_delivery});
  for (const auto& record : pending_) {
    if (record->phase == pending_record::sent) record->phase = pending_record::unsent;
  }
}

error publisher::recall(const std::stop_token& stop) {
  if (options_.recall == 0) return {};
  recalled_.clear();
  recalled_responses_.clear();
  // The user's values for these are meant for the input.
  const properties fixed{{"enable.partition.eof", "true"},
                         {"auto.offset.reset", "earliest"},
                         {"fetch.wait.max.ms", "10"}};
  const client_ptr reader = new_client(RD_KAFKA_CONSUMER, {connection_, fixed}, log_);
  if (auto problem = recall_topic(*reader, options_.dead_letter_topic, stop)) return problem;
  return options_.output_topic.empty() ? error{}
                                       : recall_topic(*reader, options_.output_topic, stop);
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
  const rd_kafka_resp_err_t code = read_until(*queue, ends, name == options_.output_topic, stop);
  for (const auto& [partition, end] : ends) rd_kafka_consume_stop(topic.get(), partition);
  return code ? reader.failure(name, code) : error{};
}

rd_kafka_resp_err_t publisher::read_until(rd_kafka_queue_t& queue, std::map<int, std::int64_t> ends,
                                          bool are_outputs, const std::stop_token& stop) {
  while (!ends.empty()) {
    const message_ptr message(rd_kafka_consume_queue(&queue, recall_timeout_ms));
    if (!message || stop.stop_requested()) return RD_KAFKA_RESP_ERR__TIMED_OUT;
    const bool is_end = message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
    if (message->err && !is_end) return message->err;
    const auto end = ends.find(message->partition);
    if (end == ends.end()) continue;
    if (!is_end) remember(record_of(*message), are_outputs);
    if (is_end || message->offset + 1 >= end->second) ends.erase(end);
  }
  return {};
}

void publisher::remember(kafka_record record, bool is_output) {
  if (record.headers["troupe-version"] != header_version ||
      record.headers["troupe-group"] != options_.group)
    return;
  const auto number = [&](const char* name) {
    return parse_number<std::int64_t>(record.headers[name]).value_or(0);
  };
  const std::string id = record.headers["troupe-id"].substr(0, 1000);
  recalled_.emplace(id, std::pair(number("troupe-from"), number("troupe-to")));
  const auto position = position_of(record.key, id);
  if (!is_output || !position) return;
  forget_overtaken(record.key, id);
  recalled_responses_[*position] = id;
}

void publisher::forget_overtaken(std::string_view key, std::string_view id) {
  const auto position = position_of(key, id);
  if (!position) return;
  const auto first = recalled_responses_.upper_bound(*position);
  const auto last = recalled_responses_.upper_bound(
      {std::get<0>(*position), std::get<1>(*position), std::numeric_limits<std::int64_t>::max()});
  for (auto each = first; each != last; ++each) recalled_.erase(each->second);
  recalled_responses_.erase(first, last);
}

void publisher::add(output record) { enqueue({options_.output_topic, std::move(record)}); }

void publisher::add_dead_letter(const kafka_record& record, const std::string& reason) {
  const auto headers = trace_headers(trace_of(record), trace_state_of(record));
  pending_record letter{
      .topic = {},
      .content = {.key = record.key,
                  .value = record.is_deletion ? std::nullopt : std::optional(record.value),
                  .id = id_of(record, options_),
                  .headers = {headers.begin(), headers.end()}}};
  make_dead_letter(letter, reason);
  enqueue(std::move(letter));
}

// Its value is never null, which would delete an earlier dead letter in a compacted topic.
void publisher::make_dead_letter(pending_record& record, const std::string& reason) const {
  output& content = record.content;
  record.topic = options_.dead_letter_topic;
  content.headers["troupe-error"] = clean_text(reason.substr(0, 1000));
  content.headers["troupe-bytes"] = content.value ? std::to_string(content.value->size()) : "-1";
  content.key = content.key.empty() && dead_letters_need_keys_
                    ? content.id
                    : content.key.substr(0, max_dead_key_bytes);
  content.value = content.value ? content.value->substr(0, max_dead_value_bytes) : "";
}

void publisher::enqueue(pending_record record) {
  const auto& span = record.content.span;
  const auto [first, last] = recalled_.equal_range(record.content.id);
  const auto overlaps = [&](const auto& known) {
    return known.second.first <= span.second &&
           (record.content.continues_earlier || span.first <= known.second.second);
  };
  if (std::any_of(first, last, overlaps)) {
    ++totals_.repetitions;
    return;
  }
  if (record.topic == options_.output_topic)
    forget_overtaken(record.content.key, record.content.id);
  record.content.headers.insert({{"troupe-version", header_version},
                                 {"troupe-group", options_.group},
                                 {"troupe-id", record.content.id}});
  if (span.first != 0 || span.second != 0) {
    record.content.headers.insert(
        {{"troupe-from", std::to_string(span.first)}, {"troupe-to", std::to_string(span.second)}});
  }
  pending_.push_back(std::make_unique<pending_record>(std::move(record)));
}

void publisher::send(pending_record& record) {
  rd_kafka_headers_t* const headers = rd_kafka_headers_new(record.content.headers.size());
  for (const auto& [name, value] : record.content.headers)
    rd_kafka_header_add(headers, name.c_str(), -1, value.data(), std::ssize(value));
  std::string& key = record.content.key;
  std::optional<std::string>& value = record.content.value;
  const std::vector<rd_kafka_vu_t> parts{
      {RD_KAFKA_VTYPE_TOPIC, {.cstr = record.topic.c_str()}},
      {RD_KAFKA_VTYPE_KEY, {.mem = {key.empty() ? nullptr : key.data(), key.size()}}},
      {RD_KAFKA_VTYPE_VALUE, {.mem = {value ? value->data() : nullptr, value ? value->size() : 0}}},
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
  record.rejection = rd_kafka_error_code(rejection.get());
}

void publisher::send_round() {
  for (const auto& record : pending_) {
    if (round_.size() == max_round_records_) return;
    if (record->phase != pending_record::unsent) continue;
    send(*record);
    // The limit of librdkafka is for each record on its own.
    while (record->phase == pending_record::unsent && is_too_large(record->rejection) &&
           adapt(*record))
      send(*record);
    round_.push_back(record.get());
    if (record->phase == pending_record::unsent) return;
  }
}

bool publisher::adapt(pending_record& record) {
  output& content = record.content;
  if (record.topic != options_.dead_letter_topic) {
    const std::string reason = fmt::format("the topic {} rejects this output: {}", record.topic,
                                           rd_kafka_err2str(record.rejection));
    log_.warn("kafka_output_rejected", {{"reason", reason}});
    content.headers["troupe-topic"] = record.topic;
    make_dead_letter(record, reason);
    return true;
  }
  if (!is_too_large(record.rejection)) {
    if (!content.key.empty()) return false;
    dead_letters_need_keys_ = true;
    content.key = content.id;
    return true;
  }
  std::string& value = content.value ? *content.value : content.value.emplace();
  const auto parts = {&value, &content.key, &content.headers["troupe-error"]};
  std::string& longest = *std::ranges::max(parts, {}, &std::string::size);
  if (longest.size() < 64) return false;
  longest.resize(longest.size() / 2);
  return true;
}

// A batch may be accepted after an earlier one was rejected. Its responses are then written again behind the
// earlier ones with their key, so that the last one stays the last.
void publisher::keep_order() {
  std::set<std::string_view> keys;  // of this round, as far as it is confirmed
  auto next = round_.begin();
  for (const auto& record : pending_) {
    const bool is_of_round = next != round_.end() && *next == record.get();
    if (is_of_round) ++next;
    if (record->phase != pending_record::confirmed || record->topic != options_.output_topic ||
        !position_of(record->content.key, record->content.id))
      continue;
    if (is_of_round) {
      keys.insert(record->content.key);
    } else if (keys.contains(record->content.key)) {
      record->phase = pending_record::unsent;
    }
  }
}

error publisher::end_round() {
  if (round_.size() < pending_.size()) keep_order();
  const std::vector<pending_record*> round = std::exchange(round_, {});
  const auto failed = std::ranges::find(round, pending_record::unsent, &pending_record::phase);
  if (failed == round.end()) {
    max_round_records_ = std::min(2 * max_round_records_, max_round);
    return {};
  }
  pending_record& record = **failed;
  if (!is_about_content(record.rejection)) return failure_of(record, record.rejection);
  max_round_records_ = std::max<std::size_t>(round.size() / 2, 1);
  return round.size() > 1 || adapt(record) ? error{} : failure_of(record, record.rejection);
}

// This text reaches the log and /health, so it lacks the last part of the id, which may be a host.
error publisher::failure_of(const pending_record& record, rd_kafka_resp_err_t code) const {
  const std::string& id = record.content.id;
  return producer_->failure(fmt::format("writing {}/{}/{} to {}", part_of(id, 0), part_of(id, 1),
                                        part_of(id, 2), record.topic),
                            code);
}

error publisher::run_round() {
  if (rd_kafka_fatal_error(producer_->get(), nullptr, 0)) {
    connect();
    keep_order();
    round_.clear();
  }
  if (round_.empty()) send_round();
  const rd_kafka_resp_err_t code = rd_kafka_flush(producer_->get(), 1000);
  for (pending_record* record : round_) {
    if (record->phase == pending_record::confirmed && record->content.on_published)
      std::exchange(record->content.on_published, {})();
  }
  const auto waiting = std::ranges::find(round_, pending_record::sent, &pending_record::phase);
  return waiting == round_.end() ? end_round() : failure_of(**waiting, code);
}

error publisher::flush(const std::stop_token& stop) {
  const auto is_open = [](const auto& record) {
    return record->phase != pending_record::confirmed;
  };
  for (bool is_first = true; std::ranges::any_of(pending_, is_open); is_first = false) {
    if (!is_first && stop.stop_requested()) return {errc::cancelled, "the node stops"};
    if (error problem = run_round()) return problem;
  }
  for (const auto& record : std::exchange(pending_, {}))
    ++(record->topic == options_.output_topic ? totals_.outputs : totals_.dead_letters);
  max_round_records_ = max_round;
  return {};
}

}  // namespace troupe::kafka
