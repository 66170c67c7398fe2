#pragma once

#include <troupe/ids.hpp>
#include <troupe/resilience/monotonic_time.hpp>
#include <troupe/resilience/token_bucket.hpp>

#include <chrono>
#include <cstdint>
#include <list>
#include <unordered_map>

namespace troupe::resilience {

/// Limits the rate of requests of each client and of all clients together, with one token bucket
/// for each client and one for the total (see RFC 2697 for rate and burst). Pure: the caller passes
/// the time, which may jump.
///
/// A request takes tokens from both buckets or from none. The limiter remembers `max_clients`
/// clients and forgets the one whose last request is oldest. A forgotten client starts again with a
/// full bucket, so against callers that invent clients only the total limit helps.
class rate_limiter {
 public:
  struct options {
    token_rate per_client{100, std::chrono::seconds(1), 200};
    token_rate total{1'000, std::chrono::seconds(1), 2'000};
    std::uint32_t max_clients = 10'000;
  };

  enum class verdict : std::uint8_t {
    allowed,
    client_limit,
    total_limit,
    never  // the cost exceeds the size of a bucket: the request must be smaller
  };

  struct decision {
    verdict outcome = verdict::allowed;
    duration retry_after{0};  // the same request is then allowed, unless others come first

    friend bool operator==(const decision&, const decision&) = default;
  };

  explicit rate_limiter(options limits);

  [[nodiscard]] decision take(client_id client, std::uint64_t cost, time_point now);

  [[nodiscard]] std::size_t clients() const noexcept { return index_.size(); }

 private:
  struct entry {
    client_id client;
    token_bucket bucket;
  };
  using order = std::list<entry>;  // most recently used first

  [[nodiscard]] token_bucket& bucket_of(client_id client, time_point now);

  options limits_;
  monotonic_time time_;
  token_bucket total_;
  order order_;
  std::unordered_map<client_id, order::iterator> index_;
};

}  // namespace troupe::resilience
