#include "runtime/modules/alerts/rule_settings.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/modules/alerts/fields.hpp"
#include "runtime/shared/reserved_names.hpp"

namespace troupe::alerts {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t max_rules = 256;
// In the order of their enumerations.
constexpr std::array<const char*, 5> source_fields{"metric", "objective", "anomaly", "health",
                                                   "event"};
constexpr std::array<std::string_view, 6> aggregation_words{"value", "rate", "increase",
                                                            "ratio", "mean", "quantile"};

metric_selector selector_in(field_reader& fields, const std::string& field) {
  const auto selector = parse_selector(fields.text(field));
  if (!selector) fields.reject(field, "expected a metric like name or name{label=\"value\"}");
  return selector.value_or(metric_selector{});
}

metric_query query_in(field_reader& fields) {
  using enum rule_aggregation;
  metric_query query{.metric = selector_in(fields, "metric"), .by = fields.list("by")};
  if (!fields.text("of").empty()) query.of = selector_in(fields, "of");
  const rule_aggregation without_of = fields.has("quantile") ? quantile : value;
  query.aggregation = static_cast<rule_aggregation>(
      fields.choice("aggregation", {aggregation_words.begin(), aggregation_words.end()},
                    static_cast<std::size_t>(query.of ? ratio : without_of)));
  query.quantile = fields.number("quantile", query.quantile, 0.001, 0.99999);
  query.window = fields.time("window", query.window, 1s, 24h);
  query.min_events = fields.number("min_events", query.min_events, 1, 1e12);
  if (query.aggregation != value && query.of.has_value() != (query.aggregation == ratio))
    fields.reject("of", "a ratio needs it, a value may have it, and no other aggregation");
  if (query.aggregation == value && fields.has("window"))
    fields.reject("window",
                  "the present value has none; add an aggregation such as rate or increase");
  if (query.aggregation != quantile && fields.has("quantile"))
    fields.reject("quantile", "it belongs to the aggregation quantile");
  if (query.aggregation < ratio && fields.has("min_events"))
    fields.reject("min_events", "it belongs to the aggregations ratio, mean and quantile");
  if (query.by.size() > max_labels || !std::ranges::all_of(query.by, is_free_label)) {
    fields.reject(
        "by", "expected up to 4 names of labels, but not alertname, severity, cluster or overflow");
  }
  return query;
}

void read_condition(field_reader& fields, rule& out) {
  const auto is_given = [&](const char* field) { return !fields.text(field).empty(); };
  if (std::ranges::count_if(source_fields, is_given) != 1)
    fields.reject("", "give one of the fields metric, objective, anomaly, health and event");
  const auto index = std::ranges::find_if(source_fields, is_given) - source_fields.begin();
  out.source = static_cast<rule_source>(index % std::ssize(source_fields));
  if (out.source == rule_source::metric) {
    out.query = query_in(fields);
    fields.require("threshold");
    out.threshold = fields.number("threshold", 0, -1e300, 1e300);
    using enum comparison;
    out.op = fields.named("operator", std::array{at_least, at_most, equal, above, below}, above);
    out.fires_when_missing = fields.choice("when_missing", {"report", "fire"}, 0) == 1;
    out.explained_by = fields.text("explained_by");
    return;
  }
  out.pattern = fields.text(source_fields.at(static_cast<std::size_t>(out.source)));
  if (out.pattern.find(", ") != std::string::npos)
    fields.reject("",
                  "a rule selects by one name, in which a star stands for any text, not by a list");
  out.threshold = static_cast<double>(fields.choice("threshold", states_of(out.source), 0));
  if (out.source == rule_source::anomaly)
    out.min_confidence = fields.number("min_confidence", 0, 0, 1);
}

rule rule_in(const std::string& name, field_reader& fields) {
  rule out{.name = name};
  read_condition(fields, out);
  out.pending_for = fields.time("for", out.pending_for, 0s, 24h);
  out.keep_firing = fields.time("keep_firing", out.keep_firing, 0s, 24h);
  out.severity = fields.named("severity", all_severities, out.severity);
  out.summary = bounded_text(fields.text("summary"));
  out.group = bounded_label(fields.text("group", name));
  if (out.group.empty()) fields.reject("group", "it is empty");
  out.inhibited_by = fields.list("inhibited_by");
  out.is_resolved_by_person = fields.choice("resolved_by", {"condition", "person"}, 0) == 1;
  return out;
}

result<std::map<std::string, field_map>> declared_fields(
    std::span<const module_declaration* const> modules, const alerts_settings& settings) {
  std::map<std::string, field_map> all;
  std::map<std::string, field_map> yielding;
  std::map<std::string, field_map> built_in;  // These yield to `yielding` as well.
  for (const module_declaration* module : modules) {
    for (const alert_declaration& declared : module->alerts) {
      field_map fields(declared.values.begin(), declared.values.end());
      fields.emplace("summary", declared.meaning);
      const bool is_new = module->is_built_in && !reserved::alerts.contains(declared.name);
      auto& others = declared.yields ? yielding : all;
      if ((is_new ? built_in : others).emplace(declared.name, std::move(fields)).second) continue;
      return error{errc::bad_config, concat({"module ", in_quotes(module->name), ": the alert ",
                                             in_quotes(declared.name), " exists; rename one"})};
    }
  }
  yielding.merge(built_in);
  std::erase_if(yielding, [&](const auto& named) {
    return std::ranges::any_of(source_fields, [&](const char* field) {
      return settings.rules.contains(concat({named.first, ".", field}));
    });
  });
  all.merge(yielding);
  return all;
}

// Rules that inhibit each other in a circle would all be muted.
error check_inhibitions(std::vector<rule> open, const std::map<std::string, field_map>& all,
                        const alerts_settings& settings) {
  for (const rule& each : open) {
    // A default may name the rule of a module that this program does not have.
    if (!settings.rules.contains(concat({each.name, ".inhibited_by"}))) continue;
    for (const std::string& cause : each.inhibited_by) {
      if (all.contains(cause)) continue;
      return {errc::bad_config, concat({"alerts.rules.", each.name,
                                        ".inhibited_by: there is no rule ", in_quotes(cause)})};
    }
  }
  const auto is_open = [&](const std::string& name) {
    return std::ranges::count(open, name, &rule::name) > 0;
  };
  const auto is_free = [&](const rule& each) {
    return std::ranges::none_of(each.inhibited_by, is_open);
  };
  while (!open.empty()) {
    const auto found = std::ranges::find_if(open, is_free);
    if (found == open.end()) {
      return {errc::bad_config, concat({"alerts.rules: inhibited_by forms a circle among ",
                                        join(open, ", ", &rule::name)})};
    }
    open.erase(found);
  }
  return {};
}

}  // namespace

std::vector<std::string_view> states_of(rule_source source) {
  switch (source) {
    case rule_source::objective: return {"at_risk", "violated"};
    case rule_source::event:
    case rule_source::anomaly: return {"low", "medium", "high", "critical"};
    case rule_source::health: return {"degraded", "unhealthy"};
    case rule_source::metric: break;
  }
  return {};
}

result<std::vector<rule>> rules_in(const alerts_settings& settings,
                                   std::span<const module_declaration* const> modules) {
  const auto declared = declared_fields(modules, settings);
  if (!declared) return declared.error();
  auto all = fields_by_name("alerts.rules", settings.rules);
  if (!all) return all.error();
  for (const auto& [name, fields] : *declared) (*all)[name].insert(fields.begin(), fields.end());
  if (all->size() > max_rules)
    return error{errc::bad_config, "alerts.rules: there are 256 rules at most"};
  std::vector<rule> enabled;
  for (const auto& [name, values] : *all) {
    field_reader fields(concat({"alerts.rules.", name}), values);
    const bool is_enabled = fields.flag("enabled", true);
    rule added = rule_in(name, fields);
    if (auto problem = fields.finish()) return problem;
    added.is_default =
        declared->contains(name) && !settings.rules.contains(concat({name, ".metric"}));
    if (is_enabled) enabled.push_back(std::move(added));
  }
  if (auto problem = check_inhibitions(enabled, *all, settings)) return problem;
  return enabled;
}

std::string measure_text(const metric_query& query) {
  std::string metrics = concat(
      {to_string(query.metric), query.of ? " / " : "", query.of ? to_string(*query.of) : ""});
  if (query.aggregation == rule_aggregation::value) return metrics;
  const bool is_quantile = query.aggregation == rule_aggregation::quantile;
  return concat({aggregation_words.at(static_cast<std::size_t>(query.aggregation)),
                 is_quantile ? " " : "", is_quantile ? exact_number(query.quantile) : "", " of ",
                 metrics, " over ", duration_text(query.window)});
}

std::string condition_text(const rule& definition) {
  if (definition.source == rule_source::metric) {
    return concat({measure_text(definition.query), " ", to_string(definition.op), " ",
                   exact_number(definition.threshold)});
  }
  return concat(
      {source_fields.at(static_cast<std::size_t>(definition.source)), " ", definition.pattern,
       " >= ", states_of(definition.source).at(static_cast<std::size_t>(definition.threshold))});
}

}  // namespace troupe::alerts
