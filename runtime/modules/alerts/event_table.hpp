#pragma once

#include <troupe/alerts.hpp>

#include <mutex>

#include "actors/modules/alerts/rule_state.hpp"

namespace troupe::alerts {

/// The events that code has raised, for as long as they last. Each name and level has its own limit, so a
/// flood of low events keeps no critical one out. Thread-safe.
class event_table {
 public:
  static constexpr std::size_t max_kinds = 256;
  static constexpr std::size_t max_of_kind = 1000;

  [[nodiscard]] error raise(const alert_event& event);
  /// No evaluation would see further events, so `raise` rejects them with `stopping`.
  void close();
  /// Begins an evaluation. The time of new events starts now, so each is seen at least once. After an
  /// evaluation that has not ended, `expires` must be false.
  void advance(time_point now, bool expires = true);
  /// With `includes_new`, it also has the events that were raised since `advance`.
  [[nodiscard]] finding_map findings(const rule& definition, bool includes_new = false) const;
  /// Drops the events for which `is_removed(labels, detail)` is true.
  void remove_if(const auto& is_removed) {
    const std::lock_guard hold(lock_);
    for (auto& [kind, lasting] : kinds_)
      std::erase_if(lasting,
                    [&](const auto& each) { return is_removed(each.first, each.second.detail); });
  }

 private:
  struct entry {
    std::string detail = {};
    std::optional<duration> lasts = {};  // is set if it was raised since the last evaluation began
    std::optional<time_point> until = {};  // is not set before its first evaluation
  };

  mutable std::mutex lock_;  // because `raise` says at once, on any thread, whether there is room
  std::map<std::pair<std::string, event_level>, std::map<label_map, entry>> kinds_;
  bool is_closed_ = false;
};

}  // namespace troupe::alerts
