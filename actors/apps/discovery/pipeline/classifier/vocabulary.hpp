#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/features.hpp"

namespace troupe::classifier {

/// Identifies a pattern: all features of one group that occur in exactly the same training flows.
/// Linear and counting models cannot tell such features apart, so the models keep one row for all
/// of them. This loses no information and needs about nine times fewer rows.
using pattern_id = std::uint32_t;

inline constexpr pattern_id no_pattern = 0xffffffffU;

/// Maps features to patterns. Features that training has not seen map to `no_pattern`.
class vocabulary {
 public:
  struct entry {
    feature_key key = 0;
    pattern_id pattern = 0;

    friend bool operator==(const entry&, const entry&) = default;
  };

  vocabulary() = default;
  /// `entries` must be sorted by key, and no key may occur twice.
  explicit vocabulary(std::vector<entry> entries);

  [[nodiscard]] pattern_id find(feature_key key) const noexcept;
  [[nodiscard]] std::span<const entry> entries() const noexcept { return entries_; }

 private:
  std::vector<entry> entries_;
  // Indexed by the upper 16 bits of a key: the index of the first entry with these bits.
  std::vector<std::uint32_t> prefix_offsets_;
};

/// The features of one flow, by feature group.
using flow_features = std::array<std::vector<feature_key>, feature_group_count>;

/// A pattern during training: the number of its features and the flows that have them.
struct learnt_pattern {
  feature_group group = feature_group::anchored;
  std::uint32_t feature_count = 0;
  std::vector<std::uint32_t> flows;  // indices into the training flows, ascending
};

/// Says whether a feature that exactly these flows have is worth keeping.
using pattern_filter = std::function<bool(std::span<const std::uint32_t> flows)>;

struct learnt_vocabulary {
  vocabulary vocab;
  std::vector<learnt_pattern> patterns;
};

[[nodiscard]] learnt_vocabulary learn_vocabulary(std::span<const flow_features> flows,
                                                 const pattern_filter& is_kept = {});

}  // namespace troupe::classifier
