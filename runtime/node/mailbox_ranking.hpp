#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::detail {

/// An actor for which messages wait.
struct ranked_mailbox {
  std::string_view kind;  // "key", "spawned", "service" or "actor"
  std::string path;       // in the supervision tree; of its service, if it is a key
  std::string key = {};
  std::string_view state = {};  // of a key
  std::uint64_t length = 0;
};

/// Keeps the longest of the mailboxes that it is shown. Of equally long ones, the first stay.
class mailbox_ranking {
 public:
  explicit mailbox_ranking(std::size_t max_size) : max_size_(max_size) {}

  /// `describe` returns the `ranked_mailbox`. It is called only for one that is among the longest so far.
  template <class Describe>
  void offer(std::uint64_t length, const Describe& describe) {
    if (length == 0) return;
    ++nonempty_;
    messages_ += length;
    const bool is_full = longest_.size() == max_size_;
    if (is_full && (longest_.empty() || length <= longest_.back().length)) return;
    if (is_full) longest_.pop_back();
    const auto position =
        std::ranges::upper_bound(longest_, length, std::greater(), &ranked_mailbox::length);
    longest_.insert(position, describe())->length = length;
  }

  /// The longest first.
  [[nodiscard]] const std::vector<ranked_mailbox>& longest() const noexcept { return longest_; }
  /// These two count all that were offered.
  [[nodiscard]] std::uint64_t nonempty() const noexcept { return nonempty_; }
  [[nodiscard]] std::uint64_t messages() const noexcept { return messages_; }

 private:
  std::size_t max_size_;
  std::vector<ranked_mailbox> longest_;
  std::uint64_t nonempty_ = 0;
  std::uint64_t messages_ = 0;
};

}  // namespace troupe::detail
