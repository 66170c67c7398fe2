#include "actors/modules/anomalies/recent_past.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::anomalies {
namespace {

float known_quotient(double amount, double count) {
  return count > 0 && amount >= 0 ? static_cast<float>(amount / count) : recent_past::unknown;
}

double count_up_to(const service_totals& totals, double bound) {
  const auto found = totals.buckets.find(bound);
  return found == totals.buckets.end() ? 0 : found->second;
}

// Interpolates inside a bucket. Above the last finite bound, only that bound is known.
float p99_between(const service_totals& before, const service_totals& after, double timed) {
  if (timed <= 0) return recent_past::unknown;
  const double rank = 0.99 * timed;
  double low_bound = 0;
  double low_count = 0;
  for (const auto& [bound, total] : after.buckets) {
    if (std::isinf(bound)) break;
    const double count = total - count_up_to(before, bound);
    if (count >= rank)
      return static_cast<float>(
          std::lerp(low_bound, bound, (rank - low_count) / (count - low_count)));
    low_bound = bound;
    low_count = count;
  }
  return static_cast<float>(low_bound);
}

recent_past::service_point point_between(const std::optional<service_totals>& before,
                                         const service_totals& after, seconds elapsed) {
  const float queue = after.waiting ? static_cast<float>(*after.waiting) : recent_past::unknown;
  // A total that has fallen was reset, and says nothing about this time.
  if (!before || after.requests < before->requests) return {.queue = queue};
  constexpr double no_bound = std::numeric_limits<double>::infinity();
  const double requests = after.requests - before->requests;
  const double timed = count_up_to(after, no_bound) - count_up_to(*before, no_bound);
  return {.rate = known_quotient(requests, elapsed.count()),
          .errors = known_quotient(after.failures - before->failures, requests),
          .mean_seconds = known_quotient(after.total_seconds - before->total_seconds, timed),
          .p99_seconds = p99_between(*before, after, timed),
          .queue = queue};
}

}  // namespace

void recent_past::add(moment time, seconds elapsed, node_totals totals) {
  admit(totals);
  points_.push_back(
      {.time = time,
       .cores = cpu_seconds_ ? known_quotient(totals.cpu_seconds - *cpu_seconds_, elapsed.count())
                             : unknown,
       .memory_bytes = static_cast<float>(totals.memory_bytes)});
  cpu_seconds_ = totals.cpu_seconds;
  for (auto& [name, service] : services_) {
    const auto found = totals.services.find(name);
    if (found == totals.services.end()) {
      service.points.emplace_back();
      service.last.reset();
    } else {
      service.points.push_back(point_between(service.last, found->second, elapsed));
      service.last = std::move(found->second);
    }
  }
  forget(time);
}

void recent_past::add(mark change) {
  marks_.push_back(std::move(change));
  if (marks_.size() <= max_marks) return;
  std::map<std::string, std::size_t> counts;
  for (const mark& each : marks_) ++counts[each.kind];
  const auto commonest =
      std::ranges::max_element(counts, {}, [](const auto& each) { return each.second; });
  marks_.erase(std::ranges::find(marks_, commonest->first, &mark::kind));
}

void recent_past::admit(const node_totals& totals) {
  // A service that the last reading has neither kept nor omitted had counted nothing by then.
  const bool begins_at_zero = cpu_seconds_ && omitted_ == 0;
  omitted_ = 0;
  for (const auto& [name, service] : totals.services) {
    if (services_.contains(name)) continue;
    if (services_.size() == max_services || name.size() > max_name_bytes) {
      ++omitted_;
      continue;
    }
    service_record& added = services_[name];
    if (begins_at_zero) added.last.emplace();
  }
}

void recent_past::forget(moment now) {
  while (points_.size() > max_points || now - points_.front().time > max_age) points_.pop_front();
  for (auto& [name, service] : services_) {
    while (service.points.size() > points_.size()) service.points.pop_front();
  }
  const auto is_empty = [](const service_point& point) {
    return std::isnan(point.rate) && std::isnan(point.queue);
  };
  std::erase_if(services_, [&](const auto& each) {
    return !each.second.last && std::ranges::all_of(each.second.points, is_empty);
  });
  std::erase_if(marks_, [&](const mark& each) { return now - each.time > max_age; });
}

}  // namespace troupe::anomalies
