#pragma once

#include <troupe/error.hpp>
#include <troupe/ids.hpp>

#include <cstdint>
#include <unordered_map>

namespace troupe::http {

/// Limits the requests that the handlers of one executor have at the same time, for each client and
/// in total. A request takes its slot when it is complete, so a slow sender holds none.
class request_slots {
 public:
  /// Without values, nothing is limited.
  struct limits {
    std::uint32_t per_client = UINT32_MAX;
    std::uint32_t total = UINT32_MAX;
    std::uint64_t body_bytes = UINT64_MAX;  // of all requests together
  };

  /// Returns `rate_limited` or `overloaded` if there is no slot.
  [[nodiscard]] error acquire(client_id client, std::uint64_t body_bytes, const limits& max) {
    const auto found = by_client_.find(client.value);
    if (found != by_client_.end() && found->second >= max.per_client) {
      return {errc::rate_limited,
              "this client has as many open requests as it may (http.client_requests)"};
    }
    if (total_ >= max.total) {
      return {errc::overloaded, "the node has as many open requests as it may (http.max_requests)"};
    }
    if (body_bytes_ + body_bytes > max.body_bytes) {
      return {errc::overloaded,
              "open requests take as much memory as they may (http.buffer_bytes)"};
    }
    ++by_client_[client.value];  // first, because it may throw
    body_bytes_ += body_bytes;
    ++total_;
    return {};
  }

  /// Throws std::out_of_range if the client holds no slot.
  void release(client_id client, std::uint64_t body_bytes) {
    if (--by_client_.at(client.value) == 0) by_client_.erase(client.value);
    --total_;
    body_bytes_ -= body_bytes;
  }

  /// Releases all slots of `part`, each of which was also acquired here.
  void release(const request_slots& part) {
    for (const auto& [client, count] : part.by_client_)
      if ((by_client_.at(client) -= count) == 0) by_client_.erase(client);
    total_ -= part.total_;
    body_bytes_ -= part.body_bytes_;
  }

  [[nodiscard]] std::uint32_t used() const noexcept { return total_; }
  [[nodiscard]] std::uint64_t body_bytes() const noexcept { return body_bytes_; }

 private:
  std::unordered_map<std::uint64_t, std::uint32_t> by_client_;
  std::uint32_t total_ = 0;
  std::uint64_t body_bytes_ = 0;
};

}  // namespace troupe::http
