#pragma once

#include <troupe/interface.hpp>

#include <troupe/call_attributes.hpp>
#include <troupe/heir.hpp>
#include <troupe/ids.hpp>
#include <troupe/log.hpp>
#include <troupe/result.hpp>
#include <troupe/rng.hpp>
#include <troupe/spare_memory.hpp>
#include <troupe/time_limit.hpp>
#include <troupe/trace_span.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <cstring>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

namespace troupe {

class call_context;

/// A time that may be stored, or sent to another node. See `call_context::wall_time`.
using wall_time_point = std::chrono::system_clock::time_point;

namespace detail {
class task_scope;
class worker_scope;

/// Where a call comes from. Nested calls inherit `source` and `is_repeated`.
struct call_origin {
  enum class kind : std::uint8_t { caller, timer, outbox, item, send };

  // The ids of the nearest services whose requests wait for the call, and then zeros.
  std::array<std::uint32_t, 7> waiting = {};
  kind source = kind::caller;
  bool is_repeated = false;  // background work that has failed before
  bool is_nested = false;
  bool is_admitted = false;  // The called service is among `waiting`. Its client sets this.

  /// Whether it is the item of a pipeline itself, and not a call that the handler of an item makes.
  [[nodiscard]] bool is_item() const noexcept { return source == kind::item && !is_nested; }
};

/// The part of a `key_session` that callbacks need.
struct key_lifetime {
  bool is_over =
      false;  // The request has responded late or expired, and its worker is not its own any more.
};
}  // namespace detail

/// A timer that a worker has set. It also runs without this handle. Only that worker may use it.
class worker_timer {
 public:
  worker_timer() = default;
  worker_timer(const std::shared_ptr<detail::worker_scope>& scope, std::uint64_t id)
      : scope_(scope), id_(id) {}

  /// Its function is not called any more. Has no effect on a timer that has ended.
  void cancel() const;

 private:
  std::weak_ptr<detail::worker_scope> scope_;
  std::uint64_t id_ = 0;
};

/// Sets timers that end with their worker, which alone may use this object. Their functions run on the
/// worker, between two requests, and an exception is a crash. Each run gets a context with new ids and the
/// `deadline` of the service's options. More than 100,000 timers of one worker throw std::length_error.
class worker_timers {
 public:
  using function = std::move_only_function<void(call_context&)>;

  worker_timers() = default;
  explicit worker_timers(const std::shared_ptr<detail::worker_scope>& scope) : scope_(scope) {}

  worker_timer after(time_limit delay, function call) const;
  /// Runs that the worker has missed are left out. Throws std::invalid_argument unless `period` is above 0.
  worker_timer every(time_limit period, function call) const;

 private:
  std::weak_ptr<detail::worker_scope> scope_;
};

/// What the constructor of a worker can learn about it.
struct worker_context {
  std::string path;  // in the supervision tree, for example "services/pricing/workers/worker-1"
  std::uint64_t incarnation = 1;  // counts the starts of this worker
  std::uint64_t seed = 0;         // for random numbers; the same for each incarnation
  std::stop_token stop;           // signals that this incarnation must end
  logger log;
  heir_slot& heir;  // keeps state over restarts: `state_(context.heir.get<my_state>())`
  worker_timers timers = {};
};

namespace detail {

/// A value of any type. Whoever creates it and whoever reads it agree on the type.
using any_value = std::shared_ptr<const void>;
using any_result = result<any_value>;

template <class T>
[[nodiscard]] any_value to_any(T value) {
  return make_transient<T>(std::move(value));  // not const, see `typed`
}

template <class T>
[[nodiscard]] any_result to_any_result(result<T> response) {
  if (!response) return std::move(response).error();
  return to_any<T>(*std::move(response));
}

struct sleep_time {
  duration value;
};

struct timer_order {
  time_point due;
  duration period{0};                  // 0: once
  std::uint64_t open_request_key = 0;  // see `worker_scope::post`
  worker_timers::function call = {};
};

/// What handlers can use. There is one object for each incarnation of a worker, and one for each open turn of an entity.
class worker_scope : public interface {
 public:
  worker_scope(std::uint64_t seed, std::stop_token worker_stop, logger worker_log)
      : random(seed), stop(std::move(worker_stop)), log(std::move(worker_log)) {}

  [[nodiscard]] virtual time_point now() const = 0;
  /// Calls the function on the worker, between two requests. If the worker ends before that, the
  /// function is destroyed instead. If the function throws, the open request with this key gets the
  /// blame. Thread-safe.
  virtual void post(std::uint64_t open_request_key, std::function<void()> function) = 0;
  /// Like `post`, for a plain function and its argument.
  virtual void post_to(std::uint64_t open_request_key, void (*function)(void*),
                       std::shared_ptr<void>&& argument) {
    post(open_request_key, [function, kept = std::move(argument)] { function(kept.get()); });
  }
  /// See `call_context::simulated_cost`.
  virtual void simulate_cost(duration cost) = 0;
  /// Returns the id of the timer. These three are for the worker's own thread.
  virtual std::uint64_t start_timer(timer_order /*order*/) { return 0; }
  virtual void cancel_timer(std::uint64_t /*id*/) {}
  virtual void cancel_timers() {}
  /// See `call_context::wall_time`. Without a node it is the host's.
  [[nodiscard]] wall_time_point wall_time();
  /// Null if no node has made it, as in the process of an isolated worker.
  [[nodiscard]] virtual task_scope* as_task_scope() noexcept { return nullptr; }

  static constexpr std::uint32_t sends_between_yields = 1023;

  rng random;
  const std::stop_token stop;
  const logger log;
  shared_attributes as_caller = {};  // names its service, for nested calls that have no caller
  std::shared_ptr<tracer> traces = {};
  std::uint32_t sends_until_yield = sends_between_yields;  // of `send_when_ready`
  std::uint32_t service_id = 0;  // the same on all nodes, and for all versions
  std::atomic<std::uint32_t>* awaited_calls =
      nullptr;  // of its open requests, if the worker counts them
};

/// Delivers the response to one request, at any time and from any thread.
class late_response : public interface {
 public:
  /// Only the first call has an effect.
  virtual void deliver(any_result response) = 0;
};

}  // namespace detail

/// The request that a worker handles: how much time is left, and what it belongs to.
///
/// Pass it to the calls of other services, so that they get the remaining time, the same ids and the
/// same attributes.
/// Copies stay valid after the handler has returned. Only `deadline`, `id`, `trace`,
/// `attributes`, `cancelled`, `expired` and `remaining` may then be used on other threads than the worker's.
class call_context {
 public:
  call_context(request_id request, trace_id request_trace, time_point request_deadline,
               std::shared_ptr<detail::worker_scope> scope,
               detail::shared_attributes request_attributes = {},
               const detail::call_origin& request_origin = {})
      : id_(request),
        trace_(request_trace),
        deadline_(request_deadline),
        scope_(std::move(scope)),
        attributes_(std::move(request_attributes)),
        origin_(request_origin) {}

  [[nodiscard]] request_id id() const noexcept { return id_; }
  /// Its position is the innermost open span of the handler or the coroutine that asks.
  [[nodiscard]] trace_id trace() const noexcept {
    const detail::running_call* const call = detail::call_of_thread;
    return call != nullptr && call->ids.trace == trace_ ? call->ids.trace : trace_;
  }
  /// Begins a span. Until it ends, the calls and spans of this handler or coroutine are its children.
  [[nodiscard]] trace_span span(std::string_view name) const;
  /// The headers that continue this trace in another system.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> trace_headers() const {
    return troupe::trace_headers(trace(), attributes().trace_state);
  }
  /// The caller, the routing key and the priority.
  [[nodiscard]] const call_attributes& attributes() const {
    return detail::or_defaults(attributes_);
  }
  /// After this time nobody waits for a response any more.
  [[nodiscard]] time_point deadline() const noexcept { return deadline_; }
  [[nodiscard]] duration remaining() const { return deadline_ - now(); }
  /// Whether the caller has withdrawn the request. `attributes().cancel` takes a `std::stop_callback`.
  [[nodiscard]] bool cancelled() const {
    return attributes_ && attributes_->cancel.stop_requested();
  }
  /// Whether nobody waits any more: the deadline has passed, or the request was cancelled.
  [[nodiscard]] bool expired() const { return cancelled() || now() >= deadline_; }

  /// The time of this host's monotonic clock, which is virtual in a simulation. It means nothing on another host, or after a
  /// restart.
  [[nodiscard]] time_point now() const { return scope_->now(); }
  /// The wall clock on which the cluster agrees, or without a cluster that of the host. It is virtual in a simulation.
  [[nodiscard]] wall_time_point wall_time() const;
  /// Random numbers that are the same in each run of a simulation with the same seed.
  [[nodiscard]] rng& random() const noexcept { return scope_->random; }
  /// Signals that this worker must end. Long work checks it and `expired`.
  [[nodiscard]] const std::stop_token& stop() const noexcept { return scope_->stop; }
  [[nodiscard]] const logger& log() const noexcept { return scope_->log; }

  /// For `co_await`. If the request is cancelled or its deadline comes first, the task ends there, with
  /// that error as its result.
  [[nodiscard]] detail::sleep_time sleep(time_limit time) const { return {time.value}; }
  /// Throws std::logic_error in a keyed worker, which has the timers of `this_key`.
  [[nodiscard]] worker_timers timers() const;

  /// Says that the work for this request takes this long. Only a simulation uses it: there, time
  /// passes only where somebody says so.
  void simulated_cost(duration cost) const { scope_->simulate_cost(cost); }

  /// For calls of other services: their callbacks run on this worker.
  [[nodiscard]] const std::shared_ptr<detail::worker_scope>& scope() const noexcept {
    return scope_;
  }
  [[nodiscard]] const detail::shared_attributes& own_attributes() const noexcept { return attributes_; }
  [[nodiscard]] detail::shared_attributes nested_attributes() const {
    if (attributes_ && (!attributes_->idempotency_key.empty() || attributes_->stream)) {
      return detail::merged(detail::without_key_and_stream(attributes_),
                            scope_ ? scope_->as_caller : nullptr);
    }
    if (!scope_ || (attributes_ && !attributes_->caller.empty())) return attributes_;
    return attributes_ ? detail::merged(attributes_, scope_->as_caller) : scope_->as_caller;
  }
  [[nodiscard]] const detail::call_origin& origin() const noexcept { return origin_; }
  /// `waits` says that this request stays open for the call.
  [[nodiscard]] detail::call_origin nested_origin(bool waits) const noexcept {
    detail::call_origin out{
        .source = origin_.source, .is_repeated = origin_.is_repeated, .is_nested = true};
    if (!waits || !scope_) return out;
    out.waiting[0] = scope_->service_id;
    const std::size_t first = origin_.waiting[0] == out.waiting[0] ? 1 : 0;
    std::memcpy(&out.waiting[1], &origin_.waiting[first],
                sizeof out.waiting - sizeof out.waiting[0]);
    return out;
  }
  [[nodiscard]] detail::running_call as_running() const noexcept {
    return {{id_, trace()}, scope_ ? scope_->traces.get() : nullptr};
  }
  [[nodiscard]] std::uint64_t open_request_key() const noexcept { return open_request_key_; }
  void set_open_request_key(std::uint64_t key) noexcept { open_request_key_ = key; }
  [[nodiscard]] const std::shared_ptr<detail::key_lifetime>& key() const noexcept { return key_; }
  /// Makes this the context of another request of the same worker.
  void reuse_for(const log_context& ids, time_point request_deadline,
                 const detail::shared_attributes& request_attributes,
                 const detail::call_origin& request_origin) noexcept {
    id_ = ids.request;
    trace_ = ids.trace;
    deadline_ = request_deadline;
    attributes_ = request_attributes;
    origin_ = request_origin;
  }
  void set_key(std::shared_ptr<detail::key_lifetime> session) noexcept {
    key_ = std::move(session);
  }

 private:
  request_id id_;
  trace_id trace_;
  time_point deadline_;
  std::shared_ptr<detail::worker_scope> scope_;
  detail::shared_attributes attributes_;
  detail::call_origin origin_;
  std::uint64_t open_request_key_ = 0;         // 0 unless the worker responds later
  std::shared_ptr<detail::key_lifetime> key_;  // null unless the worker is keyed
};

/// Lets a worker respond later. Copies belong to the same request. If all are destroyed without a
/// response, the caller gets the error `unavailable`. Thread-safe.
template <class Response>
class reply {
 public:
  explicit reply(std::shared_ptr<detail::late_response> target) : target_(std::move(target)) {}

  /// Responds with a value or an error. Only the first call has an effect.
  void operator()(result<Response> response) const {
    target_->deliver(detail::to_any_result(std::move(response)));
  }

 private:
  std::shared_ptr<detail::late_response> target_;
};

}  // namespace troupe
