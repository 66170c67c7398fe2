#include "runtime/modules/kafka/feeds.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/trace_span.hpp>

#include "messages/failure_rules.hpp"
#include "runtime/modules/kafka/publisher.hpp"
#include "runtime/modules/kafka/topic_reader.hpp"
#include "runtime/shared/copyable.hpp"

namespace troupe::kafka {
namespace {

// The feeds count attempts by themselves, and report `unavailable` meanwhile, which uses none of the pipeline's.
constexpr pipeline_retries call_retries{.pause = std::chrono::milliseconds(20)};
constexpr pipeline_retries endless_retries{.attempts = 0, .pause = call_retries.pause};
// Each partition bounds its own items, so that one that waits takes no credit from the others.
constexpr std::uint32_t max_feed_items = 1'000'000;

/// A record on its way through a service.
struct record_call {
  topic_run run;
  detail::any_value request = {};  // null for a deletion that passes on
  trace_id trace = {};
  std::string trace_state = {};
  mutable trace_span span = {};

  [[nodiscard]] const kafka_record& record() const { return run.records->front(); }
};

struct record_response {
  std::shared_ptr<const record_call> call;
  detail::any_value response;
};

detail::source_item call_for(topic_run run, const detail::kafka_target& target,
                             const kafka_feed_options& options,
                             const std::shared_ptr<detail::tracer>& traces) {
  const auto call = std::make_shared<record_call>(record_call{std::move(run)});
  const kafka_record& record = call->record();
  item_info info = info_of(record);
  if (!record.key.empty()) info.key = fmt::format("{}/{}", record.partition, record.key);
  if (info.trace != trace_id{}) {
    call->span = start_span(traces, "kafka", info.trace);
    call->span.set("messaging.destination.name", options.topic);
    call->span.set("messaging.destination.partition.id", std::to_string(record.partition));
    call->span.set("messaging.kafka.offset", record.offset);
    call->trace = info.trace;
    call->trace_state = info.attributes->trace_state;
  }
  try {
    call->request = target.decode(record);
  } catch (const detail::kafka_deletion&) {
    if (options.output_topic.empty()) throw;
  }
  return {call, std::move(info)};
}

/// Returns the error for the pipeline. A failure counts only while the partition waits for this very record.
error classify_failure(const record_call& call, const error& failure, std::uint32_t attempts) {
  const errc code = failure.code;
  const failure_verdict verdict = verdict_on(failure);
  if (verdict.is_final || verdict.is_poison) {
    call.span.fail(code);
    return failure;
  }
  if (verdict.has_grace && attempts == 0) return failure;
  error again = failure;
  again.code = errc::unavailable;
  assigned_partition& partition = *call.run.partition;
  if (!partition.ledger.waits_for(call.run.offset)) return again;
  if (code != errc::stopping) ++partition.failures;
  const std::string outlook = attempts == 0
                                  ? "repeated without an end, unless the feed sets `attempts`"
                                  : fmt::format("attempt {} of {}", partition.failures, attempts);
  const std::string text = fmt::format("{} ({})", failure.text, outlook);
  partition.problem =
      clean_text(fmt::format("offset {}: {}: {}", call.run.offset, to_string(code), text));
  if (attempts == 0 || partition.failures < attempts) return again;
  call.span.fail(code);
  partition.exhausted = {code, text};
  return {errc::poisoned, text};
}

void release_key(const record_call& call) {
  key_queues& keys = call.run.partition->busy_keys;
  const auto entry = keys.find(call.record().key);
  if (entry->second.empty()) {
    keys.erase(entry);
    return;
  }
  auto next = std::move(entry->second.front());
  entry->second.pop_front();
  next();
}

/// The stage of a feed: it takes a `record_call` to the service, and responds with a `record_response`.
class record_caller final : public detail::service_client {
 public:
  using responder = std::move_only_function<void(detail::any_result)>;

  record_caller(std::shared_ptr<detail::service_client> service, const kafka_feed_options& options)
      : service_(std::move(service)), attempts_(options.attempts), deadline_(options.deadline) {}

  [[nodiscard]] time_point now() const override { return service_->now(); }
  // The pipeline orders a key only within its partition, so that a record that waits holds no other partition up.
  void send(detail::outgoing_request request, responder done) override {
    const auto item = std::static_pointer_cast<const record_call>(request.content);
    if (!item->request) return done(detail::to_any(record_response{item, nullptr}));
    request.content = item->request;
    if (item->record().key.empty()) return pass_on(item, std::move(request), std::move(done));
    const auto [entry, is_free] = item->run.partition->busy_keys.try_emplace(item->record().key);
    if (is_free) return pass_on(item, std::move(request), std::move(done));
    entry->second.emplace_back(
        [this, item, request = std::move(request), done = std::move(done)]() mutable {
          request.deadline = detail::deadline_after(now(), deadline_);
          pass_on(item, std::move(request), std::move(done));
        });
  }
  [[nodiscard]] detail::any_result call(detail::outgoing_request /*request*/) override {
    throw std::logic_error("a pipeline does not wait for a stage");
  }
  void count_rejection() override { service_->count_rejection(); }

 private:
  void pass_on(const std::shared_ptr<const record_call>& item, detail::outgoing_request request,
               responder done) {
    service_->send(std::move(request), [item, attempts = attempts_, done = std::move(done)](
                                           detail::any_result response) mutable {
      const worker_post& post = item->run.partition->post;
      if (!item->record().key.empty()) {
        post([item](const error& ended) {
          if (!ended) release_key(*item);
        });
      }
      if (response) return done(detail::to_any(record_response{item, *std::move(response)}));
      post([=, failure = response.error(), finish = copyable(std::move(done))](const error& ended) {
        finish(ended ? ended : classify_failure(*item, failure, attempts));
      });
    });
  }

  std::shared_ptr<detail::service_client> service_;
  std::uint32_t attempts_;
  duration deadline_;
};

/// Publishes the responses in the order of their partition.
class response_sink final : public publishing_sink<record_response> {
 public:
  response_sink(link_ptr link, std::shared_ptr<const detail::kafka_target> target,
                const pipeline_context& context)
      : publishing_sink(std::move(link), context),
        target_(std::move(target)),
        wake_(context.wake) {}

  void write(const record_response& value, const item_info& /*info*/, write_receipt done) override {
    const topic_run& run = value.call->run;
    write_order order = order_for(*run.partition, done);
    if (error problem = rejection_by([&] { add_output(value, order); })) {
      value.call->span.fail(problem.code);
      return done(std::move(problem));
    }
    if (!run.partition->arrive(
            run.offset, [this, order = std::move(order)]() mutable { publish(std::move(order)); }))
      done();  // The partition is lost.
    wake_();   // The source may begin another record.
  }

 private:
  void add_output(const record_response& value, write_order& order) const {
    if (options().output_topic.empty()) return;
    const record_call& call = *value.call;
    std::optional<std::string> bytes;
    if (call.request && !(target_->deletes && target_->deletes(value.response))) {
      bytes = target_->encode(value.response);
      if (!bytes) return;
    }
    const auto headers = trace_headers(call.trace, call.trace_state);
    order.outputs.push_back({.key = call.record().key,
                             .value = std::move(bytes),
                             .id = id_of(call.record(), options()),
                             .headers = {headers.begin(), headers.end()}});
  }

  std::shared_ptr<const detail::kafka_target> target_;
  std::function<void()> wake_;
};

/// Passes each run to the handler of its partition, and publishes what that makes of it. A partition has one run at a
/// time, which is repeated while none of its records is done, and otherwise ends behind those that are.
class handler_sink final : public publishing_sink<topic_run> {
 public:
  handler_sink(link_ptr link, handler_factory make_handler, std::stop_token stop,
               const pipeline_context& context)
      : publishing_sink(std::move(link), context),
        make_handler_(std::move(make_handler)),
        stop_(std::move(stop)),
        now_(context.now) {}

  void write(const topic_run& run, const item_info& /*info*/, write_receipt done) override {
    end_lost_handlers();
    running_handler& running = handlers_[run.partition];
    outcome result = process(running, run);
    std::vector<kafka_record>& batch = *run.records;
    write_order order = order_for(*run.partition, {});
    order.outputs = std::move(result.outputs);
    // An earlier owner has published all that these records gave it. What is found again may have begun before
    // the replay, so any earlier output with its id counts.
    for (output& each : order.outputs) each.continues_earlier |= run.is_replayed && !batch.empty();
    for (const auto& [index, reason] : result.rejected)
      order.dead_letters.push_back(dead_letter_of(batch.at(index), reason, options()));
    const bool is_stuck = result.done == 0 && !batch.empty();
    batch.erase(batch.begin(), batch.begin() + static_cast<std::ptrdiff_t>(result.done));
    run.partition->problem = clean_text(result.problem);
    running.is_publishing = true;
    order.done = [this, &running, run, done, is_stuck, keep_from = result.keep_from,
                  pause = pause_after(result)] {
      running.is_publishing = false;
      run.partition->ledger.keep_from(keep_from);
      if (is_stuck) return done({errc::unavailable, run.partition->problem, pause});
      run.partition->ledger.put_back(std::exchange(*run.records, {}), now_() + pause);
      done();
    };
    publish(std::move(order));
  }

  void flush() override {
    publishing_sink::flush();
    end_lost_handlers();
  }
  void close() override {
    publishing_sink::close();
    handlers_.clear();
  }

 private:
  struct running_handler {
    std::unique_ptr<partition_handler> handler;
    bool is_publishing = false;  // `on_published` of its outputs may refer to it.
  };

  outcome process(running_handler& running, const topic_run& run) try {
    if (!running.handler)
      running.handler = make_handler_(run.partition->number, run.partition->post);
    outcome result = running.handler->process(*run.records, stop_);
    const auto is_done = [&](const rejected_record& each) { return each.index < result.done; };
    if (result.done > run.records->size() || !std::ranges::all_of(result.rejected, is_done))
      throw std::out_of_range(
          "the handler's `done` is beyond its batch, or `rejected` beyond `done`");
    return result;
  } catch (const std::exception& problem) {
    return {.problem = as_private(problem.what()),
            .keep_from = run.partition->ledger.committable()};
  } catch (...) {
    return {.problem = "the handler threw an exception of an unknown type",
            .keep_from = run.partition->ledger.committable()};
  }

  [[nodiscard]] static duration pause_after(const outcome& result) {
    const duration least = result.problem.empty() ? duration{0} : endless_retries.pause;
    return std::clamp<duration>(result.retry_after, least, std::chrono::minutes(1));
  }

  void end_lost_handlers() {
    std::erase_if(handlers_, [](const auto& each) {
      return each.first->lost.stop_requested() && !each.second.is_publishing;
    });
  }

  handler_factory make_handler_;
  std::stop_token stop_;
  std::function<time_point()> now_;
  std::map<partition_ptr, running_handler> handlers_;
};

class value_sink final : public publishing_sink<std::string> {
 public:
  value_sink(link_ptr link, const std::function<std::chrono::system_clock::time_point()>& wall_time,
             const pipeline_context& context)
      : publishing_sink(std::move(link), context),
        start_ms_(wall_time().time_since_epoch() / std::chrono::milliseconds(1)) {}

  // An id has the form of a response's, so that the publisher keeps the last record of a key the last.
  void write(const std::string& value, const item_info& info, write_receipt done) override {
    const auto headers =
        trace_headers(info.trace, detail::or_defaults(info.attributes).trace_state);
    write_order order{.cancel = info.cancel, .done = std::move(done)};
    order.outputs.push_back(
        {.key = info.key,
         .value = value,
         .id = fmt::format("{}/-1/{}/{}", options().output_topic, written_++, start_ms_),
         .headers = {headers.begin(), headers.end()}});
    publish(std::move(order));
  }

 private:
  std::int64_t start_ms_;
  std::uint64_t written_ = 0;
};

}  // namespace

feed_start service_feed(const link_ptr& link, detail::kafka_target target, duration drain_time,
                        std::shared_ptr<detail::tracer> traces) {
  const kafka_feed_options& options = link->options;
  const auto shared = std::make_shared<const detail::kafka_target>(std::move(target));
  const auto source = detail::typed_topic_source<record_call>::of(topic_reader_of(
      link,
      {.rules = {.max_open = std::max(options.concurrent, 1000U), .max_ahead = options.concurrent},
       .make_item =
           [shared, options, traces = std::move(traces)](topic_run run) {
             return call_for(std::move(run), *shared, options, traces);
           },
       .max_drain_time = drain_time}));
  const auto of_cluster = detail::cluster_client_by_routing_key(shared->client.get());
  const pipeline_stages<record_call, record_response> stages({detail::stage_definition{
      .name = "service",
      .client = std::make_shared<record_caller>(of_cluster ? of_cluster : shared->client, options),
      .attributes = detail::merged(shared->attributes, std::make_shared<call_attributes>(
                                                           call_attributes{.caller = "kafka"})),
      .options = {options.concurrent, options.deadline, call_retries, false},
      .routing_key =
          [is_name = of_cluster != nullptr](const detail::any_value& call) {
            const std::string& key = static_cast<const record_call*>(call.get())->record().key;
            return is_name && key.size() > max_routing_key_bytes
                       ? http::sha256_hex(key)
                       : key.substr(0, max_routing_key_bytes);
          },
      // The name of the pipeline depends on the order of the feeds.
      .identity_scope = of_cluster ? "kafka" : ""}});
  return [source, stages, sink = publishing<response_sink, record_response>(link, shared)](
             group& parent, const std::string& name) {
    return add_pipeline(parent, name, source, stages, sink,
                        {.max_items = max_feed_items, .ordered = true});
  };
}

feed_start handler_feed(const link_ptr& link, handler_factory make_handler, duration drain_time,
                        std::stop_token stop) {
  const auto source = detail::typed_topic_source<topic_run>::of(topic_reader_of(
      link,
      {.rules = {.max_run = 1000, .max_open = 1, .idle_period = std::chrono::seconds(1)},
       .make_item =
           [](topic_run run) { return detail::source_item{detail::to_any(std::move(run)), {}}; },
       .max_drain_time = drain_time}));
  return [source, sink = publishing<handler_sink, topic_run>(
                      link, std::move(make_handler), std::move(stop))](group& parent,
                                                                       const std::string& name) {
    return add_pipeline(parent, name, source, pipeline_stages<topic_run>(), sink,
                        {.max_items = max_feed_items, .sink_retries = endless_retries});
  };
}

detail::untyped_source record_source(const link_ptr& link,
                                     std::function<detail::any_value(const kafka_record&)> decode) {
  return topic_reader_of(link, {.rules = {.max_open = link->max_waiting},
                                .make_item = [decode = std::move(decode)](const topic_run& run) {
                                  const kafka_record& record = run.records->front();
                                  return detail::source_item{decode(record), info_of(record)};
                                }});
}

sink_of<std::string> record_sink(const link_ptr& link,
                                 std::function<std::chrono::system_clock::time_point()> wall_time) {
  return publishing<value_sink, std::string>(link, std::move(wall_time));
}

}  // namespace troupe::kafka
