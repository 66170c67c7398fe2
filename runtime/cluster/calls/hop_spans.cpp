#include "runtime/cluster/calls/hop_spans.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::cluster {
namespace {

constexpr duration not_ended = duration::max();
constexpr std::size_t max_hops = 32;                // of one call; further ones replace the last
constexpr std::size_t max_kept_in_heartbeat = 500;  // 12 KB

// A member may send anything.
float valid_probability(float value) { return value >= 0 && value <= 1 ? value : 1; }

wire::TracePosition& add_position(wire::Call& call) { return *call.mutable_position(); }
wire::TracePosition& add_position(queued_send& send) {
  return *(send.position = std::make_unique<wire::TracePosition>());
}

template <class Message>
std::shared_ptr<hop_spans> start_spans(const std::shared_ptr<detail::tracer>& traces,
                                       trace_id trace, const std::string& service,
                                       Message& message) {
  std::optional<tracing::span> begun;
  if (traces && traces->wants(trace)) {
    const auto& source = traces->operation_of(concat({"remote ", service}), [&] {
      return tracing::operation{
          .name = tracing::span_text(service),
          .kind = tracing::span_kind::client,
          .role = tracing::span_role::call,
          .service = tracing::span_text(service),
          .attributes = {{"rpc.system", "troupe"}, {"rpc.service", tracing::span_text(service)}}};
    });
    begun = traces->begin(source, trace, traces->now());
  }
  if (const trace_position& position = trace.position; position.is_decided) {
    wire::TracePosition& sent = add_position(message);
    sent.set_span(position.span);
    sent.set_probability(position.probability);
    sent.set_foreign(position.origin == trace_position::source::foreign);
    sent.set_sampled(position.is_sampled);
    sent.set_awaits_end(position.awaits_end);
    sent.set_random(position.is_random);
  }
  return begun ? std::make_shared<hop_spans>(traces, *std::move(begun)) : nullptr;
}

trace_id trace_of_message(std::uint64_t high, std::uint64_t low, const wire::TracePosition* sent) {
  if (sent == nullptr) return {high, low};
  const wire::TracePosition& position = *sent;
  using source = trace_position::source;
  return {high,
          low,
          {.span = position.span(),
           .probability = valid_probability(position.probability()),
           .origin = position.foreign() ? source::foreign : source::member,
           .is_decided = true,
           .is_sampled = position.sampled(),
           .awaits_end = position.awaits_end(),
           .is_random = position.random()}};
}

}  // namespace

std::shared_ptr<hop_spans> hop_spans::start(const std::shared_ptr<detail::tracer>& traces,
                                            trace_id trace, wire::Call& call) {
  return start_spans(traces, trace, call.service(), call);
}

std::shared_ptr<hop_spans> hop_spans::start(const std::shared_ptr<detail::tracer>& traces,
                                            trace_id trace, const std::string& service,
                                            queued_send& send) {
  return start_spans(traces, trace, service, send);
}

std::uint64_t hop_spans::begin(const std::string& target, time_point now) {
  const std::lock_guard hold(lock_);
  const tracing::operation& call = *spans_.front().source;
  const auto& source = traces_->operation_of(concat({"hop ", call.service, " ", target}), [&] {
    return tracing::operation{.name = call.name,
                              .kind = tracing::span_kind::client,
                              .role = tracing::span_role::hop,
                              .service = call.service,
                              .peer = tracing::span_text(target),
                              .attributes = call.attributes};
  });
  if (spans_.size() > max_hops) spans_.pop_back();
  tracing::span hop = traces_->child_of(spans_.front(), source, now.time_since_epoch());
  hop.end = not_ended;
  hop.attempt = static_cast<std::uint8_t>(spans_.size());
  hop.is_hedge = std::ranges::count(spans_, not_ended, &tracing::span::end) > 0;
  return spans_.emplace_back(std::move(hop)).id();
}

void hop_spans::end(std::uint64_t span, errc code, bool has_reply, time_point now) {
  const std::lock_guard hold(lock_);
  const auto hop = std::ranges::find(spans_, span, &tracing::span::id);
  if (hop == spans_.end()) return;
  hop->end = now.time_since_epoch();
  hop->code = code;
  hop->has_reply = has_reply;
}

void hop_spans::finish(errc code) {
  const std::lock_guard hold(lock_);
  tracing::span& call = spans_.front();
  call.end = traces_->now().time_since_epoch();
  call.code = code;
  call.queued =
      std::max(duration{0}, (spans_.size() > 1 ? spans_[1].start : call.end) - call.start);
  for (tracing::span& hop : spans_) {
    if (hop.end != not_ended) continue;
    hop.end = call.end;
    hop.code = code == errc::none ? errc::cancelled : code;
  }
  traces_->record(spans_);
}

trace_id trace_in(const wire::Call& call) {
  return trace_of_message(call.trace_high(), call.trace_low(),
                          call.has_position() ? &call.position() : nullptr);
}

trace_id trace_in(const batched_send& send) {
  return trace_of_message(send.trace_high, send.trace_low, send.position);
}

void write_kept_traces(detail::tracer& traces, wire::Heartbeat& sent) {
  for (const auto& [id, probability] :
       traces.take_kept(detail::tracer::direction::to_members, max_kept_in_heartbeat)) {
    wire::KeptTrace& added = *sent.add_kept_traces();
    added.set_high(id.high);
    added.set_low(id.low);
    added.set_probability(probability);
  }
}

void read_kept_traces(detail::tracer& traces, const wire::Heartbeat& received) {
  std::vector<tracing::kept_trace> kept;
  for (const wire::KeptTrace& each : received.kept_traces())
    kept.push_back({{each.high(), each.low()}, valid_probability(each.probability())});
  traces.pass_kept(detail::tracer::direction::from_members, kept);
}

}  // namespace troupe::cluster
