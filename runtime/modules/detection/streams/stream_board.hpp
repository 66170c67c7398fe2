#pragma once

#include <deque>
#include <mutex>

#include "actors/detection/pipeline.hpp"

namespace troupe::detection {

/// Why a stream has not used something, or not fully.
enum class stream_loss : std::uint8_t {
  unreadable,
  other_event,
  repeated,
  late,
  no_template,
  evicted,
  overrun
};
inline constexpr std::array<std::string_view, 7> stream_loss_names{
    "unreadable", "other_event", "repeated", "late", "no_template", "evicted", "overrun"};

struct stream_counts {
  std::uint64_t records = 0;
  std::uint64_t messages = 0;      // that were checked against the baseline
  std::uint64_t waiting_sets = 0;  // of NetFlow, for their template
  std::array<std::uint64_t, stream_loss_names.size()> losses{};
  std::string last_problem = {};
  std::map<std::string, engine_counts> engines = {};

  std::uint64_t& operator[](stream_loss reason) {
    return losses.at(static_cast<std::size_t>(reason));
  }
};

struct listed_incident {
  incident content;
  std::string input;
  bool is_open = true;
  bool has_alerted = false;  // on this node
};

/// The sums and the latest incidents of all streams of a process. Thread-safe.
class stream_board {
 public:
  static constexpr std::size_t max_incidents = 1000;

  /// Adds what one stream has counted between two of its reports.
  void add_counts(const stream_counts& before, const stream_counts& now);
  void open(listed_incident entry);
  void mark_alerted(const incident& alert, const std::string& input);
  /// Returns whether it has alerted, and has had further flows since the last update.
  bool update(const incident& content, const std::string& input, bool is_open);
  /// Also drops the text of the last rejection, which may quote a record.
  void forget(const erasure& request);

  [[nodiscard]] stream_counts counts() const;
  /// The newest comes first.
  [[nodiscard]] std::deque<listed_incident> incidents() const;

 private:
  [[nodiscard]] listed_incident* find(const incident& content, const std::string& input);

  // A lock, because the threads of NetFlow and Kafka write here, also in `troupe detect`, which has no node.
  mutable std::mutex lock_;
  stream_counts counts_;
  std::deque<listed_incident> incidents_;
  std::map<std::string, listed_incident*> by_name_;  // input and id
};

}  // namespace troupe::detection
