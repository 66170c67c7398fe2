#pragma once

#include <troupe/discovery/request.hpp>
#include <troupe/error.hpp>
#include <troupe/resilience/admission.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "actors/apps/discovery/coordinator/request_key.hpp"

namespace troupe::discovery {

/// Decides which requests of one coordinator are computed now, which wait, and which are rejected
/// because of overload. It limits the number of open requests, and applies `resilience::admission`
/// to those that the cache cannot answer.
class request_admission {
 public:
  using ticket_id = resilience::admission::ticket_id;

  struct options {
    std::uint32_t waiting_limit = 10'000;  // of open requests
    resilience::admission::options admission_options = {};
  };

  /// A request that is to be computed.
  struct candidate {
    request_key request = 0;
    request_priority priority = request_priority::normal;
    time_point deadline;
    duration cost{0};  // predicted
  };

  struct rejected_request {
    request_key request = 0;
    troupe::error error;  // for the caller

    friend bool operator==(const rejected_request&, const rejected_request&) = default;
  };

  struct orders {
    std::vector<rejected_request> reject;
    std::vector<request_key> start;

    friend bool operator==(const orders&, const orders&) = default;
  };

  struct decision {
    ticket_id ticket;  // none if the request is rejected
    orders next;       // for this request and for others
  };

  explicit request_admission(const options& settings)
      : settings_(settings), admission_(settings.admission_options) {}

  /// Returns the error for a new request if there are `open` requests already. Its code is `none`
  /// if that is below the limit.
  [[nodiscard]] error check_limit(std::size_t open, time_point now);

  [[nodiscard]] decision offer(const candidate& offered, time_point now);
  /// A started request has ended. That includes requests that were ended by their deadline: they
  /// took at least this long, which is how overload is recognised.
  [[nodiscard]] orders finish(ticket_id ticket, time_point now);
  /// A request has stopped waiting.
  [[nodiscard]] orders withdraw(ticket_id ticket, time_point now);
  /// Applies changes that only depend on time. Call it every millisecond while requests wait.
  [[nodiscard]] orders tick(time_point now);

  /// The number of requests that run or wait.
  [[nodiscard]] std::uint32_t admitted() const noexcept {
    return admission_.running() + admission_.waiting();
  }
  [[nodiscard]] bool has_waiting() const noexcept { return admission_.waiting() > 0; }
  /// Returns whether at most half of the limit is in use.
  [[nodiscard]] bool has_spare_capacity() const noexcept {
    return !has_waiting() && 2 * admission_.running() <= admission_.limit();
  }
  /// Returns whether requests were rejected lately because of overload.
  [[nodiscard]] bool is_shedding(time_point now) noexcept;

 private:
  [[nodiscard]] orders orders_for(const resilience::admission::orders& tickets,
                                  request_key offered = 0);

  options settings_;
  resilience::admission admission_;
  std::unordered_map<ticket_id, request_key> waiting_;
  std::optional<time_point> limit_reached_;  // when a request was last rejected for the limit
};

}  // namespace troupe::discovery
