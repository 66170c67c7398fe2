#pragma once

#include <string>
#include <vector>

#include "actors/cluster/cluster_context.hpp"

namespace troupe::cluster {

/// The requests that one stored key has yet to deliver. They are stored with its timers.
class key_outbox {
 public:
  static constexpr std::uint32_t max_depth = 64;
  static constexpr duration send_time = std::chrono::seconds(10);

  struct pending {
    wire::KeyTimers::Send send;
    time_point due = {};
    std::uint32_t failures = 0;
    bool is_open = false;
  };

  /// `timers_row` is one that `decode_timers` accepts. Positions begin with the fencing number, so they grow over
  /// all claims of the key, also after it was erased.
  key_outbox(const std::string& timers_row, std::uint64_t fencing);

  /// Returns why these cannot be added by a request to which `depth` sends have led.
  [[nodiscard]] error check(const std::vector<detail::key_send>& sends, std::uint32_t depth,
                            std::uint32_t max_size) const;
  /// They leave only after `confirm`.
  void add(std::vector<detail::key_send> sends, std::uint32_t depth);
  void clear() noexcept { pending_.clear(); }
  /// Returns what a commit appends to the encoded timers.
  [[nodiscard]] std::string take_encoded();
  void confirm() noexcept { confirmed_ = last_position_; }

  /// The first request for each receiver, unless it is open. They are valid until one is added or removed.
  [[nodiscard]] std::vector<pending*> heads();
  void remove(std::uint64_t position);
  /// Returns how often it has failed.
  std::uint32_t postpone(std::uint64_t position, time_point now);

  /// When the key must be looked at, also if it has left the memory by then.
  [[nodiscard]] time_point next_due(time_point now) const;
  [[nodiscard]] bool has_unsaved_removals() const noexcept { return has_unsaved_removals_; }
  [[nodiscard]] bool is_idle() const noexcept { return pending_.empty() && !has_unsaved_removals_; }
  [[nodiscard]] std::size_t bytes() const;

 private:
  std::vector<pending> pending_;
  std::uint64_t last_position_;
  std::uint64_t confirmed_;
  bool has_unsaved_removals_ = false;
};

/// The error of a handler that sends although its service has no outbox.
[[nodiscard]] error missing_outbox();

}  // namespace troupe::cluster
