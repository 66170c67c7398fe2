#pragma once

#include <troupe/ids.hpp>
#include <troupe/interceptor.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <typeinfo>
#include <vector>

namespace troupe {

/// What a service promises: at least the fraction `target` of its requests gets a response within
/// `latency`. A node watches it like every other objective (docs/guides/sla.md).
struct service_objective {
  duration latency{0};  // 0: the service has no objective
  double target = 0.99;
};

/// When the circuit breaker of a service rejects requests at once, because the service fails or is
/// slow. See docs/design/resilience.md.
struct service_breaker {
  bool enabled = true;
  double failure_threshold = 0.5;                // fraction of failed requests that opens it
  duration slow_call{0};                         // longer responses count as slow; 0: none does
  double slow_threshold = 0.8;                   // fraction of slow responses that opens it
  std::uint32_t calls = 100;                     // size of the window: the latest requests
  std::uint32_t minimum_calls = 20;              // requests before the fractions count
  duration open_time = std::chrono::seconds(1);  // before trial requests are allowed
  std::uint32_t probes = 5;                      // trial requests

  friend bool operator==(const service_breaker&, const service_breaker&) = default;
};

/// Further attempts at a request whose worker crashed, or that is slow.
struct service_retries {
  // A request that has crashed this many workers gets `poisoned`. The default is 2 for an `idempotent` service, for
  // entities with `save` and for the items of pipelines, and else 1. A number above 1 means `idempotent`.
  std::optional<std::uint32_t> attempts = {};
  double ratio = 0.1;          // further attempts as a fraction of the requests of the last 10 s
  std::uint32_t reserve = 10;  // further attempts in 10 s that are always allowed
  // Slow requests that are also sent to a second worker, as a fraction like `ratio`. Both workers
  // may then execute the request, so the service must be `idempotent`. Its workers must be `blocking`.
  double hedge_ratio = 0;
};

/// How the workers of a service are restarted.
struct service_restarts {
  // With more restarts within `period` all workers restart. If that keeps happening, the whole
  // service does, after a pause that grows up to 10 s.
  std::uint32_t max_restarts = 1000;
  duration period = std::chrono::seconds(10);
  duration pause{0};  // before the first restart of a worker; it doubles with each further one
};

/// Rejects calls with `rate_limited`. Rates are in calls per second; 0 means no limit. A burst is the
/// number of calls that may come at once after a pause; 0 stands for the calls of one second.
struct service_rate_limit {
  std::uint32_t per_caller = 0;  // by `call_attributes::caller`; calls without one share a limit
  std::uint32_t caller_burst = 0;
  std::uint32_t total = 0;
  std::uint32_t total_burst = 0;
  std::uint32_t max_callers = 10'000;  // callers that are remembered
};

/// Accepts only as many calls as can be served in time, by priority, and rejects the others with
/// `overloaded`. See <troupe/resilience/admission.hpp>.
struct service_admission {
  bool enabled = false;
  // Calls that run at once: the limit adapts to how long they take, between these two.
  std::uint32_t min_running = 4;
  std::uint32_t max_running = 200;
  std::uint32_t waiting = 1024;                        // calls that wait for admission
  duration target = std::chrono::milliseconds(20);     // the longest wait during overload
  duration interval = std::chrono::milliseconds(100);  // the longest wait otherwise

  friend bool operator==(const service_admission&, const service_admission&) = default;
};

/// A fixed limit of the calls that are open at the workers. Further ones wait, or get `overloaded`.
struct service_bulkhead {
  std::uint32_t concurrent = 0;  // 0: the service has no bulkhead
  std::uint32_t waiting = 0;
};

/// Where a cache keeps responses. Redis needs `redis_module` and `serializable` responses.
enum class cache_tier : std::uint8_t { memory, redis, hybrid };

/// Answers a request with the response to an equal one. Equal requests that come at the same time are
/// executed once. Errors are not cached. See `cacheable` in <troupe/codec.hpp> for the types of requests.
///
/// If the handler can learn who calls, a response serves only the `caller` and the `routing_key` for which it
/// was made. The last three members also hold for `service_fallback::stale`.
struct service_cache {
  duration time_to_live{0};  // 0: the service has no cache
  cache_tier tier = cache_tier::memory;
  std::uint32_t max_entries = 10'000;    // in memory; the least recently used ones make room
  std::uint64_t max_bytes = 64U << 20U;  // likewise, if responses are `serializable` or strings
  bool shared = false;  // No response depends on the caller or the routing key, so each serves all.
};

/// What a caller gets in place of `crashed`, `poisoned`, `overloaded`, `unavailable`, `internal` or
/// `deadline_exceeded`. The first two members are tried in this order.
struct service_fallback {
  // The last response to an equal request, until this long after its time to live. 0: never.
  duration stale{0};
  // The response of a service with the same types that was added to the same group before.
  std::optional<std::string> service = {};
  // The call ends this long before its deadline to leave time for a fallback, but keeps at least half
  // of its time.
  duration reserve = std::chrono::milliseconds(10);
};

/// How the responses of a shadow are compared. `safe_to_shadow` of <troupe/rollouts.hpp> makes it.
struct service_shadow {
  const std::type_info* request_type = nullptr;
  const std::type_info* response_type = nullptr;
  std::function<bool(const void* primary, const void* shadow)> same = {};
  std::function<std::string(const void*)> request_text = {};
  std::function<std::string(const void*)> response_text = {};
};

/// What a new version must answer before it serves. `warm_up_by` of <troupe/rollouts.hpp> makes it.
struct service_warm_up {
  const std::type_info* request_type = nullptr;
  std::vector<std::shared_ptr<const void>> requests = {};
};

/// The thread of a `blocking` worker, or of a task. Neither kind ever waits for another worker to free a thread.
enum class worker_thread : std::uint8_t {
  own,
  // It has one only while it has work, and not always the same. So it keeps nothing in `thread_local` variables.
  borrowed
};

/// The child processes of an `isolated` service. See docs/guides/isolation.md.
struct service_isolation {
  std::uint64_t max_memory_bytes = 0;  // resident, of one process; 0: no limit
  // A process that works this long on one request or batch is killed, which counts as a crash. 0: it has
  // until `hang_time` after the deadline, which leaves no time for another attempt.
  duration max_run_time{0};
  std::uint32_t spares = 1;  // processes of the whole service that have started and wait
  std::uint32_t max_message_bytes = 64U << 20U;  // of one request or response

  friend bool operator==(const service_isolation&, const service_isolation&) = default;
};

/// Gives a handler that takes a `request_batch` many requests at once. See docs/guides/batches.md.
struct service_batch {
  std::uint32_t max_size = 1;  // 1: the service has no batches
  // The longest time for which a free worker waits for more requests. It waits only where that has paid.
  duration max_wait = std::chrono::milliseconds(2);
};

/// The properties of a service. The configuration keys `services.<name>.<member>` override them,
/// for example `services.pricing.workers: 8` or `services.pricing.breaker.enabled: false`. What is
/// written holds, and an option that does not apply to the service is an error.
struct service_options {
  // By default there is one. Keys in memory have one for each thread of the node.
  std::optional<std::uint32_t> workers = {};
  // Each worker gets a thread of its own and may block. Others share the threads of the node and
  // must not.
  bool blocking = false;
  // Each worker gets at most this many unanswered requests, besides the calls that these wait for. By default it gets
  // 64, and more while they are suspended; those count against `waiting_limit`. A `blocking` worker gets one at a time.
  std::optional<std::uint32_t> concurrent = {};
  std::uint32_t waiting_limit = 10'000;  // requests that wait for a worker; more are rejected
  // For requests that name no deadline themselves: those of other actors.
  duration deadline = std::chrono::seconds(1);
  service_objective objective = {};
  service_breaker breaker = {};
  // It does no harm if a handler runs twice for one request. Only then does Troupe repeat a request that may
  // have run: after an exception, a hang, or the loss of a process, a link or a node. A request that has
  // provably not run is repeated for every service.
  bool idempotent = false;
  service_retries retries = {};
  service_restarts restarts = {};
  service_rate_limit rate_limit = {};
  service_admission admission = {};
  service_bulkhead bulkhead = {};
  service_cache cache = {};
  service_fallback fallback = {};
  std::vector<interceptor_definition> interceptors = {};  // in addition to those of the node
  // A `blocking` worker that still runs this long after the deadline of its request is given up and
  // replaced. After half of this time it is told to stop. 0: never.
  duration hang_time = std::chrono::seconds(4);
  // Clients of HTTP and gRPC below the role of an operator may pin these versions, even while they get no traffic.
  std::vector<std::string> public_versions = {};
  // The next four are for versions (docs/guides/rollouts.md), and have no keys in the configuration.
  std::optional<std::string> version = {};  // `nullopt` and an empty text stand for "1.0"
  // Calls that ask for the version "best" get the one with the highest quality that is fast enough. They
  // choose among the active version, for which the default is 0, and those that have a quality.
  std::optional<double> quality = {};
  std::optional<service_shadow> shadow = {};  // Without it, the service must not be shadowed.
  service_warm_up warm_up = {};
  // How long `add` waits for the constructors of `blocking` workers. The node is not ready meanwhile.
  // 0: it waits 10 s, and the node stays ready.
  duration start_time{0};
  worker_thread thread = worker_thread::own;  // if it is `blocking`; it has no key
  // Each worker runs in a child process, so that a signal, a hang or a leak costs only that worker. The
  // request and the response must be `serializable`.
  bool isolated = false;
  service_isolation isolation = {};
  service_batch batch = {};
  // With `max_workers`, the number of workers begins at `workers` and follows the load between these bounds, which
  // are at most 10,000. Keyed services and singletons can have none.
  std::uint32_t min_workers = 0;  // 0: `workers`
  std::uint32_t max_workers = 0;  // 0: the number is fixed

  // What holds for the three members whose default adapts. The node fills in those of a keyed service when it is added.
  [[nodiscard]] std::uint32_t worker_count() const noexcept { return workers.value_or(1); }
  [[nodiscard]] std::uint32_t max_concurrent() const noexcept { return concurrent.value_or(64); }
  [[nodiscard]] std::uint32_t max_attempts() const noexcept {
    return retries.attempts.value_or(idempotent ? 2 : 1);
  }
  [[nodiscard]] std::uint32_t max_attempts_of_items() const noexcept {
    return retries.attempts.value_or(2);
  }
};

}  // namespace troupe
