#include "runtime/telemetry/open_metrics.hpp"

#include <prometheus/text_serializer.h>

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <sstream>

namespace troupe::telemetry {
namespace {

using prometheus::MetricFamily;
using prometheus::MetricType;

std::string escaped_help(std::string_view help) {
  std::string out;
  for (const char c : help) {
    if (c == '\\' || c == '"' || c == '\n') out += '\\';
    out += c == '\n' ? 'n' : c;
  }
  return out;
}

// The family of a counter is named without "_total". One that cannot be has no type.
std::string head_of(const MetricFamily& family, const std::vector<MetricFamily>& all) {
  constexpr std::string_view suffix = "_total";
  std::string_view name = family.name;
  std::string_view type = "unknown";
  if (family.type == MetricType::Gauge) type = "gauge";
  if (family.type == MetricType::Histogram) type = "histogram";
  if (family.type == MetricType::Summary) type = "summary";
  if (family.type == MetricType::Counter && name.ends_with(suffix)) {
    const std::string_view stem = name.substr(0, name.size() - suffix.size());
    if (std::ranges::count(all, stem, &MetricFamily::name) == 0) {
      name = stem;
      type = "counter";
    }
  }
  return concat(
      {"# HELP ", name, " ", escaped_help(family.help), "\n# TYPE ", name, " ", type, "\n"});
}

/// One for each bucket, in the order of their lines.
std::vector<std::string> exemplars_of(const MetricFamily& family, const exemplar_table& table) {
  std::vector<std::string> out;
  for (const prometheus::ClientMetric& series : family.metric) {
    double above = -1;
    for (const auto& bucket : series.histogram.bucket) {
      out.push_back(table.text_for(family.name, series, above, bucket.upper_bound));
      above = bucket.upper_bound;
    }
  }
  return out;
}

}  // namespace

void exemplar_table::add(const tracing::span& kept) {
  const tracing::operation& source = *kept.source;
  if (source.histogram.empty()) return;
  const double seconds = std::chrono::duration<double>(kept.elapsed()).count();
  const std::lock_guard hold(lock_);
  auto series = series_.find(std::tie(source.histogram, source.label.first, source.label.second));
  if (series == series_.end())
    series = series_.try_emplace({source.histogram, source.label.first, source.label.second}).first;
  series->second[std::ilogb(seconds * seconds)] = {kept.trace, seconds, kept.end};
}

void exemplar_table::remove(const std::set<std::string>& label_values) {
  const std::lock_guard hold(lock_);
  std::erase_if(series_,
                [&](const auto& entry) { return label_values.contains(std::get<2>(entry.first)); });
}

std::string exemplar_table::text_for(const std::string& histogram,
                                     const prometheus::ClientMetric& series, double above,
                                     double up_to) const {
  if (series.label.size() != 1) return {};
  const std::lock_guard hold(lock_);
  const auto found = series_.find(std::tie(histogram, series.label[0].name, series.label[0].value));
  if (found == series_.end()) return {};
  const exemplar* latest = nullptr;
  for (const auto& [size, candidate] : found->second) {
    const bool fits = candidate.seconds > above && candidate.seconds <= up_to;
    if (fits && (latest == nullptr || candidate.time > latest->time)) latest = &candidate;
  }
  if (latest == nullptr) return {};
  return concat({" # {trace_id=\"", to_string(latest->trace), "\",span_id=\"",
                 hex_number(latest->trace.position.span, 16), "\"} ", exact_number(latest->seconds),
                 " ", fixed_number(std::chrono::duration<double>(latest->time).count(), 3)});
}

std::string open_metrics_text(const std::vector<MetricFamily>& families,
                              const exemplar_table& exemplars) {
  std::string out;
  for (const MetricFamily& family : families) {
    out += head_of(family, families);
    std::stringstream samples;
    prometheus::TextSerializer().Serialize(samples,
                                           {{family.name, "", family.type, family.metric}});
    const std::vector<std::string> suffixes = exemplars_of(family, exemplars);
    const std::string bucket_name = concat({family.name, "_bucket{"});
    std::size_t bucket = 0;
    for (std::string line; std::getline(samples, line);) {
      if (line.starts_with('#')) continue;
      out += line;
      if (line.starts_with(bucket_name) && bucket < suffixes.size()) out += suffixes[bucket++];
      out += '\n';
    }
  }
  return out.append("# EOF\n");
}

}  // namespace troupe::telemetry
