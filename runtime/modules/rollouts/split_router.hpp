#pragma once

#include <troupe/support/text.hpp>

#include <atomic>
#include <memory>

#include "runtime/interceptors/limits.hpp"
#include "runtime/modules/rollouts/traffic_split.hpp"
#include "runtime/service/service_client.hpp"

namespace troupe::rollouts {

/// Carries out what the `traffic_split` of a service decides: sends each call to its version, and a copy to
/// the shadow. It lives as long as any handle of the service. Thread-safe.
class split_router final : public detail::version_router,
                           public std::enable_shared_from_this<split_router> {
 public:
  static constexpr std::uint32_t max_open_copies = 32;

  split_router(std::string name, std::shared_ptr<detail::service_host> host, service_shadow shadow,
               std::uint64_t seed, logger log, bool is_keyed)
      : host_(std::move(host)),
        shadow_(std::move(shadow)),
        log_(std::move(log)),
        limit_text_(concat({"services/", name, interceptors::rate_limit_words})),
        is_keyed_(is_keyed),
        split_(std::move(name), seed) {}

  [[nodiscard]] error send(detail::outgoing_request& request,
                           std::function<void(detail::any_result)>& done) override;
  [[nodiscard]] error invalidate(const detail::any_value& request) override;
  [[nodiscard]] std::uint64_t open_requests() const override { return open_requests_; }

  /// For a module that calls the versions itself.
  [[nodiscard]] result<detail::version_choice> choose(const detail::version_query& query);

  [[nodiscard]] traffic_split& split() noexcept { return split_; }

 private:
  [[nodiscard]] std::string_view routing_key_of(const detail::outgoing_request& request) const;
  void finish(const traffic_split::ticket& chosen, const detail::any_result& response,
              const std::stop_token& cancel);
  void send_copy(const traffic_split::ticket& chosen, detail::outgoing_request copy,
                 const detail::any_result& primary);
  void compare(const traffic_split::ticket& chosen, const detail::any_value& request,
               const detail::any_result& primary, const detail::any_result& shadow);

  const std::shared_ptr<detail::service_host> host_;
  const service_shadow shadow_;
  const logger log_;
  const std::string limit_text_;  // begins each rejection by the service's own rate limit
  const bool is_keyed_;
  traffic_split split_;
  std::atomic<std::uint64_t> open_requests_ = 0;  // at the versions on this node
  std::atomic<std::uint32_t> open_copies_ = 0;
};

}  // namespace troupe::rollouts
