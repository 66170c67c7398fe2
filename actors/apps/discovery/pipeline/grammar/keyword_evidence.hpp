#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/message_frame.hpp"
#include "actors/apps/discovery/pipeline/grammar/partition.hpp"

namespace troupe::grammar {

/// How alike two messages are, as the mean over some pairs.
struct likeness {
  float pairs = 0;  // fraction of all compared pairs
  float same_size = 0;
  float size_ratio = 0;
  float same_flow = 0;
  float same_direction = 0;
  float same_bytes_before = 0;  // of the candidate
  float same_bytes_behind = 0;
  float same_classes_behind = 0;
};

/// The input of the keyword network for one candidate. A *group* consists of the messages that agree in
/// the keywords chosen so far.
struct keyword_evidence {
  column own;
  protocol_features protocol;
  std::array<float, 3> round{};
  std::array<float, 3> source{};      // a byte, the direction, the length
  std::array<float, 3> near_start{};  // in bytes on two scales, and in varying bytes
  float is_eligible = 0;
  float is_chosen = 0;
  float is_in_frame = 0;  // a part of a length, of the checksum, or of a BER tree and no tag
  float is_ber_tag = 0;
  float increments = 0;
  float changes_in_flow = 0;
  float fixed_by_flow = 0;  // how much more often it agrees within a flow than between flows
  float log_flows = 0;
  float gives_size = 0;  // fraction of the messages whose size it gives, with one constant added
  std::array<float, 2> log_groups{};    // without and with the candidate
  std::array<float, 2> size_entropy{};  // within the groups, without and with the candidate
  float single_messages = 0;  // fraction of the messages that would be alone in their group
  float split_groups = 0;
  float split_messages = 0;
  float added_entropy = 0;
  float entropy_beside_size = 0;  // what it adds to the groups and the size
  float entropy_beside_direction = 0;
  float implies_groups = 0;
  float repeats_earlier_byte = 0;   // an earlier byte gives the same groups
  float gain = 0;                   // see `layout_description::gain`
  float relative_gain = 0;          // to that of the best candidate
  std::array<likeness, 2> pairs{};  // within a group, with different and with equal values
};

struct keyword_candidate {
  keyword key;
  partition groups;  // with this keyword; without messages if it is not eligible
  double gain = 0;
};

/// The candidates for the next keyword: the first bytes in their order, the direction and the length.
struct keyword_round {
  std::vector<std::uint32_t> messages;  // their indices in the traffic group
  partition groups;
  std::vector<keyword_candidate> candidates;
  std::vector<keyword_evidence> evidence;  // by candidate

  /// The lengths of the sequences for the network. Only the bytes are neighbours of each other.
  [[nodiscard]] std::vector<std::uint32_t> sequences() const {
    return {static_cast<std::uint32_t>(candidates.size() - 2), 1, 1};
  }
};

/// Prepares the rounds of one search for keywords. The arguments must outlive it.
class keyword_rounds {
 public:
  keyword_rounds(const sample_list& samples, const message_frame& frame, std::size_t max_messages);

  /// `groups` are those of the last keyword in `chosen`, and ignored in the first round.
  [[nodiscard]] keyword_round prepare(std::span<const keyword> chosen,
                                      const partition& groups) const;

 private:
  void add_byte(std::uint32_t offset, std::optional<std::uint32_t> tree_begin);
  /// `groups_beside` has the entropies of the groups together with the size, and with the direction.
  void describe_split(keyword_evidence& out, const partition& groups, const partition& split,
                      std::array<double, 2> groups_beside) const;
  void compare_pairs(keyword_round& round) const;

  const sample_list& samples_;
  const message_frame& frame_;
  scope_list bodies_;
  layout_description layout_;
  partition sizes_;
  partition directions_;
  partition flows_;
  keyword_round first_;  // with what is the same in all rounds, and each candidate's own values
};

}  // namespace troupe::grammar
