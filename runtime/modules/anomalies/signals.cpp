#include "runtime/modules/anomalies/signals.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <span>
#include <utility>

#include "runtime/modules/anomalies/past_route.hpp"

namespace troupe::anomalies {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using direction = relevance::direction;
using form = reading::form;

// In the order of `signal`. Only what callers suffer from, and what the program has chosen, can be critical.
constexpr std::array<signal_rules, 11> all_rules{{
    {"crashes", {direction::up, 0, 1.5}, severity::critical},
    {"hosts", {direction::down, 0.5, 1}, severity::high},
    {"latency", {direction::up, 0.002, 1.5}, severity::critical},
    {"errors", {direction::up, 0.01, 1.5}, severity::critical},
    {"queue", {direction::up, 10, 2}, severity::critical},
    {"watched", {direction::both, 0, 1}, severity::critical},
    {"rate", {direction::both, 0.5, 1.5}, severity::high},
    {"members", {direction::down, 0.5, 1}, severity::high},
    {"memory", {direction::up, 8 << 20, 1}, severity::high},
    {"cpu", {direction::up, 0.2, 1.5}, severity::high},
    {"open_files", {direction::up, 16, 1.2}, severity::high},
}};

/// Two metrics that count and time the same requests.
struct request_metrics {
  std::string_view counter;
  std::string_view histogram;
  std::string_view outcome_label;
  std::string_view failure;
  std::string (*service_of)(const ClientMetric&);
};

std::string_view label_of(const ClientMetric& sample, std::string_view name) {
  const auto found = std::ranges::find(sample.label, name, &ClientMetric::Label::name);
  return found == sample.label.end() ? std::string_view() : found->value;
}

// Clusters, rollouts and traces call "services/shop/pricing" "shop/pricing".
std::string short_name(std::string_view path) {
  constexpr std::string_view root = "services/";
  return clean_text(path.starts_with(root) ? path.substr(root.size()) : path);
}

// In a cluster, a service "discovery" passes requests on to discovery, which counts them again, and in other
// buckets. So a later source replaces an earlier one.
constexpr std::array<request_metrics, 3> request_sources{{
    {"troupe_service_requests_total", "troupe_service_seconds", "outcome", "failed",
     [](const ClientMetric& sample) { return short_name(label_of(sample, "service")); }},
    {"troupe_recorded_requests_total", "troupe_recorded_request_seconds", "status", "5xx",
     [](const ClientMetric& sample) {
       return concat({label_of(sample, "method"), " ", label_of(sample, "path")});
     }},
    {"troupe_requests_total", "troupe_request_seconds", "outcome", "failed",
     [](const ClientMetric&) { return std::string("discovery"); }},
}};

std::span<const ClientMetric> samples_of(const std::vector<MetricFamily>& metrics,
                                         std::string_view name) {
  const auto found = std::ranges::find(metrics, name, &MetricFamily::name);
  return found == metrics.end() ? std::span<const ClientMetric>() : found->metric;
}

struct request_readings {
  reading failures{.type = form::quotient};
  reading times{.type = form::quotient};
};

std::map<std::string, request_readings> readings_of(const std::vector<MetricFamily>& metrics,
                                                    const request_metrics& source) {
  std::map<std::string, request_readings> services;
  for (const ClientMetric& sample : samples_of(metrics, source.counter)) {
    reading& failures = services[source.service_of(sample)].failures;
    failures.count += sample.counter.value;
    if (label_of(sample, source.outcome_label) == source.failure)
      failures.amount += sample.counter.value;
  }
  for (const ClientMetric& sample : samples_of(metrics, source.histogram)) {
    reading& times = services[source.service_of(sample)].times;
    times.amount += sample.histogram.sample_sum;
    times.count += static_cast<double>(sample.histogram.sample_count);
  }
  return services;
}

void read_requests(const std::vector<MetricFamily>& metrics, const reading_visitor& visit) {
  std::map<std::string, request_readings> services;
  for (const request_metrics& source : request_sources) {
    for (const auto& [service, sums] : readings_of(metrics, source)) {
      if (sums.failures.count > 0) services[service] = sums;
    }
  }
  for (const auto& [service, sums] : services) {
    visit(identity_of(signal::rate, service), {form::rate, sums.failures.count});
    visit(identity_of(signal::errors, service), sums.failures);
    visit(identity_of(signal::latency, service), sums.times);
  }
}

void read_routers(const std::vector<MetricFamily>& metrics, const reading_visitor& visit) {
  // The routers of all versions of a service count together.
  const auto sums_of = [&](std::string_view metric, bool is_counter) {
    std::map<std::string, double> sums;
    for (const ClientMetric& sample : samples_of(metrics, metric)) {
      const std::string_view router = label_of(sample, "router");
      sums[short_name(router.substr(0, router.find('@')))] +=
          is_counter ? sample.counter.value : sample.gauge.value;
    }
    return sums;
  };
  auto waiting = sums_of("troupe_router_waiting", false);
  auto crashes = sums_of("troupe_router_crashes_total", true);
  for (const auto& [service, jobs] : sums_of("troupe_router_jobs_total", true)) {
    if (jobs <= 0) continue;
    visit(identity_of(signal::queue, service), {form::level, waiting[service]});
    visit(identity_of(signal::crashes, service), {form::rate, crashes[service]});
  }
}

std::map<std::string, service_totals> totals_of(const std::vector<MetricFamily>& metrics,
                                                const request_metrics& source) {
  std::map<std::string, service_totals> services;
  for (const ClientMetric& sample : samples_of(metrics, source.counter)) {
    service_totals& sums = services[source.service_of(sample)];
    sums.requests += sample.counter.value;
    if (label_of(sample, source.outcome_label) == source.failure)
      sums.failures += sample.counter.value;
  }
  for (const ClientMetric& sample : samples_of(metrics, source.histogram)) {
    service_totals& sums = services[source.service_of(sample)];
    sums.total_seconds += sample.histogram.sample_sum;
    for (const ClientMetric::Bucket& bucket : sample.histogram.bucket)
      sums.buckets[bucket.upper_bound] += static_cast<double>(bucket.cumulative_count);
  }
  return services;
}

}  // namespace

node_totals read_totals(const std::vector<MetricFamily>& metrics) {
  node_totals out;
  for (const ClientMetric& sample : samples_of(metrics, "process_resident_memory_bytes"))
    out.memory_bytes = sample.gauge.value;
  for (const ClientMetric& sample : samples_of(metrics, "process_cpu_seconds_total"))
    out.cpu_seconds = sample.counter.value;
  for (const request_metrics& source : request_sources) {
    for (auto& [name, totals] : totals_of(metrics, source)) {
      if (totals.requests > 0 || !out.services.contains(name))
        out.services[name] = std::move(totals);
    }
  }
  for (const ClientMetric& sample : samples_of(metrics, "troupe_router_waiting")) {
    const std::string_view router = label_of(sample, "router");
    const auto found = out.services.find(short_name(router.substr(0, router.find('@'))));
    if (found == out.services.end()) continue;
    found->second.waiting = found->second.waiting.value_or(0) + sample.gauge.value;
  }
  std::erase_if(out.services, [](const auto& each) {
    return each.second.requests <= 0 && each.second.waiting.value_or(0) <= 0;
  });
  return out;
}

const signal_rules& rules_of(signal kind) noexcept {
  return all_rules[static_cast<std::size_t>(kind)];
}

series_identity identity_of(signal kind, const std::string& service) {
  series_identity out{.name = {}, .kind = kind, .service = service};
  if (!service.empty()) out.labels.emplace("service", service);
  out.name = series_name(rules_of(kind).name, out.labels);
  return out;
}

void read_own_signals(const std::vector<MetricFamily>& metrics, const reading_visitor& visit) {
  for (const ClientMetric& sample : samples_of(metrics, "process_resident_memory_bytes"))
    visit(identity_of(signal::memory), {form::level, sample.gauge.value});
  for (const ClientMetric& sample : samples_of(metrics, "process_cpu_seconds_total"))
    visit(identity_of(signal::cpu), {form::rate, sample.counter.value});
  for (const ClientMetric& sample : samples_of(metrics, "process_open_fds"))
    visit(identity_of(signal::open_files), {form::level, sample.gauge.value});
  read_requests(metrics, visit);
  read_routers(metrics, visit);
}

void read_cluster_signals(const cluster_view& view, const reading_visitor& visit) {
  if (view.address.empty()) return;
  double members = 0;
  std::map<std::string, double> hosts;
  for (const cluster_member& member : view.members) {
    const double is_up = member.state == member_state::up ? 1 : 0;
    members += is_up;
    for (const std::string& service : member.services) {
      if (service != past_service) hosts[clean_text(service)] += is_up;
    }
  }
  visit(identity_of(signal::members), {form::level, members});
  for (const auto& [service, count] : hosts)
    visit(identity_of(signal::hosts, service), {form::level, count});
}

void read_watched(const MetricFamily& metric, const reading_visitor& visit) {
  for (const ClientMetric& sample : metric.metric) {
    const auto report = [&](std::string_view suffix, const reading& found) {
      series_identity series{
          .name = {}, .metric = metric.name, .service = short_name(label_of(sample, "service"))};
      for (const auto& [name, value] : sample.label) series.labels.emplace(name, clean_text(value));
      series.name = series_name(concat({metric.name, suffix}), series.labels);
      visit(std::move(series), found);
    };
    const auto report_observations = [&](const auto& observed) {
      const auto count = static_cast<double>(observed.sample_count);
      report("", {form::quotient, observed.sample_sum, count});
      report("_count", {form::rate, count});
    };
    switch (metric.type) {
      case prometheus::MetricType::Counter: report("", {form::rate, sample.counter.value}); break;
      case prometheus::MetricType::Histogram: report_observations(sample.histogram); break;
      case prometheus::MetricType::Summary: report_observations(sample.summary); break;
      default: report("", {form::level, sample.gauge.value});
    }
  }
}

}  // namespace troupe::anomalies
