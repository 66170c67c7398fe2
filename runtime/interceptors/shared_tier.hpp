#pragma once

#include <troupe/cache/store_io.hpp>
#include <troupe/cache/store_pipeline.hpp>
#include <troupe/interceptor.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>

namespace troupe::interceptors {

/// The link of one service's cache to Redis. A `store_pipeline` bounds its calls and stops them while
/// Redis fails; nothing waits for it then. Not thread-safe: its owner passes the replies and the time.
///
/// Nothing is read from an invalidation until Redis has confirmed it. One that may have been lost is
/// repeated for all keys of the service.
class shared_tier {
 public:
  shared_tier(store_io& connection, duration timeout, const interceptor_context& context);

  /// Returns the number of the call that the reply will have, or 0 if Redis is not asked.
  [[nodiscard]] std::uint64_t get(const content_hash& key, time_point now);
  void put(const content_hash& key, std::string bytes, duration time_to_live, time_point now);
  /// `nullopt` stands for all keys of the service.
  void forget(std::optional<content_hash> key);
  /// Returns whether the reply has a value that came in time.
  [[nodiscard]] bool handle(const store_reply& reply, time_point now);

  [[nodiscard]] bool is_forgetting() const { return has_lost_forget_ || !open_forgets_.empty(); }
  /// Whether an invalidation is under way, or waits for the first connection. One that has failed does not count.
  [[nodiscard]] bool expects_confirmation() const {
    return !open_forgets_.empty() ||
           (has_lost_forget_ && !pipeline_.is_connected() && !has_reported_down_);
  }
  [[nodiscard]] duration timeout() const noexcept { return timeout_; }

 private:
  [[nodiscard]] std::uint64_t begin(std::uint64_t bytes, time_point now);
  void repeat_lost_forget();

  store_io& connection_;
  duration timeout_;
  cache::store_pipeline pipeline_;
  std::unordered_set<std::uint64_t> open_forgets_;
  std::uint64_t last_forget_ = 1ULL << 63U;  // above the numbers that the pipeline gives out
  bool has_lost_forget_ = false;
  bool has_reported_down_ = false;
  std::string service_;
  logger log_;
  prometheus::Gauge& connected_;
};

}  // namespace troupe::interceptors
