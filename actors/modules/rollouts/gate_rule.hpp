#pragma once

#include <troupe/rollouts.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "actors/modules/rollouts/plan.hpp"

namespace troupe::rollouts {

// A gate opens in steps as a canary of one of these against the other.
inline constexpr const char* open_side = "the open side";
inline constexpr const char* closed_side = "the closed side";

/// For whom a feature gate is open.
struct gate_rule {
  static constexpr std::size_t max_tenants = 10'000;

  enum class cause : std::uint8_t { off, tenant, share, everybody };
  struct decision {
    bool is_open = false;
    cause by = cause::everybody;
  };

  bool is_off = false;  // the kill switch; the rest is kept for later
  double percent = 0;
  std::set<std::string, std::less<>> allowed = {};
  std::set<std::string, std::less<>> denied = {};
  std::string reason = {};  // of the last order
  // Of an order with steps, until the next order that is not only about tenants. It sets `percent`, which is
  // all that older nodes know. They drop it when they change the gate.
  std::optional<rollout> opening = {};

  /// `salt` is `salt_of_gate`, so that each gate opens for other keys first.
  [[nodiscard]] decision decide(std::uint64_t salt, std::string_view tenant,
                                std::string_view key) const noexcept;
  [[nodiscard]] bool is_same_for_all() const noexcept;
  [[nodiscard]] bool is_opening() const noexcept { return opening && opening->splits(); }

  /// Returns `bad_input` and changes nothing if the order is invalid.
  /// Only an order with steps needs the other arguments.
  [[nodiscard]] error apply(const gate_order& order, std::uint64_t salt = 0,
                            order_moment moment = {});
  /// Such as "25 %, 2 allowed".
  [[nodiscard]] std::string summary() const;

  friend bool operator==(const gate_rule&, const gate_rule&) = default;
};

using gate_map = std::map<std::string, gate_rule>;

[[nodiscard]] std::uint64_t salt_of_gate(std::string_view name) noexcept;
/// Its tallies are kept with those of services, under a name that none of these can have.
[[nodiscard]] std::string tally_name_of_gate(std::string_view name);
[[nodiscard]] rollout_options options_of(const gate_order& order);

}  // namespace troupe::rollouts
