#pragma once

#include <troupe/rollouts.hpp>

#include <set>
#include <string>
#include <string_view>

namespace troupe::rollouts {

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

  /// `salt` is `salt_of_gate`, so that each gate opens for other keys first.
  [[nodiscard]] decision decide(std::uint64_t salt, std::string_view tenant,
                                std::string_view key) const noexcept;
  [[nodiscard]] bool is_same_for_all() const noexcept;

  /// Returns `bad_input` and changes nothing if the order is invalid.
  [[nodiscard]] error apply(const gate_order& order);
  /// Such as "25 %, 2 allowed".
  [[nodiscard]] std::string summary() const;

  friend bool operator==(const gate_rule&, const gate_rule&) = default;
};

[[nodiscard]] std::uint64_t salt_of_gate(std::string_view name) noexcept;

}  // namespace troupe::rollouts
