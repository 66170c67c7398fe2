#include "runtime/interceptors/shared_tier.hpp"

#include <prometheus/gauge.h>

#include <algorithm>
#include <utility>

namespace troupe::interceptors {

namespace {

constexpr std::size_t max_value_bytes = 1U << 20U;
constexpr std::size_t max_open_forgets = 1024;

}  // namespace

shared_tier::shared_tier(store_io& connection, duration timeout, const interceptor_context& context)
    : connection_(connection),
      timeout_(timeout),
      pipeline_({.timeout = timeout,
                 .stuck_after = std::max<duration>(std::chrono::seconds(1), 4 * timeout)}),
      service_(context.target.name),
      log_(context.log),
      connected_(context.metrics->gauge("troupe_service_cache_connected",
                                        "1 while the cache of a service is connected to Redis",
                                        {{"service", service_}})) {
  connected_.Set(0);
}

std::uint64_t shared_tier::begin(std::uint64_t bytes, time_point now) {
  static_cast<void>(pipeline_.overdue(now));  // Their callers have gone on without them.
  if (pipeline_.detect_stuck(now)) connection_.drop();
  repeat_lost_forget();
  return pipeline_.begin(bytes, now).call;
}

std::uint64_t shared_tier::get(const content_hash& key, time_point now) {
  repeat_lost_forget();
  if (!open_forgets_.empty()) return 0;
  const std::uint64_t call = begin(0, now);
  if (call != 0) connection_.submit(call, store_get{.key = key});
  return call;
}

void shared_tier::put(const content_hash& key, std::string bytes, duration time_to_live,
                      time_point now) {
  if (bytes.size() > max_value_bytes) return;
  if (const std::uint64_t call = begin(bytes.size(), now); call != 0) {
    connection_.submit(call,
                       store_put{.key = key,
                                 .bytes = std::make_shared<const std::string>(std::move(bytes)),
                                 .ttl = time_to_live});
  }
}

void shared_tier::forget(std::optional<content_hash> key) {
  if (!pipeline_.is_connected() || open_forgets_.size() >= max_open_forgets) {
    if (!std::exchange(has_lost_forget_, true) && !pipeline_.is_connected())
      log_.warn("redis_invalidation_failed", {{"service", service_}, {"reason", "no connection"}});
    return;
  }
  open_forgets_.insert(++last_forget_);
  connection_.submit(last_forget_, store_forget{.model_version = 0, .key = key});
}

void shared_tier::repeat_lost_forget() {
  if (!pipeline_.is_connected() || !open_forgets_.empty()) return;
  if (std::exchange(has_lost_forget_, false)) forget(std::nullopt);
}

bool shared_tier::handle(const store_reply& reply, time_point now) {
  using kind = store_reply::kind;
  if (reply.type == kind::up) {
    pipeline_.connected();
    connected_.Set(1);
    if (std::exchange(has_reported_down_, false)) log_.info("redis_up", {{"service", service_}});
    repeat_lost_forget();
    return false;
  }
  if (reply.type == kind::down) {
    static_cast<void>(pipeline_.disconnected(now));
    connected_.Set(0);
    if (!open_forgets_.empty()) {
      has_lost_forget_ = true;
      log_.warn("redis_invalidation_failed", {{"service", service_}, {"reason", reply.reason}});
    }
    open_forgets_.clear();
    if (!std::exchange(has_reported_down_, true)) {
      log_.warn("redis_down", {{"service", service_}, {"reason", reply.reason}});
    }
    return false;
  }
  const bool succeeded = reply.type == kind::value || reply.type == kind::done;
  if (open_forgets_.erase(reply.call) == 0) {
    return pipeline_.end(reply.call, succeeded, now) && reply.bytes != nullptr;
  }
  if (succeeded) {
    repeat_lost_forget();
  } else {
    has_lost_forget_ =
        true;  // The next call repeats it, so a server that rejects it is not flooded.
    log_.warn("redis_invalidation_failed", {{"service", service_}, {"reason", reply.reason}});
  }
  return false;
}

}  // namespace troupe::interceptors
