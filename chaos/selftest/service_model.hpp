#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/breaker_state.hpp>
#include <troupe/error.hpp>
#include <troupe/service_options.hpp>

namespace troupe::chaos {

/// A circuit breaker as `service_breaker` describes it: a reference for the real one.
class breaker_model {
 public:
  explicit breaker_model(const service_breaker& rules) : rules_(rules) {}

  /// Whether a request may pass. It gets the number of the state, which `record` returns.
  [[nodiscard]] std::optional<std::uint64_t> admit(time_point now);
  /// `outcome`: `none` for a success. Errors that the caller caused say nothing about the service.
  void record(std::uint64_t state, errc outcome, duration elapsed, time_point now);
  void apply(breaker_order order, time_point now);

  [[nodiscard]] breaker_state state() const noexcept { return phase_; }
  /// The number of requests in the window of a closed breaker.
  [[nodiscard]] std::size_t calls() const { return phase_ == phase::closed ? outcomes_.size() : 0; }
  /// What a request that it rejects now is told.
  [[nodiscard]] duration retry_after(time_point now) const {
    return phase_ == phase::open ? open_until_ - now : rules_.open_time;
  }

 private:
  using phase = breaker_state;

  void enter(phase next, time_point now);
  [[nodiscard]] bool is_bad() const;

  service_breaker rules_;
  phase phase_ = phase::closed;
  std::uint64_t state_ = 1;
  time_point open_until_;
  time_point last_bad_call_;
  std::uint32_t testing_ = 0;                   // trial requests without an outcome
  std::deque<std::pair<bool, bool>> outcomes_;  // failed, slow; the latest last
};

/// Predicts the response to each request of a service to which nothing happens: no crash, no fault,
/// and no deadline that passes. It knows the public description of `service_options` only.
class service_model {
 public:
  struct response {
    errc code = errc::none;
    time_point time;
  };

  explicit service_model(const service_options& options)
      : options_(options), breaker_(options.breaker), workers_(options.workers) {}

  /// A request arrives whose worker needs this long and then responds with `outcome`. Requests arrive
  /// in the order of their times.
  void arrive(std::uint64_t number, time_point now, duration cost, errc outcome);
  /// The responses up to this time, by the numbers of their requests.
  [[nodiscard]] const std::map<std::uint64_t, response>& responses(time_point until);

 private:
  struct request {
    std::uint64_t number = 0;
    time_point arrived;
    duration cost{0};
    errc outcome = errc::none;
    std::uint64_t breaker_state = 0;
    time_point finished = {};
  };
  using worker = std::deque<request>;  // the one that it handles, if any

  [[nodiscard]] std::size_t requests_per_worker() const noexcept {
    return options_.blocking ? 1 : options_.concurrent;
  }
  void finish_until(time_point now);
  /// Gives a request to a free worker. Returns false if there is none.
  [[nodiscard]] bool assign(request accepted, time_point now);

  service_options options_;
  breaker_model breaker_;
  std::vector<worker> workers_;
  std::deque<request> waiting_;
  std::map<std::uint64_t, response> responses_;
};

}  // namespace troupe::chaos
