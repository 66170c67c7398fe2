#pragma once

#include <cstdint>
#include <vector>

#include <troupe/discovery/format.hpp>

namespace troupe::validator {

/// Decides which message types are settled, so that their layout must hold for all their messages.
///
/// `chance_of_unseen` estimates the probability that the next message of a type has another layout.
/// It counts the sizes that occurred once, because a new size may be a new layout. It counts none
/// if the layout has a BER tree or text, which take any size. The types with the smallest
/// probability are settled first, as long as no more than `max_rejected_ratio` of all messages are
/// expected to be rejected although they are genuine. If nearly all messages are BER trees, the types
/// have one layout, so their messages count together and all of these types are settled.
class layout_rules {
 public:
  /// Chosen by measurement on 29 protocols, see "Messages held back" in docs/design/format-inference.md.
  static constexpr double max_rejected_ratio = 0.03;

  explicit layout_rules(const format& format);

  [[nodiscard]] bool is_settled(std::uint32_t type) const { return settled_[type]; }
  /// Whether nearly all messages are one BER tree and nothing else, and so many that this must also hold
  /// for rare and unknown types.
  [[nodiscard]] bool expects_only_trees() const { return expects_only_trees_; }

 private:
  bool expects_only_trees_ = false;
  std::vector<bool> settled_;
};

}  // namespace troupe::validator
