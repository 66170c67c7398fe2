#include "runtime/config/objectives.hpp"

#include <troupe/options.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>

#include "actors/sla/burn_rate.hpp"
#include "runtime/config/keys.hpp"
#include "runtime/config/units.hpp"

namespace troupe {
namespace {

constexpr std::array fields{
    objective_field{"metric", "a metric, for example hits_total{outcome=\"hit\"}",
                    "the metric that is watched; all series with these labels are added up"},
    objective_field{"of", "a metric", "the denominator, for `ratio`, and for `share` of counters"},
    objective_field{"kind", "one of gauge, counter, histogram, summary", "type of the metric"},
    objective_field{"aggregation", "one of value, rate, ratio, quantile, share",
                    "how samples become one value for each slice of 10 s"},
    objective_field{"quantile", "a number between 0 and 1",
                    "which quantile, for the aggregation "
                    "`quantile`"},
    objective_field{"operator", "one of >=, <=, ==, >, <",
                    "how a good value compares with the threshold; needs quotes, because a bare "
                    "> begins a block"},
    objective_field{"threshold", "a number", "limit for good values, in the unit of the metric"},
    objective_field{"window", "a duration from 1m to 24h",
                    "period over which good and bad "
                    "events or slices are counted"},
    objective_field{"target", "a number between 0 and 1",
                    "fraction of the events (`share`) or slices (all others) in the window that "
                    "must be good"},
    objective_field{"page_factor", "a number above 0",
                    "burn rate that causes an alert of "
                    "severity `page`"},
    objective_field{"ticket_factor", "a number above 0",
                    "burn rate that causes an alert of "
                    "severity `ticket`"},
    objective_field{"enabled", "true or false", "whether the objective is watched"},
};

std::vector<objective_declaration> built_ins() {
  const std::vector<objective_declaration> of_the_node{
      {"restarts",
       "restarts of actors per second",
       {{"metric", "troupe_actor_restarts_total"},
        {"kind", "counter"},
        {"aggregation", "rate"},
        {"operator", "<="},
        {"threshold", "0.2"},
        {"window", "24h"},
        {"target", "0.99"}}},
      {"memory",
       "resident memory in bytes",
       {{"metric", "process_resident_memory_bytes"},
        {"kind", "gauge"},
        {"aggregation", "value"},
        {"operator", "<="},
        {"threshold", "2147483648"},
        {"window", "24h"},
        {"target", "0.99"}}},
  };
  auto all = detail::discovery_objectives();
  all.insert(all.end(), of_the_node.begin(), of_the_node.end());
  return all;
}

std::optional<double> number(std::string_view text) {
  const auto value = parse_number<double>(text);
  return value && std::isfinite(*value) ? value : std::nullopt;
}

template <class Slot, class Value>
bool put(Slot& slot, const std::optional<Value>& value, bool allowed = true) {
  if (!value || !allowed) return false;
  slot = *value;
  return true;
}

/// Parses `text` as a value of the field and stores it in `into` or `enabled`. Returns false if it
/// is not allowed.
bool read_field(std::string_view field, std::string_view text, objective& into, bool& enabled) {
  const auto value = number(text);
  const bool inside = value && *value > 0 && *value < 1;
  if (field == "metric") return put(into.metric, parse_selector(text));
  if (field == "of") return put(into.of, parse_selector(text));
  if (field == "kind") return put(into.kind, metric_kind_named(text));
  if (field == "aggregation") return put(into.by, aggregation_named(text));
  if (field == "quantile") return put(into.quantile, value, inside);
  if (field == "operator") return put(into.op, comparison_named(text));
  if (field == "threshold") return put(into.threshold, value);
  if (field == "target") return put(into.target, value, inside);
  if (field == "page_factor") return put(into.page_factor, value, value > 0.0);
  if (field == "ticket_factor") return put(into.ticket_factor, value, value > 0.0);
  if (field == "window") {
    const auto window = parse_duration(text);
    return put(into.window, window,
               window >= std::chrono::minutes(1) && window <= std::chrono::hours(24));
  }
  enabled = equal_ignoring_case(text, "true");
  return equal_ignoring_case(text, "true") || equal_ignoring_case(text, "false");
}

std::vector<std::string_view> field_names() {
  std::vector<std::string_view> names;
  for (const auto& one : fields) names.push_back(one.name);
  return names;
}

/// Makes an objective from a draft, and checks that its fields fit together.
class draft_reader {
 public:
  draft_reader(const objective_drafts::draft& draft,
               std::vector<objective_drafts::problem>& problems)
      : draft_(draft), problems_(problems) {
    objective_.name = draft.name;
    for (const auto& one : draft.values) read_field(one.field, one.text, objective_, enabled_);
  }

  [[nodiscard]] bool enabled() const noexcept { return enabled_; }

  [[nodiscard]] objective check() {
    require("metric", "name the metric that is to be watched");
    require("kind", "say gauge, counter, histogram or summary");
    require("aggregation", "say value, rate, ratio, quantile or share");
    require("target", "say which share of events or slices is to be good");
    if (has("kind") && has("aggregation")) check_aggregation();
    check_factors();
    return objective_;
  }

 private:
  [[nodiscard]] const objective_drafts::value* find(std::string_view field) const {
    const auto found = std::ranges::find(draft_.values, field, &objective_drafts::value::field);
    return found == draft_.values.end() ? nullptr : &*found;
  }
  [[nodiscard]] bool has(std::string_view field) const { return find(field) != nullptr; }

  /// Adds a problem with the origin of the field. If the field is missing, the origin is that of
  /// the objective's first field.
  void add_problem(std::string_view field, std::string_view reason) {
    const auto* value = find(field);
    const auto& origin = value != nullptr ? value->origin : draft_.values.front().origin;
    problems_.push_back(
        {origin, concat({objectives_section, ".", draft_.name, ".", field, ": ", reason})});
  }
  void require(std::string_view field, std::string_view advice) {
    if (!has(field)) add_problem(field, concat({"is missing: ", advice}));
  }
  void reject(std::string_view field, std::string_view reason) {
    if (has(field)) add_problem(field, reason);
  }

  void check_aggregation() {
    using enum metric_kind;
    const auto kind = objective_.kind;
    const bool fits = objective_.by == aggregation::value ? kind == gauge
                      : objective_.by == aggregation::quantile
                          ? kind == histogram || kind == summary
                      : objective_.by == aggregation::share ? kind == counter || kind == histogram
                                                            : kind == counter;
    if (!fits) {
      return add_problem("aggregation",
                         concat({"a ", to_string(kind), " has no ", to_string(objective_.by),
                                 "; value is of gauges, rate and ratio of counters, "
                                 "quantile of histograms and summaries, share of "
                                 "counters and histograms"}));
    }
    const bool needs_denominator = objective_.by == aggregation::ratio ||
                                   (objective_.by == aggregation::share && kind == counter);
    if (needs_denominator) require("of", "a ratio or share of counters needs its denominator");
    if (!needs_denominator) reject("of", "only a ratio or share of counters has a denominator");
    if (objective_.by != aggregation::quantile)
      reject("quantile", "only aggregation quantile has one");
    if (objective_.by == aggregation::share && kind == counter) {
      reject("operator", "a share of counters is judged by its target alone");
      reject("threshold", "a share of counters is judged by its target alone");
      objective_.op = comparison::at_least;
      objective_.threshold = objective_.target;
      return;
    }
    require("operator", "say how the value compares to the threshold when it is good");
    require("threshold", "say to what the value is compared");
    const bool upward = objective_.op == comparison::at_most || objective_.op == comparison::below;
    if (objective_.by == aggregation::share && has("operator") && !upward) {
      add_problem("operator", "a histogram counts what is at or below a bound: use <= or <");
    }
  }

  void check_factors() {
    const auto check_burn_rate = [this](std::string_view field, const sla::burn_windows& windows) {
      const auto reason = sla::unreachable_reason(windows, objective_);
      if (reason.empty()) return;
      add_problem(field, has(field) ? reason : concat({"has its default, and ", reason}));
    };
    if (!has("target")) return;
    check_burn_rate("page_factor", sla::page_windows(objective_));
    check_burn_rate("ticket_factor", sla::ticket_windows(objective_));
  }

  const objective_drafts::draft& draft_;
  std::vector<objective_drafts::problem>& problems_;
  objective objective_;
  bool enabled_ = true;
};

}  // namespace

std::span<const objective_field> objective_fields() { return fields; }

objective_drafts::objective_drafts() {
  for (const auto& built_in : built_ins()) {
    draft new_draft{std::string(built_in.name), {}};
    for (const auto& [field, text] : built_in.values) {
      new_draft.values.push_back({field, std::string(text), "built in"});
    }
    drafts_.push_back(std::move(new_draft));
  }
}

error objective_drafts::declare(std::span<const module_declaration* const> modules) {
  for (const module_declaration* module : modules) {
    for (const auto& [name, meaning, values] : module->objectives) {
      const auto reject = [&, &name = name](std::string_view reason) {
        return error{errc::bad_config, concat({"module ", in_quotes(module->name), ", objective ",
                                               in_quotes(name), ": ", reason})};
      };
      if (std::ranges::count(drafts_, name, &draft::name) > 0)
        return reject("there is already one of this name; rename it");
      if (values.empty()) return reject("it has no fields");
      for (const auto& [field, text] : values) {
        if (auto defect = set(concat({name, ".", field}), std::string(text), "built in"))
          return reject(*defect);
      }
    }
  }
  return {};
}

std::optional<std::string> objective_drafts::set(std::string_view key, const std::string& text,
                                                 const std::string& origin) {
  const auto split = std::min(key.find('.'), key.size());
  const auto name = key.substr(0, split);
  const auto field = key.substr(std::min(split + 1, key.size()));
  if (!is_plain_name(name)) {
    return in_quotes(name) + " is no name of an objective: use a-z, 0-9 and _, at most 64";
  }
  const auto known = std::ranges::find(fields, field, &objective_field::name);
  if (known == fields.end()) {
    std::string message = "an objective has no field " + in_quotes(field);
    const auto names = field_names();
    if (const auto suggestion = did_you_mean(field, names))
      message += "; did you mean " + *suggestion + "?";
    return message;
  }
  objective ignored;
  bool enabled = false;
  if (!read_field(field, text, ignored, enabled)) {
    return concat({in_quotes(text), " is not allowed: expected ", known->allowed});
  }
  auto entry = std::ranges::find(drafts_, name, &draft::name);
  if (entry == drafts_.end()) {
    // This limit is far above max_objectives, which only counts enabled objectives: a later source
    // may disable some.
    if (drafts_.size() >= 8 * max_objectives)
      return concat({"at most ", std::to_string(8 * max_objectives),
                     " objectives are read, also of those that are not enabled"});
    entry = drafts_.insert(drafts_.end(), {std::string(name), {}});
  }
  auto found = std::ranges::find(entry->values, field, &value::field);
  if (found == entry->values.end()) {
    entry->values.push_back({known->name, text, origin});
  } else {
    found->text = text;
    found->origin = origin;
  }
  return std::nullopt;
}

std::vector<objective> objective_drafts::finish(std::vector<problem>& problems) const {
  std::vector<objective> out;
  for (const auto& objective_draft : drafts_) {
    draft_reader reader(objective_draft, problems);
    if (!reader.enabled()) continue;
    out.push_back(reader.check());
    if (out.size() == max_objectives + 1) {
      problems.push_back({objective_draft.values.front().origin,
                          concat({objectives_section, ".", objective_draft.name,
                                  ": is one objective too many: at most ",
                                  std::to_string(max_objectives), " can be enabled"})});
    }
  }
  return out;
}

const std::vector<objective>& built_in_objectives() {
  static const std::vector<objective> all = [] {
    std::vector<objective_drafts::problem> none;
    return objective_drafts().finish(none);
  }();
  return all;
}

std::string objectives_yaml() {
  std::string text =
      concat({"\n# Objectives that the node watches; docs/guides/sla.md explains the fields.\n",
              objectives_section, ":\n"});
  for (const auto& built_in : built_ins()) {
    text += concat({"  # ", built_in.meaning, "\n  ", built_in.name, ":\n"});
    for (const auto& [field, value] : built_in.values) {
      const auto quote = field == "operator" ? "\"" : "";  // a bare > begins a block in YAML
      text += concat({"    ", field, ": ", quote, value, quote, "\n"});
    }
  }
  return text;
}

std::string objectives_page() {
  std::string text = concat(
      {"\n## ", objectives_section,
       "\n\nEach `objectives.<name>` is an objective that the node watches. [sla.md](../guides/sla.md)\n"
       "explains the fields. `enabled: false` disables a built-in objective.\n\n| field | allowed "
       "| meaning |\n|---|---|---|\n"});
  for (const auto& one : fields) {
    text += concat({"| `", one.name, "` | ", one.allowed, " | ", one.meaning, " |\n"});
  }
  return text;
}

}  // namespace troupe
