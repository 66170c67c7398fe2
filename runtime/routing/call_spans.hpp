#pragma once

#include <troupe/module/router.hpp>

#include <optional>
#include <vector>

#include "runtime/interceptors/call_table.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::routing {

/// Makes the spans of one router: one for each call, and below it one for each attempt and for the cache. They
/// are recorded together when the call ends. Calls are known by their index in the `call_table`.
class call_spans {
 public:
  using start_reader = std::function<std::optional<time_point>()>;

  /// `gate` may be null.
  call_spans(span_target target, const interceptors::chain* gate);

  [[nodiscard]] bool is_on() const { return target_.traces && target_.traces->is_on(); }
  [[nodiscard]] bool wants(const trace_id& trace) const {
    return target_.traces && target_.traces->wants(trace);
  }
  /// Moves the trace to the span of its call, and opens the call if that is recorded. Returns false if the
  /// trace stays as it is. Requires `is_on`.
  bool begin(std::uint32_t call, trace_id& trace, time_point start);
  [[nodiscard]] bool is_open(std::uint32_t call) const noexcept {
    return call < calls_.size() && !calls_[call].spans.empty();
  }

  /// For a worker that begins a call by itself. Returns the spans of the call and of its attempt, or none if they are not
  /// recorded. Moves the trace like `begin`. Requires `wants`. Either `end_alone` follows, or `adopt` of the router's object.
  [[nodiscard]] std::vector<tracing::span> begin_alone(trace_id& trace, time_point start,
                                                       time_point now);
  /// Records them as a success.
  void end_alone(std::vector<tracing::span>& spans, time_point now) const;
  void adopt(std::uint32_t call, std::vector<tracing::span> spans, const attempt& sent);

  // For a worker that may write a `brief_call` in place of those two spans.
  /// Precedes the next three on this thread of the pool.
  void find_ring(std::size_t thread, std::size_t threads);
  /// Requires `wants`.
  [[nodiscard]] bool may_be_brief(const trace_id& trace) const noexcept {
    const trace_position& position = trace.position;
    return ring_ != nullptr && position.is_decided && !position.is_sampled &&
           position.origin == trace_position::source::node;
  }
  /// Returns the id of the attempt. Either `end_brief` follows, or `spans_of_brief`.
  [[nodiscard]] std::uint64_t begin_brief(const trace_id& trace, time_point now) noexcept {
    tracing::brief_call& call = ring_->begin(trace, now);
    call.call = &operations_->call;
    call.attempt = &operations_->attempt;
    return call.trace.position.span;
  }
  void end_brief() const noexcept { ring_->end(); }
  /// What `begin_alone` would have returned.
  [[nodiscard]] std::vector<tracing::span> spans_of_brief() const;

  // The rest is for calls that are open.

  /// Returns the trace at the span of this attempt.
  [[nodiscard]] trace_id begin_attempt(std::uint32_t call, const attempt& sent, time_point now);
  /// Must follow `begin_attempt`. The function returns `job_trace::begun`.
  void read_start_by(std::uint32_t call, start_reader read) {
    calls_[call].running.back().start = std::move(read);
  }
  /// Removes the only running attempt, which has not begun.
  void withdraw_attempt(std::uint32_t call) {
    calls_[call].running.pop_back();
    calls_[call].spans.pop_back();
  }
  /// Keeps what the exception or the error of a running attempt says, for operators.
  void note_failure(std::uint32_t call, const attempt& sent, std::string_view text);
  /// A worker may also return `crashed` for a service that it has called.
  void end_attempt(std::uint32_t call, const attempt& sent, errc code, bool has_crashed,
                   time_point now);
  void end(std::uint32_t call, const interceptors::call_table& calls, time_point now);

 private:
  struct running_attempt {
    std::uint64_t sequence = 0;
    std::size_t span_index = 0;
    start_reader start = {};
  };
  struct open_call {
    std::vector<tracing::span> spans;  // The first is that of the call.
    std::vector<running_attempt> running;
  };
  struct operations {
    const tracing::operation& call;
    const tracing::operation& served_call;  // for another node
    const tracing::operation& attempt;
    const tracing::operation& cache_hit;
    const tracing::operation& cache_miss;
  };

  [[nodiscard]] operations describe() const;
  [[nodiscard]] const tracing::operation& operation_of_call(const trace_id& trace);
  static void stop(open_call& call, const running_attempt& stopped, errc code, time_point now);
  void add_cache(open_call& call, const std::vector<interceptors::call_table::visit>& visits,
                 bool was_accepted) const;

  const span_target target_;
  const interceptors::chain* gate_;
  const bool has_cache_;
  std::optional<operations> operations_;  // from the first span on
  std::vector<open_call> calls_;
  tracing::brief_ring* ring_ = nullptr;
  std::size_t thread_of_ring_ = 0;
};

/// The operation of the calls of a service that has no router, or whose router they do not reach.
[[nodiscard]] const tracing::operation& call_operation(const span_target& target);

}  // namespace troupe::routing
