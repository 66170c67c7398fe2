#include "runtime/modules/kafka/publisher.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/trace_span.hpp>

#include <algorithm>
#include <set>

namespace troupe::kafka {
namespace {

// With the headers, key and value stay below the 1 MB that brokers accept by default.
constexpr std::size_t max_dead_key_bytes = 10'000;
constexpr std::size_t max_dead_value_bytes = 900'000;

bool is_too_large(rd_kafka_resp_err_t code) {
  return code == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE ||
         code == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE;
}

// A compacted topic answers a record without a key with one of the last two.
bool is_about_content(rd_kafka_resp_err_t code) {
  return is_too_large(code) || code == RD_KAFKA_RESP_ERR_INVALID_RECORD ||
         code == RD_KAFKA_RESP_ERR_INVALID_MSG;
}

// Its value is never null, which would delete an earlier dead letter in a compacted topic.
void make_dead_letter(output& content, const std::string& reason) {
  content.headers["troupe-error"] = clean_text(unmarked(reason).substr(0, 1000));
  content.headers["troupe-bytes"] = content.value ? std::to_string(content.value->size()) : "-1";
  content.key = content.key.substr(0, max_dead_key_bytes);
  content.value = content.value ? content.value->substr(0, max_dead_value_bytes) : "";
}

void end_cancelled(std::vector<write_order>& orders) {
  for (write_order& order : orders) {
    if (order.cancel.stop_requested()) std::exchange(order.done, {})();
  }
  std::erase_if(orders, [](const write_order& order) { return !order.done; });
}

}  // namespace

write_order order_for(const assigned_partition& partition, std::function<void()> done) {
  return {.assignment = partition.assignment,
          .cancel = partition.lost.get_token(),
          .done = std::move(done)};
}

output dead_letter_of(const kafka_record& record, const std::string& reason,
                      const kafka_feed_options& options) {
  const auto headers = trace_headers(trace_of(record), trace_state_of(record));
  output letter{.key = record.key,
                .value = record.is_deletion ? std::nullopt : std::optional(record.value),
                .id = id_of(record, options),
                .headers = {headers.begin(), headers.end()}};
  make_dead_letter(letter, reason);
  return letter;
}

// The partitioner is that of Java's clients, so a key goes where theirs would. A round is a batch already.
std::vector<properties> publisher::layers_of(const topic_link& link) {
  return {{{"enable.idempotence", "true"},
           {"message.timeout.ms", "0"},
           {"linger.ms", "1"},
           {"partitioner", "murmur2_random"}},
          link.connection};
}

publisher::publisher(topic_link& link, const std::string& output_topic,
                     const pipeline_context& context)
    : link_(link),
      output_topic_(output_topic),
      log_(context.worker.log),
      now_(context.now),
      wake_(context.wake),
      recall_(link, output_topic, context.worker) {}

void publisher::connect() {
  const auto on_delivery = [](const rd_kafka_message_t& message) {
    auto& record = *static_cast<pending_record*>(message._private);
    record.phase = message.err ? pending_record::unsent : pending_record::confirmed;
    record.rejection = message.err;
  };
  producer_ = new_client(RD_KAFKA_PRODUCER, layers_of(link_), log_,
                         {.on_delivery = on_delivery, .on_event = wake_});
  for (const auto& record : pending_) {
    if (record->phase == pending_record::sent) record->phase = pending_record::unsent;
  }
  keep_order();
  round_.clear();
}

void publisher::add(write_order order) {
  if (order.outputs.empty() && order.dead_letters.empty()) return order.done();
  waiting_.push_back(std::move(order));
}

void publisher::step() {
  if (producer_) rd_kafka_poll(producer_->get(), 0);
  if (is_draining_) {
    for (const auto& record : pending_) {
      if (record->cancel.stop_requested()) record->content.on_published = {};
    }
    end_cancelled(begun_);
    end_cancelled(waiting_);
  }
  if (waiting_.empty() && begun_.empty() && pending_.empty()) return problem_.clear();
  const time_point start = now_();
  if (start < next_attempt_) return;
  error failure;
  try {
    failure = advance();
  } catch (const std::exception& thrown) {  // for example, a certificate that is gone
    failure = {errc::unavailable, thrown.what()};
  }
  if (!failure) return;
  if (std::exchange(problem_, failure.text).empty())
    log_.warn("kafka_publishing_waits", {{"reason", failure.text}});
  next_attempt_ = now_() + std::max<duration>(std::chrono::milliseconds(250), now_() - start);
}

error publisher::advance() {
  while (!waiting_.empty() || !begun_.empty() || !pending_.empty()) {
    if (error failure = begun_.empty() && pending_.empty() ? begin_orders() : error{})
      return failure;
    if (const pending_record* const open = follow_round()) {
      const bool is_late = now_() - round_start_ >= std::chrono::seconds(1);
      return is_late ? failure_of(*open, RD_KAFKA_RESP_ERR__TIMED_OUT) : error{};
    }
    if (error failure = end_round()) return failure;
    end_orders();
  }
  return {};
}

// No record of this publisher is in flight, so the recall sees all of its own.
error publisher::begin_orders() {
  end_cancelled(waiting_);
  if (waiting_.empty()) return {};
  const std::uint64_t latest =
      std::ranges::max_element(waiting_, {}, &write_order::assignment)->assignment;
  if (latest > recalled_assignment_ && link_.options.recall > 0 && !link_.on_write) {
    if (error failure = recall_.read()) return failure;
    recalled_assignment_ = latest;
  }
  begun_.swap(waiting_);
  for (write_order& order : begun_) {
    for (output& each : order.outputs) enqueue({output_topic_, std::move(each), order.cancel});
    for (output& each : order.dead_letters) {
      if (each.key.empty() && dead_letters_need_keys_) each.key = each.id;
      enqueue({link_.options.dead_letter_topic, std::move(each), order.cancel});
    }
  }
  return {};
}

void publisher::end_orders() {
  const auto is_open = [](const auto& record) {
    return record->phase != pending_record::confirmed;
  };
  if (std::ranges::any_of(pending_, is_open)) return;
  for (const auto& record : std::exchange(pending_, {}))
    (record->topic == output_topic_ ? link_.outputs : link_.dead_letters)->Increment();
  max_round_records_ = max_round;
  problem_.clear();
  for (const write_order& order : std::exchange(begun_, {})) order.done();
}

void publisher::enqueue(pending_record record) {
  if (recall_.has(record.content)) return link_.repetitions->Increment();
  if (record.topic == output_topic_)
    recall_.forget_overtaken(record.content.key, record.content.id);
  const auto& span = record.content.span;
  record.content.headers.insert({{"troupe-version", header_version},
                                 {"troupe-group", link_.options.group},
                                 {"troupe-id", record.content.id}});
  if (span.first != 0 || span.second != 0) {
    record.content.headers.insert(
        {{"troupe-from", std::to_string(span.first)}, {"troupe-to", std::to_string(span.second)}});
  }
  pending_.push_back(std::make_unique<pending_record>(std::move(record)));
}

const publisher::pending_record* publisher::follow_round() {
  if (!link_.on_write && !pending_.empty() &&
      (!producer_ || rd_kafka_fatal_error(producer_->get(), nullptr, 0)))
    connect();
  if (round_.empty()) {
    std::erase_if(pending_, [](const auto& record) {
      return record->phase == pending_record::unsent && record->cancel.stop_requested();
    });
    send_round();
  }
  for (pending_record* record : round_) {
    if (record->phase == pending_record::confirmed && record->content.on_published)
      std::exchange(record->content.on_published, {})();
  }
  const auto open = std::ranges::find(round_, pending_record::sent, &pending_record::phase);
  return open == round_.end() ? nullptr : *open;
}

void publisher::send(pending_record& record) {
  if (link_.on_write) {
    const output& content = record.content;
    link_.on_write(record.topic, {.key = content.key,
                                  .value = content.value.value_or(""),
                                  .headers = content.headers,
                                  .is_deletion = !content.value});
    record.phase = pending_record::confirmed;
    return;
  }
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
  round_start_ = now_();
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
  if (record.topic != link_.options.dead_letter_topic) {
    const std::string reason = fmt::format("the topic {} rejects this output: {}", record.topic,
                                           rd_kafka_err2str(record.rejection));
    log_.warn("kafka_output_rejected", {{"reason", reason}});
    content.headers["troupe-topic"] = record.topic;
    record.topic = link_.options.dead_letter_topic;
    make_dead_letter(content, reason);
    if (content.key.empty() && dead_letters_need_keys_) content.key = content.id;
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
    if (record->phase != pending_record::confirmed || record->topic != output_topic_ ||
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

void publisher::close() {
  producer_.reset();
  recall_.close();
  round_.clear();
  pending_.clear();
  begun_.clear();
  waiting_.clear();
}

}  // namespace troupe::kafka
