#pragma once

#include <algorithm>
#include <utility>

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// Compares the size of each echo reply of a flow with that of its request, among the latest eight.
/// `tag` is the identifier and the sequence number, which a reply repeats.
class echo_pairs {
 public:
  void add_request(std::uint32_t tag, std::uint32_t bytes) {
    std::shift_right(requests_.begin(), requests_.end(), 1);
    requests_.front() = request{tag, bytes};
  }

  /// Some programs give all requests one tag. A reply then may mirror any of them.
  void add_reply(std::uint32_t tag, std::uint32_t bytes) {
    const auto has_tag = [&](const std::optional<request>& each) {
      return each && each->first == tag;
    };
    const bool is_paired = std::ranges::any_of(requests_, has_tag);
    ++(is_paired ? paired_ : unpaired_);
    if (is_paired && std::ranges::count(requests_, std::optional(request{tag, bytes})) == 0) ++odd_;
  }

  /// Returns the number of replies that differ, or `missing` unless most had a request.
  [[nodiscard]] float odd_replies() const {
    return paired_ > unpaired_ ? static_cast<float>(odd_) : missing;
  }

 private:
  using request = std::pair<std::uint32_t, std::uint32_t>;  // its tag and its bytes

  std::array<std::optional<request>, 8> requests_;  // the latest first
  std::uint32_t paired_ = 0;
  std::uint32_t unpaired_ = 0;
  std::uint32_t odd_ = 0;
};

}  // namespace troupe::detection
