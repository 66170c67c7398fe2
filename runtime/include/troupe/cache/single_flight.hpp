#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>

namespace troupe::cache {

/// Lets only one of several concurrent requesters of the same key compute the result: the leader.
/// The others, its followers, get that result. If the leader gives up or its deadline passes, the
/// follower that came first becomes the leader. The class only decides: the caller passes the time,
/// keeps the requests and answers them.
///
///   lead ----> leader --finish--> every follower gets the result
///                ^
///                | the leader gives up or its deadline passes: the first follower leads
///   follow --> follower
///
/// Followers are not timed out here. The caller removes one that has waited long enough with
/// `leave`, and that requester computes the result itself. So does, at once, a requester that can
/// neither lead nor follow. A follower whose own deadline has passed cannot become the leader: it
/// is dropped without a notification.
class single_flight {
 public:
  struct options {
    std::uint32_t waiting_limit = 4096;  // followers, over all keys
  };

  /// Identifies the caller on whose behalf requesters lead or follow. One caller can have many requesters.
  using caller_id = std::uint64_t;

  /// A follower that has become the leader.
  struct successor {
    std::uint64_t requester = 0;
    std::uint64_t ticket = 0;
  };

  explicit single_flight(options limits) : limits_(limits) {}

  /// Begins a flight that the caller leads until `deadline`. Returns its ticket, which identifies
  /// the leader, is never 0 and never reused. Returns `nullopt` if the key has a leader, or if the
  /// deadline has passed.
  [[nodiscard]] std::optional<std::uint64_t> lead(const content_hash& key, time_point deadline,
                                                  time_point now, caller_id caller = 0);

  /// `requester` waits for the leader of `key`, and can replace it until `deadline`. Returns false
  /// if there is no flight, or if `waiting_limit` followers wait already.
  [[nodiscard]] bool follow(const content_hash& key, std::uint64_t requester, time_point deadline,
                            caller_id caller = 0);

  /// The result is there, and the flight ends. Returns the followers in the order they joined.
  [[nodiscard]] std::vector<std::uint64_t> finish(const content_hash& key);

  /// The leader with this ticket has no result. Returns the new leader; `nullopt` if nobody follows
  /// (the flight ends) or if the ticket does not belong to the current leader.
  [[nodiscard]] std::optional<successor> abandon(const content_hash& key, std::uint64_t ticket,
                                                 time_point now);

  /// `requester` does not wait any longer.
  void leave(const content_hash& key, std::uint64_t requester);

  /// The caller has died. Drops its followers, replaces its leaders, and returns the new ones.
  [[nodiscard]] std::vector<successor> remove_caller(caller_id caller, time_point now);

  /// Replaces the leaders whose deadline has passed, and returns the new ones.
  [[nodiscard]] std::vector<successor> replace_overdue(time_point now);

  [[nodiscard]] std::optional<time_point> next_due() const;
  [[nodiscard]] std::size_t flights() const noexcept { return flights_.size(); }
  [[nodiscard]] std::uint32_t waiting() const noexcept { return waiting_; }

 private:
  struct follower {
    std::uint64_t requester = 0;
    time_point deadline;
    caller_id caller = 0;
  };
  struct flight_state {
    std::uint64_t ticket = 0;
    time_point deadline;   // of the leader
    caller_id caller = 0;  // of the leader
    std::deque<follower> followers;
  };
  using table = std::unordered_map<content_hash, flight_state>;

  std::uint64_t appoint_leader(table::iterator position, time_point deadline);
  std::optional<successor> replace_leader(table::iterator position, time_point now);

  options limits_;
  table flights_;
  std::set<std::tuple<time_point, std::uint64_t, content_hash>> by_deadline_;
  std::uint64_t last_ticket_ = 0;
  std::uint32_t waiting_ = 0;
};

}  // namespace troupe::cache
