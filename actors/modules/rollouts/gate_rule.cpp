#include "actors/modules/rollouts/gate_rule.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/modules/rollouts/answer_changes.hpp"
#include "actors/modules/rollouts/buckets.hpp"
#include "messages/printable_text.hpp"

namespace troupe::rollouts {
namespace {

error check_order(const gate_rule& rule, const gate_order& order) {
  const auto is_tenant = [](const std::string& name) {
    return !name.empty() && name.size() <= max_caller_bytes && is_printable_text(name);
  };
  if (!std::ranges::all_of(order.tenants, is_tenant))
    return {errc::bad_input, "the name of a tenant is 1 to 256 bytes of text"};
  if (rule.allowed.size() + rule.denied.size() + order.tenants.size() > gate_rule::max_tenants)
    return {errc::bad_input, "the lists of a gate have 10,000 tenants at most"};
  if (!(order.percent >= 0 && order.percent <= 100))
    return {errc::bad_input, "a share is 0 to 100 %"};
  return {};
}

result<std::optional<rollout>> opening_of(const gate_order& order, std::uint64_t salt,
                                          order_moment moment) {
  if (order.steps.empty()) {
    if (options_of(order) == options_of({})) return std::optional<rollout>();
    return error{errc::bad_input, "criteria, slow, objectives and alerts need steps"};
  }
  if (order.kind != gate_order::action::share || order.steps.front().percent == 100)
    return error{errc::bad_input, "only a share has steps, and the first is below 100 %"};
  if (has_answer_options(options_of(order)))
    return error{errc::bad_input, "a gate has no answers for the criteria nulls, shape and values"};
  plan trial{closed_side};
  if (const result<change> started = start(trial, {open_side}, options_of(order), moment); !started)
    return started.error();
  trial.latest.salt = salt;  // So the canary divides the keys as the gate does.
  trial.latest.phase = rollout_phase::running;
  return std::optional(std::move(trial.latest));
}

}  // namespace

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

error gate_rule::apply(const gate_order& order, std::uint64_t salt, order_moment moment) {
  using action = gate_order::action;
  if (auto problem = check_order(*this, order)) return problem;
  result<std::optional<rollout>> next_opening = opening_of(order, salt, moment);
  if (!next_opening) return next_opening.error();
  for (const std::string& tenant : order.tenants) {
    (order.kind == action::off ? allowed : denied).erase(tenant);
    (order.kind == action::off ? denied : allowed).insert(tenant);
  }
  if (order.kind != action::share && !order.tenants.empty()) return {};
  is_off = order.kind == action::off;
  if (!is_off) percent = order.kind == action::share ? order.percent : 100;
  opening = *std::move(next_opening);
  if (opening) percent = opening->total_percent();
  return {};
}

std::string gate_rule::summary() const {
  if (is_off) return "off";
  std::string text = percent == 100 ? "on" : concat({short_number(percent, 4), " %"});
  if (is_opening()) {
    text += concat({", step ", std::to_string(opening->step + 1), " of ",
                    std::to_string(opening->options.steps.size())});
  }
  if (!allowed.empty()) text += concat({", ", std::to_string(allowed.size()), " allowed"});
  if (!denied.empty()) text += concat({", ", std::to_string(denied.size()), " denied"});
  return text;
}

std::uint64_t salt_of_gate(std::string_view name) noexcept { return unit_of(name, 0); }

std::string tally_name_of_gate(std::string_view name) { return concat({"gate:", name}); }

rollout_options options_of(const gate_order& order) {
  return {.steps = order.steps,
          .criteria = order.criteria,
          .slow = order.slow,
          .objectives = order.objectives,
          .alerts = order.alerts};
}

}  // namespace troupe::rollouts
