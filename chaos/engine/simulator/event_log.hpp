#pragma once

#include <troupe/ids.hpp>
#include <troupe/support/mix.hpp>

#include <cstdint>

namespace troupe::chaos {

/// Counts the events of a run and hashes them. Equal hashes mean equal runs.
class event_log {
 public:
  /// An actor handles a message.
  void add(std::uint64_t actor, time_point time) noexcept {
    ++events_;
    hash_ = mix(hash_ ^ actor, static_cast<std::uint64_t>(time.time_since_epoch().count()));
  }
  /// Includes anything else in the hash.
  void add_to_hash(std::uint64_t value) noexcept { hash_ = mix(hash_, value); }

  [[nodiscard]] std::uint64_t events() const noexcept { return events_; }
  [[nodiscard]] std::uint64_t hash() const noexcept { return hash_; }

 private:
  std::uint64_t events_ = 0;
  std::uint64_t hash_ = 0;
};

}  // namespace troupe::chaos
