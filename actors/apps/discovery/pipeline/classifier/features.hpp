#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

namespace troupe::classifier {

/// The families of features (docs/design/classifier.md, "Recipe"). They depend on payload and its length only.
enum class feature_group : std::uint8_t {
  anchored,  // 1 to 8 bytes at a fixed offset of the flow's first message
  paired,    // two of the first ten bytes
  word,      // a word of text, in any case
  line,      // in text: the pattern and the end of the first line, and the first word of each line
  length,    // the length of a message, or the position of an integer that may give it
  shape,     // which bytes of a range are zero, small or large
  bits,      // some bits of one of the first four bytes
  trigram,   // three bytes anywhere in the first 48
};

inline constexpr std::size_t feature_group_count = 8;

/// The hash of a feature: of its group, position and value. It is never 0.
using feature_key = std::uint32_t;

/// A feature that a person can check by looking at some bytes of a message.
struct visible_feature {
  feature_key key = 0;
  feature_group group = feature_group::anchored;
  std::size_t message = 0;
  std::size_t offset = 0;
  std::span<const std::uint8_t> bytes;
};

/// Every `stride`-th of `width` bytes from `offset` on.
struct feature_extent {
  std::size_t offset = 0;
  std::size_t width = 0;
  std::size_t stride = 1;
};

/// One occurrence of a feature, and the bytes that it was made from.
struct feature_origin {
  feature_key key = 0;
  feature_group group = feature_group::anchored;
  std::size_t message = 0;
  feature_extent extent;
};

/// Collects the distinct features of one flow, message by message. Reuse one set for many flows: it
/// keeps its memory and soon stops allocating.
class feature_set {
 public:
  feature_set();
  /// Appends every occurrence of a feature to `origins`, which must outlive the set.
  explicit feature_set(std::vector<feature_origin>& origins) : feature_set() {
    origins_ = &origins;
  }

  void restart();

  /// Adds the features of one message, given its first bytes and its full length on the wire.
  void add_message(std::span<const std::uint8_t> bytes, std::uint32_t wire_bytes);

  /// The keys in the order in which they were added, so keys added since an earlier call are a
  /// suffix.
  [[nodiscard]] std::span<const feature_key> keys(feature_group group) const noexcept {
    return keys_[static_cast<std::size_t>(group)];
  }

  /// They refer to the bytes of the messages.
  [[nodiscard]] std::span<const visible_feature> visible() const noexcept { return visible_; }

 private:
  /// Returns whether the feature is new.
  bool add(feature_group group, std::uint64_t position, std::uint64_t value, feature_extent extent);
  bool insert(feature_group group, feature_key key);
  /// Notes where the latest feature of a group can be seen in the current message.
  void mark_visible(feature_group group, std::size_t offset, std::size_t width);
  void add_values();
  void add_shapes();
  void add_lengths(std::uint32_t wire_bytes);
  void add_words(std::size_t min_letters);
  void add_lines();

  std::span<const std::uint8_t> message_;
  std::size_t message_index_ = 0;
  std::array<std::vector<feature_key>, feature_group_count> keys_;
  std::vector<visible_feature> visible_;
  std::vector<feature_key> seen_;  // a hash table with open addressing; 0 marks a free slot
  std::size_t seen_count_ = 0;
  std::vector<feature_origin>* origins_ = nullptr;
};

/// Returns whether the first 16 bytes are text.
[[nodiscard]] bool begins_with_text(std::span<const std::uint8_t> bytes);

}  // namespace troupe::classifier
