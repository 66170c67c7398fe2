#include "runtime/modules/rollouts/order_parameters.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>

#include "actors/modules/rollouts/answer_changes.hpp"
#include "actors/modules/rollouts/gate_rule.hpp"

namespace troupe::rollouts {
namespace {

using texts = std::vector<std::string>;

template <class T>
bool assign(T& target, const std::optional<T>& value) {
  if (value) target = *value;
  return value.has_value();
}

rollout_criterion* criterion_named(rollout_criteria& criteria, std::string_view name) {
  if (name == "errors") return &criteria.errors;
  if (name == "latency") return &criteria.latency;
  for (const answer_aspect& aspect : answer_aspects) {
    if (name == aspect.name) return &(criteria.*aspect.criterion).emplace();
  }
  return name == "reward" ? &criteria.reward : nullptr;
}

// "errors=1%" or "latency=report".
bool read_criterion(std::string_view text, rollout_criteria& criteria) {
  const texts parts = split_at(text, '=');
  rollout_criterion* criterion = parts.size() == 2 ? criterion_named(criteria, parts[0]) : nullptr;
  if (criterion == nullptr) return false;
  criterion->only_reports = parts[1] == "report";
  if (criterion->only_reports) return true;
  // Without the sign, 0.5 could be meant as a fraction or as a percentage.
  const auto percent = parts[1].ends_with('%') ? parse_percent(parts[1]) : std::nullopt;
  if (percent) criterion->margin = *percent / 100;
  return percent.has_value();
}

// "10", "25:5m" or "50:1h:errors=0.1%".
bool read_step(std::string_view text, duration min_time, rollout_options& options) {
  const texts parts = split_at(text, ':');
  rollout_step& step = options.steps.emplace_back(rollout_step{.min_time = min_time});
  const auto read_part = [&](const std::string& part) {
    if (assign(step.min_time, parse_duration(part))) return true;
    if (!step.criteria) step.criteria = options.criteria;
    return read_criterion(part, *step.criteria);
  };
  return assign(step.percent, parse_percent(parts[0])) &&
         std::all_of(parts.begin() + 1, parts.end(), read_part);
}

struct draft {
  rollout_options options = {};
  duration step_time = rollout_step{}.min_time;

  bool read_steps(std::string_view text) {
    options.steps.clear();
    return std::ranges::all_of(split_at(text, ','), [&](const std::string& step) {
      return read_step(step, step_time, options);
    });
  }
  bool read_percents(std::string_view text) {
    return std::ranges::all_of(split_at(text, ','), [&](const std::string& percent) {
      return assign(options.percents.emplace_back(), parse_percent(percent));
    });
  }
  rollout_rewards& rewards() {
    if (!options.rewards) options.rewards = rollout_rewards{};
    return *options.rewards;
  }
};

struct parameter_row {
  const char* name;
  const char* example;  // null for a flag
  const char* description;
  bool (*read)(std::string_view, draft&);
};

// They are read in this order.
constexpr std::array rows{
    parameter_row{
        "criteria", "errors=1%,latency=report",
        "For errors, latency, reward, and the nulls, shape and values of a model's answers: "
        "the margin by which the version may be worse and "
        "pass, or `report` for no effect.",
        [](std::string_view text, draft& out) {
          return std::ranges::all_of(split_at(text, ','), [&](const std::string& each) {
            return read_criterion(each, out.options.criteria);
          });
        }},
    parameter_row{"step_time", "5m", "The least time of each step.",
                  [](std::string_view text, draft& out) {
                    const bool is_time = assign(out.step_time, parse_duration(text));
                    for (rollout_step& step : out.options.steps) step.min_time = out.step_time;
                    return is_time;
                  }},
    parameter_row{"steps", "10,25:5m,50:1h:errors=0.1%,100",
                  "The percentages of a canary, each with its own time and criteria if you like.",
                  [](std::string_view text, draft& out) { return out.read_steps(text); }},
    parameter_row{"skip_analysis", nullptr,
                  "In an emergency: activates the version without a trial.",
                  [](std::string_view, draft& out) { return out.read_steps("100"); }},
    parameter_row{"shadow", nullptr, "Sends the version copies of the calls.",
                  [](std::string_view, draft& out) {
                    out.options.kind = rollout_kind::shadow;
                    return true;
                  }},
    parameter_row{"share", "25",
                  "A canary that stays at this percentage, or the percentage that a shadow copies.",
                  [](std::string_view text, draft& out) {
                    if (!parse_percent(text)) return false;
                    return out.options.kind == rollout_kind::shadow ? out.read_percents(text)
                                                                    : out.read_steps(text);
                  }},
    parameter_row{"ab", "50", "An experiment with this percentage for each new version.",
                  [](std::string_view text, draft& out) {
                    out.options.kind = rollout_kind::experiment;
                    return out.read_percents(text);
                  }},
    parameter_row{"for", "24h", "How long an experiment or a shadow lasts.",
                  [](std::string_view text, draft& out) {
                    return assign(out.options.lasts, parse_duration(text));
                  }},
    parameter_row{"slow", "50ms", "Calls that take longer count as slow; else it is measured.",
                  [](std::string_view text, draft& out) {
                    return assign(out.options.slow, parse_duration(text));
                  }},
    parameter_row{
        "rewards", "0,1", "The lowest and the highest reward; a canary then needs rewards.",
        [](std::string_view text, draft& out) {
          const texts range = split_at(text, ',');
          return range.size() == 2 && assign(out.rewards().min, parse_number<double>(range[0])) &&
                 assign(out.rewards().max, parse_number<double>(range[1]));
        }},
    parameter_row{"reward_wait", "10m", "How long after its call a reward counts.",
                  [](std::string_view text, draft& out) {
                    return assign(out.rewards().wait, parse_duration(text));
                  }},
    parameter_row{"objectives", "services.checkout",
                  "Fails when one of these objectives is at risk or violated.",
                  [](std::string_view text, draft& out) {
                    out.options.objectives = split_at(text, ',');
                    return !text.empty();
                  }},
    parameter_row{"alerts", "service_errors,breaker_open",
                  "Fails when one of these rules of alerts fires.",
                  [](std::string_view text, draft& out) {
                    out.options.alerts = split_at(text, ',');
                    return !text.empty();
                  }},
    parameter_row{"tolerance", "0.001", "By how much the numbers of a model's shadow may differ.",
                  [](std::string_view text, draft& out) {
                    out.options.tolerance = parse_number<double>(text);
                    return out.options.tolerance.has_value();
                  }},
    parameter_row{"ignore", "elapsed_ms,meta.version",
                  "Fields of a model's answers that are not compared.",
                  [](std::string_view text, draft& out) {
                    out.options.ignored_fields = split_at(text, ',');
                    return !text.empty();
                  }},
    parameter_row{"approve", nullptr, "Waits for `promote` instead of promoting itself.",
                  [](std::string_view, draft& out) { return out.options.needs_approval = true; }},
    parameter_row{"hold", nullptr, "After a failure it keeps its share instead of rolling back.",
                  [](std::string_view, draft& out) { return out.options.holds = true; }}};

std::optional<std::string_view> value_of(const http_request& request, std::string_view name) {
  const auto value = request.parameter(name);
  return value == "false" ? std::nullopt : value;
}

error read_row(const parameter_row& row, const http_request& request, draft& out) {
  const auto text =
      row.example == nullptr ? value_of(request, row.name) : request.parameter(row.name);
  if (!text || row.read(*text, out)) return {};
  return {errc::bad_input,
          concat({row.name, ": '", clean_text(text->substr(0, 100)), "' is not written like ",
                  row.example != nullptr ? row.example : "true"})};
}

bool is_for_gates(std::string_view name) {
  constexpr std::array names{"criteria", "step_time", "steps", "slow", "objectives", "alerts"};
  return std::ranges::count(names, name) > 0;
}

}  // namespace

std::vector<std::string> split_at(std::string_view text, char separator) {
  std::vector<std::string> parts;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(separator, begin), text.size());
    parts.emplace_back(trimmed(text.substr(begin, end - begin)));
    begin = end + 1;
  }
  return parts;
}

std::optional<double> parse_percent(std::string_view text) {
  if (text.ends_with('%')) text.remove_suffix(1);
  return parse_number<double>(trimmed(text));
}

std::vector<http_parameter> start_parameters() {
  std::vector<http_parameter> out;
  for (const parameter_row& row : rows) {
    out.push_back({.name = row.name, .description = row.description});
    if (row.example != nullptr) {
      out.back().example = row.example;
    } else {
      out.back().type = "boolean";
      out.back().choices = {"true", "false"};
    }
  }
  return out;
}

result<rollout_options> options_in(const http_request& request) {
  const auto has = [&](std::string_view name) { return value_of(request, name).has_value(); };
  const std::array ways{has("steps"), has("skip_analysis"), has("ab"),
                        has("share") || has("shadow")};
  if (std::ranges::count(ways, true) > 1)
    return error{errc::bad_input, "choose one of steps, share, shadow, ab and skip_analysis"};
  draft out;
  for (const parameter_row& row : rows) {
    if (auto problem = read_row(row, request, out)) return problem;
  }
  return out.options;
}

std::vector<http_parameter> opening_parameters() {
  std::vector<http_parameter> out = start_parameters();
  std::erase_if(out, [](const http_parameter& known) { return !is_for_gates(known.name); });
  for (http_parameter& known : out) {
    if (known.name == "steps")
      known.description = "Opens it in these percentages, in place of a share.";
    if (known.name == "criteria")
      known.description = "Margins for the errors and the latency that the program reports.";
  }
  return out;
}

result<gate_order> share_order_in(const http_request& request) {
  const std::optional<std::string_view> share = request.parameter("share");
  if (share.has_value() == request.parameter("steps").has_value())
    return error{errc::bad_input, "give either a share or steps"};
  if (share && request.parameter("step_time"))
    return error{errc::bad_input, "step_time needs steps"};
  draft out{options_of({})};
  for (const parameter_row& row : rows) {
    if (!is_for_gates(row.name)) continue;
    if (auto problem = read_row(row, request, out)) return problem;
  }
  return gate_order{.kind = gate_order::action::share,
                    .percent = parse_percent(share.value_or("0")).value_or(-1),
                    .steps = out.options.steps,
                    .criteria = out.options.criteria,
                    .slow = out.options.slow,
                    .objectives = out.options.objectives,
                    .alerts = out.options.alerts};
}

}  // namespace troupe::rollouts
