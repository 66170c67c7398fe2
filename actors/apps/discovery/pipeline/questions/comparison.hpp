#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/questions/contrast.hpp"

namespace troupe::questions {

constexpr std::uint32_t max_searched_bytes = 2048;

/// Returns true once a search should end early. Its result is then incomplete.
using cancellation = std::function<bool()>;

/// The messages that the recordings have of one group, one recording after the other.
struct joined_recordings {
  traffic_group group;
  std::vector<std::size_t> recording_of;  // by message

  void add(const traffic_group& capture, std::size_t recording);
};

/// Bytes, a field or whole messages that may tell states apart.
struct difference {
  field_hint field;
  bool can_be_hinted = true;
  value_path path = {};
  contrast change = {};
  std::vector<std::string> values = {};  // by state
  /// Which messages of the type carry it, such as "byte 1 & 0x07 is 0x04 or 0x05". Empty means all.
  std::string condition = {};
  std::string role = {};  // "checksum", "sequence" or "timestamp" if the bytes seem to be that
  std::vector<std::uint8_t> example = {};    // a message that shows it
  std::vector<std::uint8_t> neighbour = {};  // the message of the reference that is most like it
  std::size_t group = 0;
  double score = 0;  // 0..1, its part of the odds of all candidates and of chance
};

/// Ranks what tells the states of an experiment apart. Add each group, and then ask for the ranking.
/// Inferred types and fields add ways to read the messages, whose bytes are searched in any case.
class comparison {
 public:
  /// From this score on, the first difference is sure.
  static constexpr double sure_score = 0.9;

  /// `message_counts` has the messages of each recording, in all groups.
  comparison(experiment recordings, std::vector<std::size_t> message_counts)
      : recordings_(std::move(recordings)), message_counts_(std::move(message_counts)) {}

  void add(std::size_t group, const joined_recordings& captures, const parsed_traffic& traffic,
           const cancellation& is_cancelled = {});

  /// The best difference comes first. Checksums, counters and clocks without other evidence are left out.
  [[nodiscard]] std::vector<difference> ranking() const;
  [[nodiscard]] const std::vector<difference>& set_aside() const { return set_aside_; }

 private:
  experiment recordings_;
  std::vector<std::size_t> message_counts_;
  std::vector<difference> differences_;
  std::vector<difference> set_aside_;
  std::size_t restless_bytes_ = 0;  // those that move within a class and state
};

}  // namespace troupe::questions
