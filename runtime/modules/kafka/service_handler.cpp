#include "runtime/modules/kafka/service_handler.hpp"

#include <fmt/core.h>
#include <troupe/trace_span.hpp>

#include <future>
#include <set>

#include "runtime/modules/kafka/client.hpp"

namespace troupe::kafka {
namespace {

class service_handler final : public partition_handler {
 public:
  service_handler(std::shared_ptr<const detail::kafka_target> target, kafka_feed_options options,
                  std::shared_ptr<detail::tracer> traces)
      : target_(std::move(target)), options_(std::move(options)), traces_(std::move(traces)) {}

  outcome process(std::span<const kafka_record> batch, const std::stop_token& stop) override {
    // After that, other partitions get their turn, and what is done is committed.
    const time_point until = target_->client->now() + std::chrono::milliseconds(100);
    outcome out;
    while (out.done < batch.size() && out.problem.empty()) {
      begin_calls(batch.subspan(out.done), stop);
      while (out.done < batch.size() && out.problem.empty() &&
             calls_.contains(batch[out.done].offset))
        finish_call(batch[out.done], stop, out);
      if (target_->client->now() >= until) break;
    }
    return out;
  }

 private:
  struct open_call {
    std::shared_future<detail::any_result> response = {};
    bool passes_deletion = false;  // The service was not called.
    trace_id trace = {};
    std::string trace_state = {};
    trace_span span = {};
  };

  /// Returns null for a deletion that passes on.
  [[nodiscard]] detail::any_value decode(const kafka_record& record) const try {
    return target_->decode(record);
  } catch (const detail::kafka_deletion&) {
    if (options_.output_topic.empty()) throw;
    return nullptr;
  }

  void continue_trace(const kafka_record& record, open_call& call) const {
    call.trace = trace_of(record);
    if (call.trace == trace_id{}) return;
    call.trace_state = trace_state_of(record);
    call.span = start_span(traces_, "kafka", call.trace);
    call.span.set("messaging.destination.name", options_.topic);
    call.span.set("messaging.destination.partition.id", std::to_string(record.partition));
    call.span.set("messaging.kafka.offset", record.offset);
  }

  void begin_calls(std::span<const kafka_record> records, const std::stop_token& stop) {
    std::set<std::string_view> keys;
    for (const kafka_record& record :
         records.first(std::min<std::size_t>(records.size(), options_.concurrent))) {
      if (!record.key.empty() && !keys.insert(record.key).second) return;
      if (!calls_.contains(record.offset)) begin_call(record, stop);
    }
  }

  void begin_call(const kafka_record& record, const std::stop_token& stop) {
    const auto promise = std::make_shared<std::promise<detail::any_result>>();
    open_call& call = calls_[record.offset];
    call.response = promise->get_future();
    continue_trace(record, call);
    detail::any_value request;
    if (error problem = rejection_by([&] { request = decode(record); }))
      return promise->set_value(std::move(problem));
    call.passes_deletion = request == nullptr;
    if (call.passes_deletion) return promise->set_value(request);
    const auto attributes = std::make_shared<const call_attributes>(
        call_attributes{.caller = "kafka",
                        .routing_key = record.key.substr(0, max_routing_key_bytes),
                        .cancel = stop,
                        .trace_state = call.trace_state});
    detail::service_client& service = *target_->client;
    service.send(
        {.content = std::move(request),
         .deadline = detail::deadline_after(service.now(), options_.deadline),
         .trace = call.trace,
         .attributes = detail::merged(target_->attributes, attributes)},
        [promise](detail::any_result response) { promise->set_value(std::move(response)); });
  }

  void finish_call(const kafka_record& record, const std::stop_token& stop, outcome& out) {
    open_call call = std::move(calls_.extract(record.offset).mapped());
    const detail::any_result& response = call.response.get();
    const error problem =
        response ? rejection_by([&] { add_output(record, call, out); }) : response.error();
    if (problem) {
      call.span.fail(problem.code);
      std::string reason = fmt::format("{}: {}", to_string(problem.code), problem.text);
      if (is_of_the_moment(problem.code)) {
        if (problem.code != errc::stopping && !stop.stop_requested()) ++failures_;
        if (options_.attempts == 0 || failures_ < options_.attempts) {
          out.problem = fmt::format("offset {}: {} ({})", record.offset, reason, outlook());
          out.retry_after = problem.retry_after;
          return repeat_failed_calls();
        }
        reason += fmt::format(" (attempt {0} of {0})", failures_);
      }
      out.rejected.push_back({out.done, std::move(reason)});
    }
    failures_ = 0;
    ++out.done;
  }

  [[nodiscard]] std::string outlook() const {
    if (options_.attempts == 0) return "repeated without an end, unless the feed sets `attempts`";
    return fmt::format("attempt {} of {}", failures_, options_.attempts);
  }

  void add_output(const kafka_record& record, const open_call& call, outcome& out) const {
    if (options_.output_topic.empty()) return;
    const detail::any_value& response = *call.response.get();
    std::optional<std::string> value;
    if (!call.passes_deletion && !(target_->deletes && target_->deletes(response))) {
      value = target_->encode(response);
      if (!value) return;
    }
    const auto headers = trace_headers(call.trace, call.trace_state);
    out.outputs.push_back({.key = record.key,
                           .value = std::move(value),
                           .id = id_of(record, options_),
                           .headers = {headers.begin(), headers.end()}});
  }

  /// The responses of the others are kept, so that one record that waits repeats no work of theirs.
  void repeat_failed_calls() {
    std::erase_if(calls_, [](const auto& call) {
      const detail::any_result& response = call.second.response.get();
      return !response && is_of_the_moment(response.error().code);
    });
  }

  static bool is_of_the_moment(errc code) {
    return is_retryable(code) || code == errc::cancelled || code == errc::fenced ||
           code == errc::bad_config;
  }

  std::shared_ptr<const detail::kafka_target> target_;
  kafka_feed_options options_;
  std::shared_ptr<detail::tracer> traces_;
  std::map<std::int64_t, open_call> calls_;  // by offset
  std::uint64_t failures_ = 0;               // of the record that the partition waits for
};

}  // namespace

error rejection_by(const std::function<void()>& convert) try {
  convert();
  return {};
} catch (const std::exception& problem) {
  return {errc::bad_input, problem.what()};
} catch (...) {
  return {errc::bad_input, "an exception of an unknown type"};
}

handler_factory service_handlers(detail::kafka_target target, const kafka_feed_options& options,
                                 std::shared_ptr<detail::tracer> traces) {
  if (!options.output_topic.empty() && !target.encode)
    throw std::invalid_argument(
        "pass `feed` a function that encodes the responses of this service");
  return [target = std::make_shared<const detail::kafka_target>(std::move(target)), options,
          traces = std::move(traces)](std::int32_t) {
    return std::make_unique<service_handler>(target, options, traces);
  };
}

}  // namespace troupe::kafka
