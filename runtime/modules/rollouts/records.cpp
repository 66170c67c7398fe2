#include "runtime/modules/rollouts/records.hpp"

#include <troupe/support/json_limits.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <stdexcept>
#include <type_traits>

namespace troupe::rollouts {
namespace {

using json_tree = nlohmann::json;

template <class Record, class Wanted>
concept is = std::is_same_v<std::remove_const_t<Record>, Wanted>;

/// Calls `visit(name, member, name, member, ...)`.
// clang-format off
void members(is<rollout_criterion> auto& r, auto visit) { visit("margin", r.margin, "only_reports", r.only_reports); }
void members(is<rollout_criteria> auto& r, auto visit) {
  visit("errors", r.errors, "latency", r.latency, "reward", r.reward, "nulls", r.nulls, "shape", r.shape, "values", r.values);
}
void members(is<rollout_step> auto& r, auto visit) { visit("percent", r.percent, "min_time_ns", r.min_time, "criteria", r.criteria); }
void members(is<rollout_rewards> auto& r, auto visit) { visit("min", r.min, "max", r.max, "wait_ns", r.wait); }
void members(is<rollout_options> auto& r, auto visit) {
  visit("kind", r.kind, "steps", r.steps, "percents", r.percents, "lasts_ns", r.lasts, "criteria", r.criteria,
        "slow_ns", r.slow, "rewards", r.rewards, "needs_approval", r.needs_approval, "holds", r.holds,
        "objectives", r.objectives, "alerts", r.alerts, "tolerance", r.tolerance, "ignored_fields", r.ignored_fields);
}
void members(is<course_point> auto& r, auto visit) { visit("time_ms", r.time, "percent", r.percent, "fail", r.fail, "pass", r.pass); }
void members(is<participant> auto& r, auto visit) { visit("name", r.name, "started_ms", r.started, "seen_ms", r.seen, "has_left", r.has_left); }
void members(is<rollout> auto& r, auto visit) {
  visit("id", r.id, "salt", r.salt, "versions", r.versions, "options", r.options, "is_rollback", r.is_rollback,
        "phase", r.phase, "step", r.step, "started_ms", r.started, "since_ms", r.since,
        "missing_since_ms", r.missing_since, "reason", r.reason, "course", r.course, "failed_trace", r.failed_trace,
        "participants", r.participants, "passed_ms", r.passed, "is_paused", r.is_paused);
}
void members(is<plan> auto& r, auto visit) {
  visit("primary", r.primary, "previous", r.previous, "primary_since_ms", r.primary_since, "latest", r.latest,
        "withdrawn", r.withdrawn, "earlier_failure", r.earlier_failure);
}
void members(is<version_report> auto& r, auto visit) {
  visit("state", r.state, "problem", r.problem, "is_model", r.is_model, "has_shadow", r.has_shadow,
        "requests", r.requests, "errors", r.errors, "contents", r.contents);
}
void members(is<service_report> auto& r, auto visit) {
  visit("first_version", r.first_version, "is_safe_to_shadow", r.is_safe_to_shadow,
        "has_cache", r.has_cache, "versions", r.versions, "compares_answers", r.compares_answers);
}
void members(is<node_report> auto& r, auto visit) {
  bool is_able = true;  // A node of 0.7.0 starts no bound rollout and no judged shadow beside one that does not say so.
  visit("name", r.name, "started_ms", r.started, "services", r.services, "objections", r.objections,
        "can_object", is_able, "reports_survival", is_able);
}
void members(is<loss_counts> auto& r, auto visit) { visit("units", r.units, "losses", r.losses, "later_losses", r.later_losses); }
void members(is<sample_sums> auto& r, auto visit) { visit("count", r.count, "sum", r.sum, "squares", r.squares); }
void members(is<arm_tally> auto& r, auto visit) {
  visit("requests", r.requests, "errors", r.errors, "slow", r.slow, "rewards", r.rewards,
        "reported_rewards", r.reported_rewards, "confidence", r.confidence);
}
void members(is<bets> auto& r, auto visit) { visit("fail", r.fail, "pass", r.pass); }
void members(is<shadow_example> auto& r, auto visit) { visit("request", r.request, "primary", r.primary, "shadow", r.shadow); }
void members(is<shadow_tally> auto& r, auto visit) {
  visit("same", r.same, "different", r.different, "failed", r.failed, "unanswered", r.unanswered,
        "dropped", r.dropped, "examples", r.examples);
}
void members(is<passed_key> auto& r, auto visit) { visit("unit", r.unit, "members", r.members, "first", r.first_losses, "losses", r.losses); }
void members(is<value_histogram> auto& r, auto visit) { visit("shift", r.shift, "bins", r.bins); }
void members(is<field_counts> auto& r, auto visit) {
  visit("present", r.present, "with_nulls", r.with_nulls, "only_nulls", r.only_nulls, "types", r.types,
        "classes", r.classes, "measures", r.measures);
}
void members(is<answer_tally> auto& r, auto visit) { visit("fields", r.fields, "has_more_fields", r.has_more_fields); }
void members(is<arm_workers> auto& r, auto visit) {
  visit("calls", r.calls, "process_seconds", r.process_seconds, "crashes", r.crashes, "last_crash_ms", r.last_crash,
        "resident_bytes", r.resident_bytes, "max_growth_bytes", r.max_growth_bytes, "is_elsewhere", r.is_elsewhere);
}
void members(is<memory_growth> auto& r, auto visit) {
  visit("bytes", r.bytes, "bytes_per_second", r.bytes_per_second, "seconds_left", r.seconds_left, "is_steady", r.is_steady);
}
void members(is<worker_report> auto& r, auto visit) { visit("seen_ms", r.seen, "active", r.active, "canary", r.canary, "growth", r.growth); }
void members(is<step_tally> auto& r, auto visit) {
  visit("rollout", r.rollout, "step", r.step, "arms", r.arms, "reward_bets", r.reward_bets, "shadow", r.shadow,
        "alarm", r.alarm, "failed_trace", r.failed_trace, "passed_keys", r.passed_keys, "answers", r.answers,
        "participants", r.participants, "workers", r.workers);
}
void members(is<gate_rule> auto& r, auto visit) {
  visit("is_off", r.is_off, "percent", r.percent, "allowed", r.allowed, "denied", r.denied, "reason", r.reason,
        "opening", r.opening);
}
void members(is<passed_reward> auto& r, auto visit) { visit("service", r.service, "call", r.call, "value", r.value); }
void members(is<reward_batch> auto& r, auto visit) { visit("rewards", r.rewards); }
// clang-format on

constexpr rollout_kind last_of(rollout_kind /*any*/) { return rollout_kind::experiment; }
constexpr rollout_phase last_of(rollout_phase /*any*/) { return rollout_phase::ended; }
constexpr version_state last_of(version_state /*any*/) { return version_state::remote; }

template <class T>
concept plain = std::is_arithmetic_v<T> || std::is_same_v<T, std::string> ||
                std::is_same_v<T, capital> || std::is_same_v<T, decltype(gate_rule::allowed)> ||
                std::is_same_v<T, decltype(value_histogram::bins)>;

void in_pairs(const auto& /*call*/) {}
void in_pairs(const auto& call, const char* name, auto& member, auto&&... rest) {
  call(name, member);
  in_pairs(call, rest...);
}

template <class T>
json_tree to_tree(const T& value) {
  if constexpr (plain<T>) {
    return value;
  } else if constexpr (std::is_enum_v<T>) {
    return to_string(value);
  } else if constexpr (requires { typename T::period; }) {
    return value.count();
  } else if constexpr (requires { value.has_value(); }) {
    return value ? to_tree(*value) : json_tree();
  } else if constexpr (requires { typename T::mapped_type; }) {
    json_tree tree = json_tree::object();
    for (const auto& [key, item] : value) tree[key] = to_tree(item);
    return tree;
  } else if constexpr (requires { value.begin(); }) {
    json_tree tree = json_tree::array();
    for (const auto& item : value) tree.push_back(to_tree(item));
    return tree;
  } else {
    json_tree tree;
    const auto write = [&](const char* name, const auto& member) { tree[name] = to_tree(member); };
    members(value, [&](auto&&... all) { in_pairs(write, all...); });
    return tree;
  }
}

template <class Enum>
Enum enum_of(const std::string& name) {
  for (int number = 0; number <= static_cast<int>(last_of(Enum{})); ++number) {
    if (to_string(static_cast<Enum>(number)) == name) return static_cast<Enum>(number);
  }
  throw std::runtime_error("it has a value that this release does not know");
}

template <class T>
void from_tree(const json_tree& tree, T& value);

void read_member(const json_tree& tree, const char* name, auto& member) {
  if (tree.contains(name)) from_tree(tree[name], member);
}

template <class T>
void from_tree(const json_tree& tree, T& value) {
  if constexpr (plain<T>) {
    tree.get_to(value);
  } else if constexpr (std::is_enum_v<T>) {
    value = enum_of<T>(tree);
  } else if constexpr (requires { typename T::period; }) {
    value = T(tree.get<typename T::rep>());
  } else if constexpr (requires { value.has_value(); }) {
    if (!tree.is_null()) from_tree(tree, value.emplace(typename T::value_type{}));
  } else if constexpr (requires { typename T::mapped_type; }) {
    for (const auto& item : tree.items()) from_tree(item.value(), value[item.key()]);
  } else if constexpr (requires { value.begin(); }) {
    value.clear();
    for (const json_tree& item : tree) from_tree(item, value.emplace_back());
  } else {
    const auto read = [&](const char* name, auto& member) { read_member(tree, name, member); };
    members(value, [&](auto&&... all) { in_pairs(read, all...); });
  }
}

// What the rest of the module takes for granted.
bool is_consistent(const auto& /*record*/) { return true; }
bool is_consistent(const rollout& latest) {
  if (latest.phase == rollout_phase::none) return true;
  const bool is_canary = latest.options.kind == rollout_kind::canary;
  return (!is_canary || latest.step < latest.options.steps.size()) && !latest.versions.empty() &&
         latest.versions.size() <= 7 && latest.percents().size() == latest.versions.size();
}
bool is_consistent(const plan& record) { return is_consistent(record.latest); }
bool is_consistent(const step_tally& record) {
  const auto has_valid_shifts = [](const field_counts& counts) {
    return std::ranges::all_of(counts.measures, [](const auto& named) {
      return named.second.shift <= value_histogram::max_shift;
    });
  };
  return std::ranges::all_of(record.answers.fields, [&](const auto& named) {
    return std::ranges::all_of(named.second, has_valid_shifts);
  });
}
bool is_consistent(const gate_rule& record) {
  return !record.opening || is_consistent(*record.opening);
}

}  // namespace

template <class Record>
std::string encode(const Record& record) {
  json_tree tree = to_tree(record);
  tree["format"] = record_format;
  return tree.dump(-1, ' ', false, json_tree::error_handler_t::replace);
}

template <class Record>
Record decode(const std::string& text) try {
  if (const error excess = check_json_limits(text)) throw std::runtime_error(excess.text);
  const json_tree tree = json_tree::parse(text);
  if (tree.at("format") != record_format) throw std::runtime_error("it is of a later release");
  Record record;
  from_tree(tree, record);
  if (!is_consistent(record)) throw std::runtime_error("it contradicts itself");
  return record;
} catch (const std::exception& failure) {
  throw std::runtime_error(
      concat({"a record of rollouts in the store cannot be read: ", failure.what()}));
}

template std::string encode(const plan&);
template std::string encode(const node_report&);
template std::string encode(const step_tally&);
template std::string encode(const gate_rule&);
template std::string encode(const reward_batch&);
template plan decode(const std::string&);
template node_report decode(const std::string&);
template step_tally decode(const std::string&);
template gate_rule decode(const std::string&);
template reward_batch decode(const std::string&);

}  // namespace troupe::rollouts
