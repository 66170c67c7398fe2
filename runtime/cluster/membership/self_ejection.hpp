#pragma once

#include <set>
#include <string>

#include "actors/cluster/membership/membership.hpp"

namespace troupe::cluster {

/// Decides when this node gives up a singleton or its keys of a service, because it alone fails their calls. It withdraws
/// the offer of a singleton or of stored keys. To the members of all releases that is a removed service, so they take
/// the state from the store. Keys in memory are handed over; see `Offer.ejected`.
///
///   serving -- `min_failures` in a row --> failing -- it goes on, and `has_relief` --> ejected
///     ^  ^                                    |                                           |
///     |  '----------- any success ------------'                                           |
///     '------------------------ the rest is over, or the relief ends ---------------------'
///
/// A member that has been failing says so in its heartbeats, until a success or for `memory_time`. Meanwhile no other
/// has relief. So a fault that all share moves nothing, and one that follows the state does not drive it around.
class self_ejection {
 public:
  static constexpr std::size_t min_failures = 5;  // of different keys, if it has keys
  static constexpr int witness_intervals = 5;     // for the others to report the same fault
  /// The rest doubles with each ejection within `memory_time` of the last rest, up to that time.
  static constexpr duration first_rest = std::chrono::seconds(30);
  static constexpr duration memory_time = std::chrono::minutes(10);

  self_ejection(wire::Offer offer, const cluster_context& context, membership& members)
      : offer_(std::move(offer)), context_(context), members_(members) {}

  struct watched_call {
    std::uint64_t serial = 0;
    bool counts_failure = false;
  };

  /// Both are for each call to a singleton.
  [[nodiscard]] watched_call record_start(const wire::Call& call);
  void record_end(const watched_call& call, const wire::Reply& reply);

  /// These are for keys, whose messages do not pass the cluster's actor. `subject` is the hash of the key.
  void record_success();
  void record_failure(std::uint64_t subject);
  /// Returns a time if the ejection waits only for the messages that were running then. `set_early_calls` must follow.
  [[nodiscard]] std::optional<time_point> ask_for_early_calls();
  void set_early_calls(time_point failing_since, std::uint64_t count);

  /// To be called at least once in each interval. Returns whether `is_ejected` has changed.
  [[nodiscard]] bool review();

  [[nodiscard]] bool is_ejected() const noexcept { return is_ejected_; }
  [[nodiscard]] bool reports_failure() const noexcept { return context_.now < report_end_; }

 private:
  [[nodiscard]] bool has_relief() const;
  [[nodiscard]] bool has_failed_alone() const;

  const wire::Offer offer_;
  const cluster_context& context_;
  membership& members_;
  std::set<std::uint64_t> failures_;  // since the last success; at most `min_failures`
  std::uint64_t last_serial_ = 0;
  std::uint64_t open_calls_ = 0;
  // Of the calls that were open when it began to be failing. A long one may hold up all others, and yet succeed.
  std::uint64_t last_early_serial_ = 0;
  std::uint64_t open_early_calls_ = 0;
  time_point failing_since_;
  time_point next_question_;  // `time_point::max()` while one is open
  time_point last_failure_;
  time_point alone_since_;  // since when it has been failing, with relief
  time_point report_end_;
  time_point rest_end_;
  duration rest_{0};
  bool is_ejected_ = false;
};

}  // namespace troupe::cluster
