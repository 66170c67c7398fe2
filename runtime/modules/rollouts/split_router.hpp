#pragma once

#include <troupe/module/thread_clock.hpp>

#include <atomic>
#include <memory>

#include "runtime/modules/rollouts/traffic_split.hpp"

namespace troupe::rollouts {

/// Carries out what the `traffic_split` of a service decides: sends each call to its version, and a copy to
/// the shadow. It lives as long as any handle of the service. Thread-safe.
class split_router final : public version_router,
                           public std::enable_shared_from_this<split_router> {
 public:
  static constexpr std::uint32_t max_open_copies = 32;
  /// Of so many shadowed streams at a time, it keeps the first mebibyte of each side.
  static constexpr long max_kept_streams = 64;

  split_router(std::string name, std::shared_ptr<const thread_clock> clock, service_shadow shadow,
               std::uint64_t seed, bool repeats_items, const std::type_info* response_type)
      : clock_(std::move(clock)),
        shadow_(std::move(shadow)),
        split_(std::move(name), seed,
               response_type != nullptr && *response_type == typeid(payload)),
        repeats_items_(repeats_items) {}

  [[nodiscard]] result<version_route> route(const routed_call& call) override;
  [[nodiscard]] std::vector<std::shared_ptr<const service_version>> versions() const override;

  /// For a module that calls the versions itself.
  [[nodiscard]] result<version_choice> choose(const version_query& query);

  [[nodiscard]] traffic_split& split() noexcept { return split_; }

 private:
  struct whole_answer;

  [[nodiscard]] std::function<void(const any_result&)> copier_of(
      const routed_call& call, const traffic_split::ticket& chosen);
  void watch_deadline(version_route& route, request_id item);
  void finish(const traffic_split::ticket& chosen, errc code, bool is_imposed);
  void send_copy(const traffic_split::ticket& chosen, outgoing_request copy,
                 const whole_answer& primary);
  [[nodiscard]] bool is_same(const any_value& primary, const any_value& shadow) const;
  [[nodiscard]] bool is_same(whole_answer& primary, whole_answer& shadow) const;
  void compare(const traffic_split::ticket& chosen, const any_value& request, whole_answer primary,
               whole_answer shadow);

  const std::shared_ptr<const thread_clock> clock_;
  const service_shadow shadow_;
  traffic_split split_;
  std::atomic<std::uint32_t> open_copies_ = 0;
  // Its copies count the streams that are kept.
  const std::shared_ptr<const void> stream_ticket_ = std::make_shared<char>();
  const bool repeats_items_;
};

}  // namespace troupe::rollouts
