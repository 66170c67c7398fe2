#include "runtime/sla_report/prometheus_rules.hpp"

#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <set>

#include "actors/sla/burn_rate.hpp"

namespace troupe::sla_report {

namespace {

constexpr std::string_view bad_series = "troupe:objective_bad";
constexpr std::string_view share_series = "troupe:objective_bad_share:";

std::string prom_duration(duration span) {
  return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(span).count()) + "s";
}

std::string label_of(const objective& objective) {
  return "{objective=\"" + objective.name + "\"}";
}

std::string sum_of(std::string_view function, const metric_selector& selector, duration range) {
  std::string text = "sum by (instance) (";
  text += function;
  text += "(" + to_string(selector) + "[" + prom_duration(range);
  return text + "]))";
}

metric_selector series_of(const metric_selector& selector, std::string_view suffix) {
  auto out = selector;
  out.name += suffix;
  return out;
}

// The shortest range that surely contains two scrapes at the usual interval of 15 s.
constexpr duration scrape_range = std::chrono::minutes(1);

/// Returns an expression for the value of the indicator at one evaluation.
std::string value_of(const objective& objective) {
  switch (objective.by) {
    case aggregation::value: return "sum by (instance) (" + to_string(objective.metric) + ")";
    case aggregation::rate: return sum_of("rate", objective.metric, scrape_range);
    case aggregation::ratio:
      return sum_of("increase", objective.metric, scrape_range) + " / (" +
             sum_of("increase", *objective.of, scrape_range) + " > 0)";
    case aggregation::quantile: {
      if (objective.kind == metric_kind::summary) {
        auto selector = objective.metric;
        selector.labels.emplace_back("quantile", exact_number(objective.quantile));
        return "max by (instance) (" + to_string(selector) + ")";
      }
      std::string text = "histogram_quantile(" + exact_number(objective.quantile);
      text += ", sum by (instance, le) (rate(" + to_string(series_of(objective.metric, "_bucket"));
      return text + "[" + prom_duration(scrape_range) + "])))";
    }
    case aggregation::share: break;  // counts events and has no value
  }
  return {};
}

// Returns an expression that is 1 if the slice is bad and 0 if not: it applies the opposite of the
// objective's comparison.
std::string is_bad(const objective& objective) {
  const auto opposite = [&]() -> std::string_view {
    switch (objective.op) {
      case comparison::at_least: return "<";
      case comparison::at_most: return ">";
      case comparison::equal: return "!=";
      case comparison::above: return "<=";
      case comparison::below: return ">=";
    }
    return "";
  }();
  std::string text = "(" + value_of(objective) + ") ";
  text += opposite;
  text += " bool " + exact_number(objective.threshold);
  return text;
}

std::string bad_share(const objective& objective, duration window) {
  if (objective.by != aggregation::share) {
    std::string text = "avg_over_time(";
    text += bad_series;
    return text + label_of(objective) + "[" + prom_duration(window) + "])";
  }
  if (objective.kind == metric_kind::counter) {
    return "1 - " + sum_of("increase", objective.metric, window) + " / (" +
           sum_of("increase", *objective.of, window) + " > 0)";
  }
  auto good = series_of(objective.metric, "_bucket");
  good.labels.emplace_back("le", exact_number(objective.threshold));
  return "1 - " + sum_of("increase", good, window) + " / (" +
         sum_of("increase", series_of(objective.metric, "_count"), window) + " > 0)";
}

/// Returns a YAML block scalar, in which quotes need no escapes.
std::string text_block(std::string_view key, const std::string& text, std::string_view indent) {
  std::string out(indent);
  out += key;
  out += ": >-\n";
  out += indent;
  out += "  ";
  out += text;
  return out + "\n";
}

void add_record(const std::string& series, const objective& objective,
                const std::string& expression, std::string& out) {
  out += "      - record: " + series + "\n";
  out += text_block("expr", expression, "        ");
  out += "        labels:\n          objective: " + objective.name + "\n";
}

std::string share_over(duration window) {
  return std::string(share_series).append(prom_duration(window));
}

// `increase` needs at least two scrapes in its range.
duration range_of(const objective& objective, duration window) {
  return objective.by == aggregation::share ? std::max(window, scrape_range) : window;
}

void add_alert(const objective& objective, std::string_view severity,
               const sla::burn_windows& windows, std::string& out) {
  const auto burns = [&](duration window) {
    return share_over(range_of(objective, window)) + label_of(objective) + " > " +
           exact_number(windows.factor) + " * (1 - " + exact_number(objective.target) + ")";
  };
  out += "      - alert: TroupeObjectiveBurns\n";
  out += text_block("expr", burns(windows.long_window) + " and " + burns(windows.short_window),
                    "        ");
  out += "        labels:\n          objective: " + objective.name + "\n          severity: ";
  out += severity;
  out += "\n        annotations:\n";
  std::string summary = objective.name;
  summary += ": the error budget of " + describe(objective);
  summary += " burns more than " + exact_number(windows.factor) + " times as fast as it may";
  out += text_block("summary", summary, "          ");
}

}  // namespace

std::string prometheus_rules(const std::vector<objective>& objectives) {
  std::string out =
      "# Burn rates of Troupe's objectives and their alerts. Made by `troupe sla rules`; "
      "docs/guides/sla.md "
      "says more.\ngroups:\n";
  for (const auto& objective : objectives) {
    const auto page = sla::page_windows(objective);
    const auto ticket = sla::ticket_windows(objective);
    out += "  - name: troupe_objective_" + objective.name + "\n    interval: 10s\n    rules:\n";
    if (objective.by != aggregation::share) {
      add_record(std::string(bad_series), objective, is_bad(objective), out);
    }
    std::set<duration> ranges;
    for (const auto& pair : {page, ticket}) {
      ranges.insert(range_of(objective, pair.long_window));
      ranges.insert(range_of(objective, pair.short_window));
    }
    for (const auto range : ranges) {
      add_record(share_over(range), objective, bad_share(objective, range), out);
    }
    add_alert(objective, "page", page, out);
    add_alert(objective, "ticket", ticket, out);
  }
  return out;
}

}  // namespace troupe::sla_report
