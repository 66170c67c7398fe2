#include "runtime/routing/call_spans.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <ranges>

#include "messages/failure_text.hpp"

namespace troupe::routing {
namespace {

using interceptors::call_table;
using tracing::span;
using tracing::span_role;

constexpr std::string_view cache_name = "cache";

const tracing::operation& operation_of(const span_target& target, std::string_view variant,
                                       tracing::operation described) {
  described.service = target.service;
  described.version = target.version;
  return target.traces->operation_of(concat({variant, " ", target.service, " ", target.version}),
                                     [&] { return described; });
}

tracing::operation describe_call(const span_target& target) {
  return {.name = target.service,
          .role = span_role::call,
          .service = target.service,
          .version = target.version,
          .attributes = {{"rpc.system", "troupe"}, {"rpc.service", target.service}}};
}

void add_event(span& to, std::string_view name, tracing::attribute detail) {
  tracing::add_event(to, {std::string(name), to.elapsed(), {std::move(detail)}});
}

/// Says why a call has failed that no worker got.
void explain_rejection(span& call, const std::vector<call_table::visit>& visits) {
  const bool by_interceptor =
      !visits.empty() && visits.back().outcome == interception::action::reject;
  if (!by_interceptor && call.code == errc::deadline_exceeded) return;
  const std::string name = by_interceptor ? *visits.back().interceptor : "router";
  add_event(call, name == "breaker" ? tracing::breaker_event : tracing::rejection_event,
            {"troupe.rejected_by", name});
}

/// The time of the first span that no other covers. The others are in the order in which they were sent.
duration uncovered_time(const std::vector<span>& spans) {
  duration uncovered{0};
  duration reached = spans.front().start;
  for (const span& child : std::span(spans).subspan(1)) {
    uncovered += std::max(duration{0}, child.start - reached);
    reached = std::max(reached, child.end);
  }
  return uncovered + std::max(duration{0}, spans.front().end - reached);
}

}  // namespace

const tracing::operation& call_operation(const span_target& target) {
  return target.traces->operation_of(
      concat({"unrouted ", target.service, " ", target.version}), [&] {
        tracing::operation described = describe_call(target);
        described.role = span_role::other;  // It has no attempts, so its time is no wait.
        return described;
      });
}

call_spans::call_spans(span_target target, const interceptors::chain* gate)
    : target_(std::move(target)),
      gate_(gate),
      has_cache_(gate != nullptr && std::ranges::count(gate->links, cache_name,
                                                       &interceptors::chain::link::name) > 0) {}

call_spans::operations call_spans::describe() const {
  tracing::operation call = describe_call(target_);
  if (gate_ != nullptr && gate_->context.target.kind == call_target::category::service) {
    call.histogram = "troupe_service_seconds";
    call.label = {"service", gate_->context.target.name};
  }
  tracing::operation served = call;
  served.kind = tracing::span_kind::server;
  const auto cache = [](bool is_hit) {
    return tracing::operation{.name = "cache", .attributes = {{"troupe.cache.hit", is_hit}}};
  };
  return {
      .call = operation_of(target_, "call", call),
      .served_call = operation_of(target_, "served", served),
      .attempt = operation_of(target_, "attempt", {.name = "attempt", .role = span_role::attempt}),
      .cache_hit = operation_of(target_, "hit", cache(true)),
      .cache_miss = operation_of(target_, "miss", cache(false))};
}

inline const tracing::operation& call_spans::operation_of_call(const trace_id& trace) {
  if (!operations_) operations_.emplace(describe());
  const bool is_served = trace.position.origin != trace_position::source::node;
  return is_served ? operations_->served_call : operations_->call;
}

bool call_spans::begin(std::uint32_t call, trace_id& trace, time_point start) {
  if (trace == trace_id{} || !target_.traces->wants(trace)) return false;
  if (auto begun = target_.traces->begin(operation_of_call(trace), trace, start)) {
    if (call >= calls_.size()) calls_.resize(call + 1);
    calls_[call].spans.push_back(*std::move(begun));
  }
  return true;
}

std::vector<span> call_spans::begin_alone(trace_id& trace, time_point start, time_point now) {
  std::vector<span> spans;
  std::optional<span> call = target_.traces->begin(operation_of_call(trace), trace, start);
  if (!call) return spans;
  spans.reserve(2);
  spans.push_back(*std::move(call));
  spans.push_back(
      target_.traces->child_of(spans.front(), operations_->attempt, now.time_since_epoch()));
  spans.back().attempt = 1;
  trace = spans.back().trace;
  return spans;
}

void call_spans::end_alone(std::vector<span>& spans, time_point now) const {
  for (span& ended : spans) ended.end = std::max(ended.start, now.time_since_epoch());
  spans.front().queued = uncovered_time(spans);
  target_.traces->record(spans);
}

void call_spans::find_ring(std::size_t thread, std::size_t threads) {
  if (!is_on() || !target_.traces->takes_brief_calls() || thread >= threads) {
    ring_ = nullptr;
  } else if (ring_ == nullptr || thread != thread_of_ring_) {
    if (!operations_) operations_.emplace(describe());
    ring_ = &target_.traces->ring_of(thread_of_ring_ = thread, threads);
  }
}

std::vector<span> call_spans::spans_of_brief() const {
  return ring_->open().spans() | std::ranges::to<std::vector>();
}

void call_spans::adopt(std::uint32_t call, std::vector<span> spans, const attempt& sent) {
  if (spans.empty()) return;
  if (!operations_) operations_.emplace(describe());
  if (call >= calls_.size()) calls_.resize(call + 1);
  const auto unknown = [] { return std::optional<time_point>(); };
  calls_[call] = {.spans = std::move(spans), .running = {{sent.sequence, 1, unknown}}};
}

trace_id call_spans::begin_attempt(std::uint32_t call, const attempt& sent, time_point now) {
  auto& [spans, running] = calls_[call];
  span begun =
      target_.traces->child_of(spans.front(), operations_->attempt, now.time_since_epoch());
  begun.attempt = static_cast<std::uint8_t>(std::min<std::size_t>(spans.size(), UINT8_MAX));
  begun.is_hedge = !running.empty();
  running.push_back({sent.sequence, spans.size()});
  return spans.emplace_back(std::move(begun)).trace;
}

// An attempt begins when its worker does. Until then the job has waited in a mailbox.
void call_spans::stop(open_call& call, const running_attempt& stopped, errc code, time_point now) {
  span& ended = call.spans[stopped.span_index];
  ended.end = std::max(ended.start, now.time_since_epoch());
  ended.code = code;
  if (const auto begun = stopped.start())
    ended.start = std::clamp(begun->time_since_epoch(), ended.start, ended.end);
}

void call_spans::note_failure(std::uint32_t call, const attempt& sent, std::string_view text) {
  open_call& open = calls_[call];
  const auto found = std::ranges::find(open.running, sent.sequence, &running_attempt::sequence);
  if (found != open.running.end())
    tracing::add_event(open.spans[found->span_index], tracing::make_failure_event(text));
}

void call_spans::end_attempt(std::uint32_t call, const attempt& sent, errc code, bool has_crashed,
                             time_point now) {
  open_call& open = calls_[call];
  const auto found = std::ranges::find(open.running, sent.sequence, &running_attempt::sequence);
  if (found == open.running.end()) return;
  stop(open, *found, code, now);
  if (has_crashed)
    add_event(open.spans[found->span_index], tracing::crash_event, {"exception.type", "crash"});
  open.running.erase(found);
}

void call_spans::add_cache(open_call& call, const std::vector<call_table::visit>& visits,
                           bool was_accepted) const {
  const auto is_cache = [](const call_table::visit& each) {
    return *each.interceptor == cache_name;
  };
  const auto found = std::ranges::find_if(visits, is_cache);
  const bool has_visit = found != visits.end();
  if (!has_visit && !was_accepted) return;
  const span& parent = call.spans.front();
  const bool is_hit = has_visit && found->outcome == interception::action::respond;
  span lookup =
      target_.traces->child_of(parent, is_hit ? operations_->cache_hit : operations_->cache_miss,
                               has_visit ? found->start.time_since_epoch() : parent.start);
  lookup.end = has_visit ? found->end.time_since_epoch() : parent.start;
  call.spans.insert(call.spans.begin() + 1, std::move(lookup));
}

void call_spans::end(std::uint32_t call, const call_table& calls, time_point now) {
  open_call& open = calls_[call];
  const call_response& response = calls.response(call);
  const errc code = response.failure().code;
  for (const running_attempt& left : open.running)
    stop(open, left, code == errc::none ? errc::cancelled : code, now);
  open.running.clear();
  const bool has_attempts = open.spans.size() > 1;
  if (has_cache_) add_cache(open, calls.visits(call), response.was_accepted());
  span& ended = open.spans.front();
  ended.end = now.time_since_epoch();
  ended.code = code;
  ended.queued = uncovered_time(open.spans);
  if (ended.has_failed() && !has_attempts) explain_rejection(ended, calls.visits(call));
  target_.traces->record(open.spans);
  open.spans.clear();
}

}  // namespace troupe::routing
