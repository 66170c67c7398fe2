#pragma once

#include <troupe/log.hpp>

#include <functional>

#include "chaos/engine/simulator/simulation.hpp"
#include "chaos/engine/system/system_under_test.hpp"

namespace troupe::chaos {

/// The log output of a simulated node. It shows each line to `on_line`, keeps nothing, and behaves like a full or slow disk on
/// request. While `waiting_limit` lines are waiting, new lines are lost.
class modelled_disk final : public log_sink, public disk_controls {
 public:
  modelled_disk(const simulation& simulation, std::uint32_t waiting_limit)
      : simulation_(simulation), waiting_limit_(waiting_limit) {}

  [[nodiscard]] bool wants(log_level level) const noexcept override {
    return level >= log_level::info;
  }
  void write(log_level level, std::string_view event, std::span<const log_field> fields,
             const log_context&) noexcept override {
    if (on_line) on_line(level, event, fields);
    if (on_full_) return on_full_();
    const auto cost = write_cost_ ? write_cost_() : duration{0};
    const auto backlog = std::max(busy_until_ - simulation_.now(), duration{0});
    if (cost > duration{0} && backlog / cost >= waiting_limit_) return;
    busy_until_ = simulation_.now() + backlog + cost;
  }

  void fill(std::function<void()> on_full) override { on_full_ = std::move(on_full); }
  void slow(std::function<duration()> write_cost) override { write_cost_ = std::move(write_cost); }

  std::function<void(log_level, std::string_view event, std::span<const log_field>)> on_line;

 private:
  const simulation& simulation_;
  std::int64_t waiting_limit_;
  time_point busy_until_;
  std::function<void()> on_full_;         // empty unless writes fail
  std::function<duration()> write_cost_;  // empty if writes take no time
};

}  // namespace troupe::chaos
