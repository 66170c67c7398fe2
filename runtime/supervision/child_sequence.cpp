#include "runtime/supervision/child_sequence.hpp"

#include <algorithm>
#include <utility>

namespace troupe::supervision {

using phase = child_lifecycle::phase;

child_key child_sequence::add(child_spec spec) {
  ++last_key_.value;
  children_.emplace(last_key_, std::move(spec));
  unsettled_.insert(last_key_);
  return last_key_;
}

child_lifecycle* child_sequence::find(child_key key) {
  const auto found = children_.find(key);
  if (found == children_.end()) return nullptr;
  unsettled_.insert(key);
  return &found->second;
}

const child_lifecycle* child_sequence::find(child_key key) const {
  const auto found = children_.find(key);
  return found == children_.end() ? nullptr : &found->second;
}

void child_sequence::start_waiting(time_point now, commands& out) {
  bool predecessor_pending = false;
  for (const child_key key : unsettled_) {
    child_lifecycle& child = children_.at(key);
    const bool ordered =
        restarts_group(strategy_) || (!child.has_run() && strategy_ == strategy::one_for_one);
    const bool blocked = ordered && predecessor_pending;
    if (child.current() == phase::waiting && child.due() <= now && !blocked) {
      out.emplace_back(start{key, child.start()});
    }
    const bool pending = child.current() == phase::waiting || child.current() == phase::starting;
    predecessor_pending = predecessor_pending || (ordered && pending);
  }
}

bool child_sequence::stop_down_to(child_key lowest, time_point now, commands& out) {
  for (auto entry = children_.rbegin(); entry != children_.rend() && entry->first >= lowest;
       ++entry) {
    auto& [key, child] = *entry;
    if (!child.is_alive()) continue;
    if (!child.is_leaving()) {
      child.stop(now);
      unsettled_.insert(key);
      out.emplace_back(stop{key});
    }
    return false;
  }
  return true;
}

void child_sequence::kill_overdue(time_point now, commands& out) {
  std::erase_if(unsettled_, [this](child_key key) { return is_settled(key); });
  for (const child_key key : unsettled_) {
    child_lifecycle& child = children_.at(key);
    if (child.current() != phase::stopping || child.due() > now) continue;
    child.kill();
    out.emplace_back(kill{key});
  }
}

void child_sequence::await_restart(child_key lowest) {
  for (auto entry = children_.lower_bound(lowest); entry != children_.end(); ++entry) {
    auto& child = entry->second;
    const bool stays_ended =
        child.current() == phase::ended && child.spec().restart == restart_type::temporary;
    if (!stays_ended) child.wait_until({});
    unsettled_.insert(entry->first);
  }
}

void child_sequence::cancel_starts() {
  for (const child_key key : unsettled_) {
    child_lifecycle& child = children_.at(key);
    if (child.current() == phase::waiting) child.retire();
  }
}

bool child_sequence::is_settled(child_key key) const {
  const phase current = children_.at(key).current();
  return current == phase::running || current == phase::ended;
}

bool child_sequence::all_settled() const {
  return std::ranges::all_of(unsettled_, [this](child_key key) { return is_settled(key); });
}

bool child_sequence::all_significant_ended() const {
  return std::all_of(children_.begin(), children_.end(), [](const auto& entry) {
    return !entry.second.spec().significant || entry.second.current() == phase::ended;
  });
}

time_point child_sequence::next_due(time_point now) const {
  auto next = time_point::max();
  for (const child_key key : unsettled_) {
    const child_lifecycle& child = children_.at(key);
    // A child that still waits after its pause waits for another child, not for a time.
    const bool pauses = child.current() == phase::waiting && child.due() > now;
    if (pauses || child.current() == phase::stopping) next = std::min(next, child.due());
  }
  return next;
}

}  // namespace troupe::supervision
