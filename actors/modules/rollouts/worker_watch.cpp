#include "actors/modules/rollouts/worker_watch.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace troupe::rollouts {
namespace {

// A cache that is filling slows down. Of the rate in the first third of the window, this much is left in the last.
constexpr double min_steady_ratio = 0.8;

double seconds_in(store_time time) { return std::chrono::duration<double>(time).count(); }

std::uint64_t excess_over(std::uint64_t value, std::uint64_t base) {
  return value - std::min(value, base);
}

std::uint64_t increase_to(std::uint64_t value, std::optional<std::uint64_t>& earlier) {
  return excess_over(value, std::exchange(earlier, value).value_or(value));
}

}  // namespace

void memory_trend::add(store_time now, std::uint64_t resident_bytes) {
  if (points_.empty()) first_ = now;
  points_.push_back({now, static_cast<double>(resident_bytes)});
  const store_time window = std::min((now - first_) / 2, max_window);
  while (now - points_.front().time > window) points_.pop_front();
}

memory_trend::slope memory_trend::current() const {
  constexpr std::size_t parts = 4;
  if (points_.size() < parts) return {};
  std::array<point, parts> lowest{};  // with the time at which each part begins
  for (std::size_t index = points_.size(); index-- > 0;) {
    point& part = lowest.at(index * parts / points_.size());
    const point& each = points_[index];
    part = {each.time, part.bytes > 0 ? std::min(part.bytes, each.bytes) : each.bytes};
  }
  const auto rate = [&](std::size_t from, std::size_t to) {
    return (lowest.at(to).bytes - lowest.at(from).bytes) /
           seconds_in(lowest.at(to).time - lowest.at(from).time);
  };
  if (lowest[3].bytes - lowest[1].bytes < min_rise_bytes) return {};
  return {.bytes_per_second = rate(1, 3),
          .is_steady = points_.back().time - first_ >= min_steady_age && rate(0, 1) > 0 &&
                       std::min(rate(1, 2), rate(2, 3)) >= min_steady_ratio * rate(0, 1)};
}

bool worker_watch::is_due(store_time now) const {
  using std::chrono::seconds;
  return std::chrono::floor<seconds>(now) > std::chrono::floor<seconds>(report_.seen);
}

void worker_watch::add(store_time now, const sample& active, const sample& canary) {
  count(report_.active, active_, active, now);
  count(report_.canary, canary_, canary, now);
  report_.growth = follow_memory(canary.usage.value_or(worker_usage{}), now);
  report_.seen = now;
}

void worker_watch::count(arm_workers& arm, counters& earlier, const sample& current,
                         store_time now) const {
  arm.calls += increase_to(current.calls, earlier.calls);
  arm.resident_bytes = 0;
  arm.is_elsewhere = current.is_elsewhere;
  if (!current.usage) return;
  const double seconds = earlier.crashes ? seconds_in(now - report_.seen) : 0;
  const std::uint64_t crashes = increase_to(current.usage->independent_crashes, earlier.crashes);
  arm.crashes += crashes;
  if (crashes > 0) arm.last_crash = now;
  for (const process_memory& process : current.usage->processes) {
    arm.process_seconds += seconds;
    arm.resident_bytes += process.resident_bytes;
    arm.max_growth_bytes =
        std::max(arm.max_growth_bytes, excess_over(process.resident_bytes, process.ready_bytes));
  }
}

std::optional<memory_growth> worker_watch::follow_memory(const worker_usage& canary,
                                                         store_time now) {
  std::map<std::uint64_t, memory_trend> earlier = std::exchange(trends_, {});
  memory_growth out{.seconds_left = std::numeric_limits<double>::max()};
  for (const process_memory& process : canary.processes) {
    memory_trend& trend = trends_[process.id] = std::move(earlier[process.id]);
    trend.add(now, process.resident_bytes);
    const auto [rate, is_steady] = trend.current();
    if (rate <= 0) continue;
    out.bytes_per_second += rate;
    if (canary.max_process_bytes > 0) {
      const auto room =
          static_cast<double>(excess_over(canary.max_process_bytes, process.resident_bytes));
      out.seconds_left = std::min(out.seconds_left, room / rate);
    }
    const std::uint64_t gained = excess_over(process.resident_bytes, process.ready_bytes);
    if (gained < out.bytes) continue;
    out.bytes = gained;
    out.is_steady = is_steady;
  }
  if (out.bytes_per_second <= 0) return std::nullopt;
  out.seconds_left =
      std::min(out.seconds_left, static_cast<double>(canary.free_bytes) / out.bytes_per_second);
  return out;
}

}  // namespace troupe::rollouts
