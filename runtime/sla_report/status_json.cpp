#include "runtime/sla_report/status_json.hpp"

#include <troupe/support/enum_named.hpp>

#include <nlohmann/json.hpp>

#include <array>

#include "messages/parse_json.hpp"

namespace troupe::sla_report {

namespace {

using nlohmann::json;

constexpr std::uint64_t report_version = 1;  // A report without a version has version 1.

// The time of every status that is read from JSON. Any value will do, because only differences to
// it are written.
constexpr time_point moment_of_reading{std::chrono::hours(24 * 365)};

double seconds(duration span) { return std::chrono::duration<double>(span).count(); }
duration span(double seconds) {
  return std::chrono::duration_cast<duration>(std::chrono::duration<double>(seconds));
}

json optional_seconds(const std::optional<duration>& wait) {
  return wait ? json(seconds(*wait)) : json();
}
json optional_number(const std::optional<double>& value) { return value ? json(*value) : json(); }

json window_of(double long_rate, double short_rate, double factor, bool fires) {
  return {{"long", long_rate}, {"short", short_rate}, {"factor", factor}, {"fires", fires}};
}

json to_json(const objective& objective) {
  json out{{"metric", to_string(objective.metric)},
           {"kind", to_string(objective.kind)},
           {"aggregation", to_string(objective.by)},
           {"operator", to_string(objective.op)},
           {"threshold", objective.threshold},
           {"window_seconds", seconds(objective.window)},
           {"target", objective.target},
           {"says", describe(objective)}};
  if (objective.of) out["of"] = to_string(*objective.of);
  if (objective.by == aggregation::quantile) out["quantile"] = objective.quantile;
  return out;
}

json violations_of(const objective_status& status) {
  auto out = json::array();
  for (const auto& violation : status.violations) {
    out.push_back({{"began_seconds_ago", seconds(status.time - violation.begin)},
                   {"ended_seconds_ago",
                    violation.end ? json(seconds(status.time - *violation.end)) : json()},
                   {"worst", violation.worst}});
  }
  return out;
}

json history_of(const objective_status& status) {
  auto out = json::array();
  for (const auto& interval : status.history) {
    out.push_back({{"seconds_ago", seconds(interval.age)},
                   {"good", interval.good},
                   {"bad", interval.bad},
                   {"worst", optional_number(interval.worst)}});
  }
  return out;
}

json to_json(const objective_status& status) {
  return {{"name", status.definition.name},
          {"objective", to_json(status.definition)},
          {"state", to_string(status.state)},
          {"silent", status.silent},
          {"value", optional_number(status.value)},
          {"good", status.good},
          {"bad", status.bad},
          {"compliance", status.compliance()},
          {"covered_seconds", seconds(status.covered)},
          {"budget_spent", status.budget_spent},
          {"page", window_of(status.page_long, status.page_short, status.definition.page_factor,
                             status.pages)},
          {"ticket", window_of(status.ticket_long, status.ticket_short,
                               status.definition.ticket_factor, status.tickets)},
          {"exhaustion",
           {{"probability", status.exhaustion_probability},
            {"p10_seconds", optional_seconds(status.exhausted_p10)},
            {"p50_seconds", optional_seconds(status.exhausted_p50)},
            {"p90_seconds", optional_seconds(status.exhausted_p90)}}},
          {"samples",
           {{"used", status.samples}, {"missing", status.missing}, {"unusable", status.unusable}}},
          {"violations_total", status.violations_total},
          {"violations", violations_of(status)},
          {"history", history_of(status)}};
}

// ---- Reading. These functions throw an exception that names the key; `read_sla_json` turns it
// into an error.

template <class Word, class Named>
Word word_at(const json& from, const char* key, Named named) {
  const auto found = named(from.at(key).get<std::string>());
  if (!found) throw std::invalid_argument(std::string(key).append(" has an unknown value"));
  return *found;
}

std::optional<objective_state> state_named(std::string_view text) {
  using enum objective_state;
  return enum_named(text, std::array{ok, at_risk, violated});
}

std::optional<double> number_at(const json& from, const char* key) {
  const auto& found = from.at(key);
  return found.is_null() ? std::nullopt : std::optional(found.get<double>());
}

std::optional<duration> wait_at(const json& from, const char* key) {
  const auto found = number_at(from, key);
  return found ? std::optional(span(*found)) : std::nullopt;
}

objective objective_at(const json& from) {
  objective out;
  out.metric = word_at<metric_selector>(from, "metric", parse_selector);
  if (from.contains("of")) out.of = word_at<metric_selector>(from, "of", parse_selector);
  out.kind = word_at<metric_kind>(from, "kind", metric_kind_named);
  out.by = word_at<aggregation>(from, "aggregation", aggregation_named);
  out.op = word_at<comparison>(from, "operator", comparison_named);
  out.quantile = from.value("quantile", out.quantile);
  out.threshold = from.at("threshold").get<double>();
  out.window = span(from.at("window_seconds").get<double>());
  out.target = from.at("target").get<double>();
  return out;
}

objective_status status_at(const json& from) {
  objective_status out;
  out.definition = objective_at(from.at("objective"));
  out.definition.name = from.at("name").get<std::string>();
  out.time = moment_of_reading;
  out.state = word_at<objective_state>(from, "state", state_named);
  out.silent = from.at("silent").get<bool>();
  out.value = number_at(from, "value");
  out.good = from.at("good").get<std::uint64_t>();
  out.bad = from.at("bad").get<std::uint64_t>();
  out.covered = span(from.at("covered_seconds").get<double>());
  out.budget_spent = from.at("budget_spent").get<double>();
  const auto burn = [&](const char* key, double& factor, double& longer, double& shorter,
                        bool& fires) {
    const auto& rates = from.at(key);
    factor = rates.at("factor").get<double>();
    longer = rates.at("long").get<double>();
    shorter = rates.at("short").get<double>();
    fires = rates.at("fires").get<bool>();
  };
  burn("page", out.definition.page_factor, out.page_long, out.page_short, out.pages);
  burn("ticket", out.definition.ticket_factor, out.ticket_long, out.ticket_short, out.tickets);
  const auto& exhaustion = from.at("exhaustion");
  out.exhaustion_probability = exhaustion.at("probability").get<double>();
  out.exhausted_p10 = wait_at(exhaustion, "p10_seconds");
  out.exhausted_p50 = wait_at(exhaustion, "p50_seconds");
  out.exhausted_p90 = wait_at(exhaustion, "p90_seconds");
  const auto& samples = from.at("samples");
  out.samples = samples.at("used").get<std::uint64_t>();
  out.missing = samples.at("missing").get<std::uint64_t>();
  out.unusable = samples.at("unusable").get<std::uint64_t>();
  out.violations_total = from.at("violations_total").get<std::uint64_t>();
  for (const auto& entry : from.at("violations")) {
    objective_violation violation;
    violation.begin = out.time - span(entry.at("began_seconds_ago").get<double>());
    if (const auto ended = wait_at(entry, "ended_seconds_ago")) violation.end = out.time - *ended;
    violation.worst = entry.at("worst").is_null() ? 0 : entry.at("worst").get<double>();
    out.violations.push_back(violation);
  }
  for (const auto& entry : from.at("history")) {
    out.history.push_back({.age = span(entry.at("seconds_ago").get<double>()),
                           .good = entry.at("good").get<std::uint64_t>(),
                           .bad = entry.at("bad").get<std::uint64_t>(),
                           .worst = number_at(entry, "worst")});
  }
  return out;
}

}  // namespace

std::string to_json(const sla_document& document) {
  auto list = json::array();
  for (const auto& one : document.objectives) list.push_back(to_json(one));
  const json out{{"version", report_version},
                 {"node", document.node},
                 {"taken_at", document.taken_at},
                 {"objectives", std::move(list)}};
  return out.dump(1, ' ', false, json::error_handler_t::replace) + "\n";
}

result<sla_document> read_sla_json(std::string_view text, const std::string& name) {
  const std::string complaint = name + ": is no report of objectives as /v1/sla gives it: ";
  const auto parsed = parse_json(text, {.max_values = 1U << 22U});
  if (!parsed) return error{parsed.error().code, complaint + parsed.error().text};
  try {
    const json& from = *parsed;
    if (const auto version = from.value("version", report_version); version > report_version) {
      return error{errc::bad_input, name + ": the report has version " + std::to_string(version) +
                                        ": use the release that wrote it"};
    }
    sla_document out{from.at("node").get<std::string>(), from.at("taken_at").get<double>(), {}};
    for (const auto& one : from.at("objectives")) out.objectives.push_back(status_at(one));
    return out;
  } catch (const std::exception& exception) {  // from the JSON library or `word_at`
    return error{errc::bad_input, complaint + exception.what()};
  }
}

}  // namespace troupe::sla_report
