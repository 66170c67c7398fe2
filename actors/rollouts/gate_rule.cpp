#include "actors/rollouts/gate_rule.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/rollouts/buckets.hpp"

namespace troupe::rollouts {

gate_rule::decision gate_rule::decide(std::uint64_t salt, std::string_view tenant,
                                      std::string_view key) const noexcept {
  if (is_off) return {false, cause::off};
  if (denied.contains(tenant)) return {false, cause::tenant};
  if (allowed.contains(tenant)) return {true, cause::tenant};
  if (percent == 0 || percent == 100) return {percent == 100, cause::everybody};
  return {bucket_of(unit_of(key.empty() ? tenant : key, salt)) < buckets_in(percent), cause::share};
}

bool gate_rule::is_same_for_all() const noexcept {
  return is_off || (percent == 0 && allowed.empty()) || (percent == 100 && denied.empty());
}

error gate_rule::apply(const gate_order& order) {
  using action = gate_order::action;
  const auto is_tenant = [](const std::string& name) {
    return !name.empty() && name.size() <= max_caller_bytes && clean_text(name) == name;
  };
  if (!std::ranges::all_of(order.tenants, is_tenant))
    return {errc::bad_input, "the name of a tenant is 1 to 256 bytes of text"};
  if (allowed.size() + denied.size() + order.tenants.size() > max_tenants)
    return {errc::bad_input, "the lists of a gate have 10,000 tenants at most"};
  if (!(order.percent >= 0 && order.percent <= 100))
    return {errc::bad_input, "a share is 0 to 100 %"};
  for (const std::string& tenant : order.tenants) {
    (order.kind == action::off ? allowed : denied).erase(tenant);
    (order.kind == action::off ? denied : allowed).insert(tenant);
  }
  if (order.kind != action::share && !order.tenants.empty()) return {};
  is_off = order.kind == action::off;
  if (!is_off) percent = order.kind == action::share ? order.percent : 100;
  return {};
}

std::string gate_rule::summary() const {
  if (is_off) return "off";
  std::string text = percent == 100 ? "on" : concat({short_number(percent, 4), " %"});
  if (!allowed.empty()) text += concat({", ", std::to_string(allowed.size()), " allowed"});
  if (!denied.empty()) text += concat({", ", std::to_string(denied.size()), " denied"});
  return text;
}

std::uint64_t salt_of_gate(std::string_view name) noexcept { return unit_of(name, 0); }

}  // namespace troupe::rollouts
