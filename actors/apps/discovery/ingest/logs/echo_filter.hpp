#pragma once

#include <set>

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

/// Drops the second line of a message that a program logs twice. A device may repeat a message, and a response
/// may equal its request. So a line is only dropped if it has no other direction, follows at once, and
///
/// - nearly all lines of its wording repeat a line of another wording or a part of it, or
/// - nearly all lines of the log come in pairs with the same time, to a fraction of a second.
class echo_filter {
 public:
  explicit echo_filter(const record_queue& sample);

  /// Filters the next records of the log in place. The last one is held back until the next call.
  void process(record_queue& records, bool is_last);

  [[nodiscard]] std::uint64_t dropped() const { return dropped_; }

 private:
  [[nodiscard]] bool is_echo(const log_record& record) const;

  std::set<std::size_t> echo_wordings_;
  bool has_pairs_ = false;
  std::optional<log_record> held_;
  bool has_dropped_twin_ = false;  // of `held_`
  std::uint64_t dropped_ = 0;
};

}  // namespace troupe::logs
