#include "runtime/modules/kafka/topic_outlet.hpp"

#include <fmt/core.h>
#include <troupe/trace_span.hpp>

#include "runtime/modules/kafka/topic_feed.hpp"

namespace troupe::kafka {

topic_outlet::topic_outlet(const kafka_settings& settings, const topic_sink_options& options,
                           std::int64_t start_ms, const logger& log)
    : topic_(options.topic), start_ms_(start_ms), log_(log) {
  check_topic(options.topic);
  check_topic(options.dead_letter_topic);
  if (options.topic == options.dead_letter_topic)
    throw std::invalid_argument("a sink and its dead letters need two different topics");
  publisher_.emplace(
      properties_of(settings),
      kafka_feed_options{
          .topic = {}, .output_topic = topic_, .dead_letter_topic = options.dead_letter_topic},
      log);
}

// As in a feed, only a lack of memory can throw, after which a write might be confirmed and not made.
void topic_outlet::start(group& parent, const std::string& name) {
  loop_.start(parent, name, [this](const std::stop_token& token) noexcept { step(token); });
}

// The sinks of a program may keep this object for longer than the node and its log.
void topic_outlet::stop() {
  loop_.stop();
  publisher_.reset();
  unconfirmed_.clear();
  log_ = {};
}

void topic_outlet::write(const detail::any_sink& owner, std::string value, const item_info& info,
                         write_receipt done) {
  const auto headers = trace_headers(info.trace, detail::or_defaults(info.attributes).trace_state);
  output record{.key = info.key,
                .value = std::move(value),
                .id = {},
                .headers = {headers.begin(), headers.end()}};
  const std::lock_guard hold(lock_);
  waiting_.push_back({&owner, std::move(record), std::move(done)});
  changed_.notify_all();
}

void topic_outlet::withdraw(const detail::any_sink& owner) {
  const std::lock_guard hold(lock_);
  std::erase_if(waiting_, [&](const waiting_write& each) { return each.owner == &owner; });
}

// An id has the form of a response's, so that the publisher keeps the last record of a key the last.
void topic_outlet::begin_writes(const std::stop_token& stop) {
  std::unique_lock hold(lock_);
  changed_.wait_for(hold, stop, std::chrono::milliseconds(100),
                    [this] { return !waiting_.empty(); });
  std::vector<waiting_write> writes = std::exchange(waiting_, {});
  hold.unlock();
  for (waiting_write& each : writes) {
    each.record.id = fmt::format("{}/-1/{}/{}", topic_, written_++, start_ms_);
    publisher_->add(std::move(each.record));
    unconfirmed_.push_back(std::move(each.done));
  }
}

void topic_outlet::step(const std::stop_token& stop) {
  if (unconfirmed_.empty()) begin_writes(stop);
  if (unconfirmed_.empty()) return;
  error failure;
  try {
    failure = publisher_->flush(stop);
  } catch (const std::exception& thrown) {  // for example, a certificate that is gone
    failure = {errc::unavailable, thrown.what()};
  }
  if (failure && problem().empty()) log_.warn("kafka_publishing_waits", {{"reason", failure.text}});
  problem_.set(failure.text);
  if (!failure) {
    for (const write_receipt& done : std::exchange(unconfirmed_, {})) done();
    return;
  }
  std::unique_lock hold(lock_);
  changed_.wait_for(hold, stop, std::chrono::milliseconds(250), [] { return false; });
}

}  // namespace troupe::kafka
