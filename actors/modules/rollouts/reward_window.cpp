#include "actors/modules/rollouts/reward_window.hpp"

namespace troupe::rollouts {

void reward_window::add_call(request_id id, std::uint64_t unit, std::uint32_t arm, time_point now) {
  if (waiting_calls_ >= max_calls || serial_of_call_.contains(id)) return;
  const std::uint64_t next_serial = first_serial_ + open_.size();
  std::uint64_t serial = next_serial;
  if (unit != 0) {
    if (serial_of_unit_.size() >= max_keys && !serial_of_unit_.contains(unit)) return;
    serial = serial_of_unit_.try_emplace(unit, next_serial).first->second;
  }
  if (serial < first_serial_) return;
  if (serial == next_serial) open_.push_back({.arm = arm, .due = now + wait_});
  open_[serial - first_serial_].calls.push_back(id);
  serial_of_call_.emplace(id, serial);
  ++waiting_calls_;
}

bool reward_window::add_reward(request_id id, double value) {
  const auto found = serial_of_call_.extract(id);
  if (found.empty()) return false;
  open_unit& unit = open_[found.mapped() - first_serial_];
  unit.sum += value;
  ++unit.rewards;
  return true;
}

std::optional<reward_window::closed_unit> reward_window::take_due(time_point now) {
  if (open_.empty() || open_.front().due > now) return std::nullopt;
  const open_unit& unit = open_.front();
  closed_unit out{unit.arm};
  if (unit.rewards > 0) out.mean = unit.sum / unit.rewards;
  for (const request_id id : unit.calls) serial_of_call_.erase(id);
  waiting_calls_ -= unit.calls.size();
  open_.pop_front();
  ++first_serial_;
  return out;
}

}  // namespace troupe::rollouts
