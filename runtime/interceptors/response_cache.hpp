#pragma once

#include <troupe/cache/store_io.hpp>
#include <troupe/codec.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/service_options.hpp>

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <variant>

#include "runtime/interceptors/kept_responses.hpp"

namespace troupe::interceptors {

/// Callers choose the requests, so this is a hash for which they cannot find collisions.
[[nodiscard]] content_hash strong_hash_of(std::string_view bytes);
/// The hash of another one and of some bytes.
[[nodiscard]] content_hash strong_hash_of(const content_hash& base, std::string_view bytes);

/// A call that waits for the shard. If that ends first, the call goes on to the workers.
class waiting_call {
 public:
  explicit waiting_call(held_call call) : call_(std::move(call)) {}
  ~waiting_call() {
    if (!is_resumed_) call_.resume();
  }
  waiting_call(const waiting_call&) = delete;
  waiting_call& operator=(const waiting_call&) = delete;

  void resume(interception decision = {}) {
    is_resumed_ = true;
    call_.resume(std::move(decision));
  }

 private:
  held_call call_;
  bool is_resumed_ = false;
};

struct cache_miss {
  std::uint64_t id = 0;
  response_key key;
  time_point deadline;
  std::shared_ptr<waiting_call> call;
};

struct miss_ended {
  std::uint64_t id = 0;
  detail::any_value value;  // null after a failure
  bool is_from_worker = false;
};

/// The keys wait in the `response_cache`, so that none is lost with a shard.
struct keys_invalidated {
  std::shared_ptr<const void> stop_delay = {};  // The stop of the node waits while it lives.
};

struct tier_reply {
  store_reply reply;
};

using shard_message = std::variant<cache_miss, miss_ended, keys_invalidated, tier_reply>;

/// What the calls of a service know of its cache: the responses that its `response_shard` has published. These
/// outlast the shard. A call that finds none asks the shard. Unless the rules say `shared`, a response serves only the
/// caller and the routing key for which it was made. Thread-safe.
class response_cache final : public interceptor {
 public:
  using sender = std::function<void(shard_message)>;

  struct dependencies {
    interceptor_context context;
    service_cache rules;
    duration stale_for{0};
    detail::service_codecs codecs;
    std::function<time_point()> now;
    store_io_factory connect = {};  // empty: only memory is used
    duration connection_timeout{0};
  };

  explicit response_cache(dependencies deps);
  ~response_cache() override;

  interception before(intercepted_call& call) override;
  interception after(const intercepted_call& call, const call_response& response) override;

  /// It holds for all callers, and null stands for all requests. These two pass on the exceptions of the request's `cache_key`.
  void invalidate(const detail::any_value& request);
  /// Returns null if there is no response that is recent enough for a fallback.
  [[nodiscard]] detail::any_value find_stale(const detail::any_value& request,
                                             const call_attributes& attributes);
  /// The responses in memory, if their type can be encoded.
  [[nodiscard]] std::vector<std::string> encoded_responses();

 private:
  friend class response_shard;
  using invalidation = std::optional<content_hash>;  // of a request; `nullopt` stands for all

  [[nodiscard]] bool is_redis_only() const {
    return deps_.connect && deps_.rules.tier == cache_tier::redis;
  }
  [[nodiscard]] content_hash hash_of(const detail::any_value& request) const;
  [[nodiscard]] response_key key_of(const detail::any_value& request,
                                    const call_attributes& attributes) const;
  [[nodiscard]] interception respond(detail::any_value value) const;
  [[nodiscard]] detail::any_value find(const response_key& key, time_point now);
  void publish(const response_key& key, detail::any_value value, std::uint64_t bytes, duration age,
               time_point now);
  void remove(invalidation key);
  void send(shard_message message);
  void attach(std::weak_ptr<const sender> shard);
  [[nodiscard]] std::vector<invalidation> take_invalidations();

  const dependencies deps_;
  std::mutex lock_;
  kept_responses memory_;
  std::vector<invalidation> invalidations_;  // that the shard has not seen
  std::weak_ptr<const sender> shard_;
  std::uint64_t last_miss_id_ = 0;  // only for `before`
  prometheus::Counter& memory_hits_;
  prometheus::Counter& redis_hits_;
  prometheus::Counter& shared_;
  prometheus::Counter& computed_;
  prometheus::Gauge& entries_;
};

}  // namespace troupe::interceptors
