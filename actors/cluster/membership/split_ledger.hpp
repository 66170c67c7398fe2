#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::cluster {

/// One incarnation of a member.
struct voter_id {
  std::uint64_t node_id = 0;
  std::uint64_t incarnation = 0;

  [[nodiscard]] bool operator==(const voter_id&) const = default;
};

/// What a member asks of the store when it is in touch with exactly half of its cluster.
struct split_claim {
  voter_id asker = {};
  std::vector<voter_id> own_half = {};  // with the asker
  std::vector<voter_id> other_half = {};
  std::vector<voter_id> to_evict = {};  // of the other half
  std::int64_t time_ms = 0;             // for which the own half wants to go on
};

enum class split_verdict : std::uint8_t {
  denied,
  granted,
  evicted  // The other half has declared the asker down, or is about to.
};

/// What the store remembers of split clusters: which members are *barred* from going on as a half.
///
/// A claim is granted unless a member of its half is barred. It then bars the other half for its time, and those that it
/// evicts for good. So two members that cannot hear each other never both go on, even if they disagree about the rest of the
/// cluster. Node ids are random, so clusters that share a store do not meet here.
class split_ledger {
 public:
  /// Beyond this many bars, the oldest is forgotten.
  static constexpr std::size_t max_bars = 4096;

  /// `stored` is an earlier `text`, or empty.
  explicit split_ledger(const std::string& stored);

  [[nodiscard]] split_verdict decide(const split_claim& claim, std::int64_t now_ms);
  /// A line "NODE_ID INCARNATION END_MS" for each bar.
  [[nodiscard]] std::string text() const;

 private:
  struct bar {
    voter_id voter;
    std::int64_t end_ms = 0;
  };

  /// Returns 0 if it has no bar.
  [[nodiscard]] std::int64_t end_of_bar(const voter_id& voter) const;
  void extend_bar(const voter_id& voter, std::int64_t end_ms);

  std::vector<bar> bars_;  // the oldest first
};

}  // namespace troupe::cluster
