#pragma once

#include <troupe/published.hpp>

#include <span>

#include "actors/apps/detection/pipeline.hpp"

namespace troupe::detection {

/// Why a stream has not used something, or not fully.
enum class stream_loss : std::uint8_t {
  unreadable,
  other_event,
  repeated,
  late,
  no_template,
  evicted,
  overrun,
  erased
};
inline constexpr std::array<std::string_view, 8> stream_loss_names{
    "unreadable", "other_event", "repeated", "late", "no_template", "evicted", "overrun", "erased"};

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

using incident_list = std::vector<std::shared_ptr<const listed_incident>>;

/// The sums and the latest incidents of all streams of a process, which their workers publish. Thread-safe.
class stream_board {
 public:
  static constexpr std::size_t max_incidents = 1000;

  /// Adds what one stream has counted between two of its reports.
  void add_counts(const stream_counts& before, const stream_counts& now);
  void open(listed_incident entry);
  void mark_alerted(const incident& alert, const std::string& input);
  /// Returns those that have alerted, and have had further flows since the last update.
  std::vector<const incident*> update(std::span<const incident> contents, const std::string& input,
                                      bool is_open);
  /// Also drops the text of the last rejection, which may quote a record.
  void forget(const erasure& request);

  [[nodiscard]] stream_counts counts() const { return *counts_.get(); }
  /// The newest comes first.
  [[nodiscard]] incident_list incidents() const { return *incidents_.get(); }

 private:
  published<stream_counts> counts_;
  published<incident_list> incidents_;
};

}  // namespace troupe::detection
