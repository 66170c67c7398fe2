// The functions of the public interface (runtime/include/troupe/trace_span.hpp).

#include <troupe/support/text.hpp>
#include <troupe/support/trace_state.hpp>
#include <troupe/trace_span.hpp>
#include <troupe/worker.hpp>

#include <algorithm>
#include <exception>

#include "runtime/telemetry/tracer.hpp"

namespace troupe {

struct detail::open_span {
  std::shared_ptr<tracer> traces;
  tracing::span data;
  trace_position outer;  // where its handler was before
  std::shared_ptr<tracing::span_details> own_details = {};
  int exceptions = std::uncaught_exceptions();

  tracing::span_details& details() {
    if (!own_details) own_details = std::make_shared<tracing::span_details>();
    return *own_details;
  }
};

void detail::end_span::operator()(open_span* span) const noexcept {
  const std::unique_ptr<open_span> ended(span);
  running_call* const call = call_of_thread;
  if (call != nullptr && call->ids.trace.position.span == span->data.id())
    call->ids.trace.position = span->outer;
  if (std::uncaught_exceptions() > span->exceptions) span->data.code = errc::crashed;
  span->data.details = std::move(span->own_details);
  try {
    span->data.end = span->traces->now().time_since_epoch();
    span->traces->record(std::move(span->data));
  } catch (const std::bad_alloc&) {
    // The request matters more than its span, whose children will show that it is missing.
  }
}

namespace {

using owned_span = std::unique_ptr<detail::open_span, detail::end_span>;

owned_span begin_span(detail::tracer& traces, const tracing::operation& source, trace_id& trace) {
  const trace_position outer = trace.position;
  auto begun = traces.begin(source, trace, traces.now());
  if (!begun) return {};
  return owned_span(std::make_unique<detail::open_span>(
                        detail::open_span{traces.shared_from_this(), *std::move(begun), outer})
                        .release());
}

}  // namespace

void trace_span::store(std::string_view key, span_value value) {
  if (auto* text = std::get_if<std::string>(&value)) *text = tracing::span_text(*text);
  tracing::span_details& details = open_->details();
  std::string name = tracing::span_text(key);
  const auto known = std::ranges::find(details.attributes, name, &tracing::attribute::key);
  if (known != details.attributes.end()) {
    known->value = std::move(value);
  } else if (details.attributes.size() < max_attributes) {
    details.attributes.push_back({std::move(name), std::move(value)});
  } else {
    ++details.dropped_attributes;
  }
}

void trace_span::event(std::string_view name) {
  if (!open_) return;
  tracing::span_details& details = open_->details();
  if (details.events.size() < max_events) {
    const duration offset = open_->traces->now().time_since_epoch() - open_->data.start;
    details.events.push_back({tracing::span_text(name), offset});
  } else {
    ++details.dropped_events;
  }
}

void trace_span::fail(errc code) noexcept {
  if (open_) open_->data.code = code;
}

// The name is not part of the operation, so that names with ids in them cannot fill the table.
trace_span call_context::span(std::string_view name) const {
  trace_id position = trace();
  if (!scope_ || !scope_->traces || !scope_->traces->wants(position)) return {};
  detail::tracer& traces = *scope_->traces;
  const auto describe = [] { return tracing::operation{.name = "span"}; };
  owned_span begun = begin_span(traces, traces.operation_of("span", describe), position);
  if (begun) begun->details().name = tracing::span_text(name);
  detail::running_call* const call = detail::call_of_thread;
  if (call != nullptr && call->ids.trace == position) call->ids.trace = position;
  return trace_span(std::move(begun));
}

trace_span start_span(const std::shared_ptr<detail::tracer>& traces, std::string_view name,
                      trace_id& trace) {
  if (!traces || !traces->wants(trace)) return {};
  const tracing::operation& source = traces->operation_of(concat({"module ", name}), [name] {
    return tracing::operation{.name = tracing::span_text(name),
                              .service = tracing::span_text(name)};
  });
  return trace_span(begin_span(*traces, source, trace));
}

trace_span detail::span_in_running_call(std::string_view key,
                                        const std::function<tracing::operation()>& make) {
  const running_call* const call = call_of_thread;
  if (call == nullptr || call->traces == nullptr || !call->ids.trace.position.is_recorded())
    return {};
  trace_id trace = call->ids.trace;
  return trace_span(begin_span(*call->traces, call->traces->operation_of(key, make), trace));
}

std::vector<std::pair<std::string, std::string>> trace_headers(const trace_id& trace,
                                                               std::string_view state) {
  if (trace == trace_id{}) return {};
  std::vector<std::pair<std::string, std::string>> out{
      {"traceparent", tracing::traceparent_of(trace)}};
  std::string members = tracing::outgoing_state(state, trace.position);
  if (!members.empty()) out.emplace_back("tracestate", std::move(members));
  return out;
}

}  // namespace troupe
