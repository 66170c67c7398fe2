#include "runtime/service/process/process_relay.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <ranges>

#include "messages/failure_rules.hpp"
#include "runtime/isolation/border_codec.hpp"
#include "runtime/service/process/process_requests.hpp"
#include "runtime/shared/failure_spans.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::detail {
namespace {

constexpr std::size_t max_reported_bytes = 4096;
constexpr std::size_t max_line_text_bytes = 16'384;  // of all values of a log line
constexpr std::size_t max_relayed_fields = 32;
constexpr std::size_t max_open_calls = 1024;
// The open calls of a process, and also the answers that it has not read, may be this many largest messages.
constexpr std::size_t max_held_messages = 4;

std::string log_name(std::string_view raw) {
  std::string name(raw.substr(0, 64));
  std::ranges::replace_if(
      name, [](unsigned char letter) { return std::isalnum(letter) == 0 && letter != '.'; }, '_');
  return name;
}

// The node passes such a message on to another node without knowing its type.
codec opaque_codec(std::string_view message_name) {
  struct opaque_message {};
  codec out = isolation::border_codecs({codec_of<std::string>(), {}}).request;
  out.type = &typeid(opaque_message);
  out.message_name = message_name;
  return out;
}

}  // namespace

std::string reported_text(std::string_view raw) {
  std::string text(raw.substr(0, max_reported_bytes));
  while (text.ends_with('\n')) text.pop_back();
  for (std::size_t offset = 0; (offset = text.find('\n', offset)) != std::string::npos;)
    text.replace(offset, 1, " | ");
  return clean_text(text);
}

process_relay::~process_relay() {
  for (auto& [id, open] : calls_) open.cancel.request_stop();
}

void process_relay::accept(const isolation::frame& arrived) {
  using isolation::frame_kind;
  using isolation::read_body;
  if (arrived.kind == frame_kind::log) {
    const auto line = read_body<isolation::log_message>(arrived);
    for (const auto& [key, value] : line.fields) {
      if (key != "traceback") continue;
      record_traceback(*service_.traces, requests_.ids_of(arrived.id).trace, value);
      break;
    }
    return log(line);
  }
  if (arrived.kind == frame_kind::span) return record(read_body<isolation::span_message>(arrived));
  if (arrived.kind == frame_kind::metric)
    return record(read_body<isolation::metric_message>(arrived));
  if (arrived.kind == frame_kind::cancel) {
    const auto found = calls_.find(arrived.id);
    if (found != calls_.end()) found->second.cancel.request_stop();
    return;
  }
  const auto message = read_body<isolation::call_message>(arrived);
  if (const error problem = call(arrived.id, message)) {
    requests_.note_failed_call(message.context.id, problem);
    answer(arrived.id, not_run(problem));
  }
}

void process_relay::add_output(std::string_view bytes, time_point now) {
  for (const std::string& line : output_.add(bytes, now))
    service_.log.info("worker_output", {{"worker", path_}, {"line", clean_text(line)}});
}

void process_relay::report_dropped_output() {
  if (const std::uint64_t bytes = output_.take_dropped_bytes(); bytes > 0)
    service_.log.warn("worker_output_dropped",
                      {{"worker", path_}, {"bytes", std::to_string(bytes)}});
}

void process_relay::log(const isolation::log_message& line) const {
  const std::size_t count = std::min(line.fields.size(), max_relayed_fields);
  std::vector<std::string> keys(count);
  std::vector<log_field> fields;
  fields.reserve(count);
  std::size_t bytes_left = max_line_text_bytes;
  for (std::size_t index = 0; index < count; ++index) {
    const auto& [key, value] = line.fields[index];
    keys[index] = log_name(key);
    fields.push_back({keys[index], std::string(value.substr(0, bytes_left))});
    bytes_left -= fields.back().value.size();
  }
  service_.log.write(line.level, log_name(line.event), fields, line.ids);
}

void process_relay::record(const isolation::span_message& ended) const {
  if (!service_.traces->is_on() || !ended.trace.position.is_recorded()) return;
  tracing::span_details details{.name = tracing::span_text(ended.name)};
  for (const auto& [key, value] : ended.attributes | std::views::take(trace_span::max_attributes)) {
    const auto* const text = std::get_if<std::string>(&value);
    details.attributes.push_back(
        {tracing::span_text(key), text == nullptr ? value : tracing::span_text(*text)});
  }
  for (const span_event& event : ended.events | std::views::take(trace_span::max_events))
    details.events.push_back({tracing::span_text(event.name), event.offset});
  const auto describe = [] { return tracing::operation{.name = "span"}; };
  service_.traces->record(
      tracing::span{.trace = ended.trace,
                    .parent = ended.parent,
                    .start = ended.start.time_since_epoch(),
                    .end = ended.end.time_since_epoch(),
                    .source = &service_.traces->operation_of("span", describe),
                    .code = ended.code,
                    .details = std::make_shared<const tracing::span_details>(std::move(details))});
}

void process_relay::record(const isolation::metric_message& sample) try {
  service_.own_metrics->record(sample, number_of_worker(path_), service_.metered->handler_metrics);
} catch (const std::invalid_argument& defect) {
  constexpr std::size_t max_logged_names = 32;
  const std::string name = reported_text(sample.name);
  if (rejected_metrics_.size() >= max_logged_names || !rejected_metrics_.insert(name).second)
    return;
  service_.log.warn("worker_metric_rejected",
                    {{"worker", path_}, {"metric", name}, {"reason", defect.what()}});
}

error process_relay::call(std::uint64_t id, const isolation::call_message& message) {
  const std::size_t max_bytes = service_.start.max_message_bytes;
  if (calls_.contains(id)) throw isolation::protocol_error("has two open calls with one id");
  if (calls_.size() >= max_open_calls ||
      call_bytes_ > max_held_messages * max_bytes + isolation::max_overhead_bytes)
    return caused_by(failure_cause::limit,
                     {errc::overloaded, "the worker's process has as many open calls as it may"});
  const std::string name = reported_text(message.service);
  const process_hub::listed_service listed = service_.node.processes->find(name);
  std::shared_ptr<service_client> client = listed.client.lock();
  const service_codecs wanted{opaque_codec(reported_text(message.request_type)),
                              opaque_codec(reported_text(message.response_type))};
  service_codecs codecs = isolation::border_codecs(listed.codecs);
  if (const auto& remote = service_.node.observer->remote_client;
      remote && (!client || codecs.request.type == nullptr))
    client = remote(name, codecs = wanted);
  if (!client) return {errc::unavailable, concat({"the node has no service '", name, "'"})};
  if (!codecs.is_serializable() || codecs.signature() != wanted.signature()) {
    return caused_by(failure_cause::conversion,
                     {errc::bad_input, concat({"the service '", name, "' does not have the types ",
                                               wanted.signature()})});
  }
  const any_result request = isolation::decode(codecs.request, message.payload);
  if (!request) return caused_by(failure_cause::conversion, request.error());
  const open_call& added =
      calls_[id] = {.bytes = message.payload.size(), .request = message.context.id};
  call_bytes_ += added.bytes;
  isolation::wire_context context = message.context;
  const std::string own_name = concat({"services/", service_.start.service});
  if (context.caller.empty()) context.caller = own_name;
  client->send(
      {.content = *request,
       .deadline = std::min(context.deadline, deadline_after(client->now(), duration::max())),
       .id = context.id,
       .trace = context.trace,
       .attributes = isolation::attributes_of(context, added.cancel.get_token(), message.version),
       .origin = requests_.nested_origin(context.id)},
      [this, post = post_, id, type = codecs.response](const any_result& response) {
        post([this, id, type, response] { end_call(id, type, response); });
      });
  return {};
}

void process_relay::end_call(std::uint64_t id, const codec& type, const any_result& response) {
  const auto ended = calls_.extract(id);
  call_bytes_ -= ended.mapped().bytes;
  if (!response) requests_.note_failed_call(ended.mapped().request, response.error());
  answer(id, response ? isolation::encode(type, *response, service_.start.max_message_bytes)
                      : response.error());
}

void process_relay::answer(std::uint64_t id, const result<std::string>& response) {
  if (unread_answer_bytes_ >
      max_held_messages * service_.start.max_message_bytes + max_open_calls * max_reported_bytes)
    throw isolation::protocol_error("does not read the answers to its calls");
  const std::size_t size_before = unsent_.size();
  if (response) {
    isolation::append_frame(unsent_, id, isolation::response_message{*response});
  } else {
    isolation::error_message failure{response.error()};
    failure.text.resize(std::min(failure.text.size(), max_reported_bytes));
    isolation::append_frame(unsent_, id, failure);
  }
  unread_answer_bytes_ += unsent_.size() - size_before;
}

}  // namespace troupe::detail
