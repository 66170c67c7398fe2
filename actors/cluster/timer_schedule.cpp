#include "actors/cluster/timer_schedule.hpp"

#include <troupe/time_limit.hpp>

#include <algorithm>

namespace troupe::cluster {
namespace {

constexpr std::uint32_t timers_version = 1;

}  // namespace

void timer_schedule::set(const std::string& key, time_point due) {
  if (const auto former = by_key_.extract(key)) by_time_.erase({former.mapped(), key});
  if (due == time_point::max()) return;
  by_key_.emplace(key, due);
  by_time_.emplace(due, key);
}

std::optional<std::string> timer_schedule::next(time_point now) {
  if (by_time_.empty() || by_time_.begin()->first > now) return std::nullopt;
  std::string key = by_time_.begin()->second;
  set(key, time_point::max());
  return key;
}

time_point first_due(const detail::key_timers& timers) {
  time_point due = time_point::max();
  for (const auto& [name, timer] : timers) due = std::min(due, timer.due);
  return due;
}

std::string encode_timers(const detail::key_timers& timers, const cluster_context& context) {
  if (timers.empty()) return {};
  wire::KeyTimers out;
  out.set_version(timers_version);
  for (const auto& [name, timer] : timers) {
    wire::KeyTimers::Timer& added = *out.add_timers();
    added.set_name(name);
    added.set_due_ms(std::chrono::ceil<std::chrono::milliseconds>(timer.due.time_since_epoch() +
                                                                  context.wall_clock_offset)
                         .count());
    added.set_request(timer.request);
  }
  return out.SerializeAsString();
}

result<detail::key_timers> decode_timers(const std::string& bytes, const cluster_context& context) {
  wire::KeyTimers stored;
  if (!stored.ParseFromString(bytes) || stored.version() > timers_version_with_outbox)
    return error{errc::bad_config, "the timers of the key are damaged, or of a newer release"};
  detail::key_timers out;
  for (const wire::KeyTimers::Timer& timer : stored.timers()) {
    const time_limit left = std::chrono::duration<double, std::milli>(
        static_cast<double>(timer.due_ms()) - static_cast<double>(context.wall_clock_ms()));
    out[timer.name()] = {context.now + left.value, timer.request()};
  }
  return out;
}

}  // namespace troupe::cluster
