#include "runtime/modules/anomalies/files/range_query.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <nlohmann/json.hpp>
#include <set>

namespace troupe::anomalies {
namespace {

using nlohmann::json;

std::string name_in(const json& series) {
  std::map<std::string, std::string> labels = series.at("metric");
  const auto metric = labels.extract("__name__");
  return clean_text(series_name(metric ? metric.mapped() : "value", labels));
}

// Values are strings, since JSON has no number for "NaN" and "+Inf".
std::optional<double> sample_value(const json& pair) {
  if (!pair.is_array() || pair.size() != 2 || !pair[0].is_number() ||
      std::abs(pair[0].get<double>()) > recording::max_seconds)
    return std::nullopt;
  if (pair[1].is_number()) return pair[1].get<double>();
  if (!pair[1].is_string()) return std::nullopt;
  const std::string_view text = pair[1].get_ref<const std::string&>();
  return parse_number<double>(text.substr(text.starts_with('+') ? 1 : 0));
}

/// Each point gets a row of its own.
error read_samples(const json& series, const std::string& name, recording& out) {
  if (series.contains("value"))
    return {errc::bad_input, "it is the result of an instant query; ask /api/v1/query_range"};
  if (series.contains("histograms")) {
    out.notes.push_back(
        fmt::format("the histograms of {} are not used; query a quantile of them", name));
    if (!series.contains("values")) return {};
  }
  std::vector<recorded_point> points;
  for (const json& pair : series.at("values")) {
    const std::optional<double> value = sample_value(pair);
    if (!value) {
      return {errc::bad_input,
              fmt::format("sample {} of {} is {}; expected [seconds since 1970, \"number\"]",
                          points.size() + 1, name, tables::quoted_cell(pair.dump()))};
    }
    points.push_back({out.seconds.size(), *value});
    out.seconds.push_back(pair[0]);
  }
  out.series.push_back({name, std::move(points)});
  return {};
}

void join_equal_times(recording& out) {
  std::vector<double> times = out.seconds;
  std::ranges::sort(times);
  times.erase(std::unique(times.begin(), times.end()), times.end());
  for (recorded_series& series : out.series) {
    std::erase_if(series.points,
                  [](const recorded_point& point) { return !std::isfinite(point.value); });
    for (recorded_point& point : series.points)
      point.row = static_cast<std::size_t>(std::ranges::lower_bound(times, out.seconds[point.row]) -
                                           times.begin());
    std::ranges::stable_sort(series.points, {}, &recorded_point::row);
  }
  out.seconds = std::move(times);
}

result<recording> read_response(const json& response) {
  if (response.contains("error"))
    return error{errc::bad_input,
                 fmt::format("the query has failed: {:.300}", response["error"].dump())};
  const json& data = response.contains("data") ? response["data"] : response;
  const json& matrix = data.is_array() ? data : data.at("result");
  if (matrix.size() > recording::max_series)
    return error{errc::too_large,
                 fmt::format("more than {} series; narrow the query", recording::max_series)};
  recording out;
  if (response.contains("warnings"))
    out.notes.push_back(fmt::format("Prometheus warns: {:.300}", response["warnings"].dump()));
  std::set<std::string> names;
  for (const json& series : matrix) {
    std::string name = name_in(series);
    while (!names.insert(name).second) name += fmt::format(" ({})", names.size() + 1);
    if (auto problem = read_samples(series, name, out)) return problem;
  }
  if (out.seconds.empty())
    return error{errc::bad_input, "the query has found no samples that are numbers"};
  join_equal_times(out);
  return out;
}

}  // namespace

bool is_json(std::string_view text) {
  text = trimmed(text);
  return trimmed(text.substr(text.starts_with('[') ? 1 : 0)).starts_with('{');
}

result<recording> read_range_query(std::string_view text) try {
  if (auto excess = check_json_limits(text, {.max_depth = 16, .max_values = 1U << 23U}))
    return excess;
  return read_response(json::parse(text));
} catch (const json::exception& failure) {
  const std::string_view reason = failure.what();
  return error{
      errc::bad_input,
      concat(
          {"it is not the JSON of a Prometheus range query, of CloudWatch or of a list of records:",
           reason.substr(reason.find(']') + 1, 300)})};
}

}  // namespace troupe::anomalies
