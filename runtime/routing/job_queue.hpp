#pragma once

#include <troupe/module/dispatch.hpp>
#include <troupe/module/placement.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <optional>
#include <unordered_map>

namespace troupe::routing {

/// The jobs that wait for a worker. There are two lanes, one for pool workers and one for detached workers. The jobs of a
/// lane leave by their round, and within a round in the order of their admission.
///
/// New jobs are all of the last round, unless callers take turns. Then each caller has one job in a round (Nagle, "On Packet
/// Switches with Infinite Storage", RFC 970), so its own jobs keep their order.
class job_queue {
 public:
  struct entry {
    std::uint64_t round = 0;
    job_key job;
    std::size_t caller = 0;

    friend auto operator<=>(const entry&, const entry&) = default;
  };

  void add(placement lane, job_key job, std::size_t caller = 0) {
    insert(lane, {takes_turns_ ? take_turn(caller, last_round) : last_round, job, caller});
  }
  /// Before all new jobs: first those that an accepted request awaits, and then those that a worker has lost.
  void add_ahead(placement lane, job_key job, bool is_awaited) {
    insert(lane, {is_awaited ? 0U : 1U, job});
  }

  [[nodiscard]] std::optional<job_key> front(placement lane) const {
    if (jobs(lane).empty()) return std::nullopt;
    return jobs(lane).front().job;
  }
  /// Removes the front job of a lane that is not empty.
  void pop(placement lane) {
    if (takes_turns_) round_ = std::max(round_, jobs(lane).front().round);
    jobs_of(lane).pop_front();
  }
  [[nodiscard]] const std::deque<entry>& jobs(placement lane) const {
    return lanes_[index_of(lane)];
  }

  /// Like `remove_if`, for the jobs of one lane up to and with `last`, which must be there.
  template <class Predicate>
  void remove_until(placement lane, job_key last, Predicate predicate) {
    auto& queued = jobs_of(lane);
    const auto found = std::ranges::find(queued, last, &entry::job);
    if (takes_turns_) round_ = std::max(round_, found->round);
    const auto matches = [&](const entry& each) { return predicate(each.job); };
    queued.erase(std::remove_if(queued.begin(), found + 1, matches), found + 1);
  }
  template <class Predicate>
  void remove_if(Predicate predicate) {
    for (auto& queued : lanes_)
      std::erase_if(queued, [&](const entry& each) { return predicate(each.job); });
  }

  /// Also for the jobs that wait. A further call gives callers back the turns of their removed jobs.
  void take_turns();
  /// For an empty queue.
  void end_turns();
  [[nodiscard]] bool takes_turns() const noexcept { return takes_turns_; }
  /// Whether more than one caller has had a turn since the turns began.
  [[nodiscard]] bool is_shared() const noexcept { return is_shared_; }
  /// How many jobs would leave before a new one.
  [[nodiscard]] std::size_t ahead_of(placement lane, std::size_t caller) const;

 private:
  static constexpr std::uint64_t last_round = UINT64_MAX;

  [[nodiscard]] static std::size_t index_of(placement lane) noexcept {
    return lane == placement::pool ? 0 : 1;
  }
  [[nodiscard]] std::deque<entry>& jobs_of(placement lane) { return lanes_[index_of(lane)]; }
  void insert(placement lane, const entry& added);
  [[nodiscard]] std::uint64_t take_turn(std::size_t caller, std::uint64_t max_round);

  std::array<std::deque<entry>, 2> lanes_;
  std::unordered_map<std::size_t, std::uint64_t> latest_rounds_;  // by caller
  std::uint64_t round_ = 1;                                       // that leaves now
  bool takes_turns_ = false;
  bool is_shared_ = false;
};

}  // namespace troupe::routing
