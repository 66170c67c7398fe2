#pragma once

#include <cstdint>
#include <map>
#include <set>

#include <troupe/ids.hpp>

namespace troupe::routing {

/// The slots of one incarnation of a worker. Each attempt takes a slot, so the worker never has
/// more than `depth` jobs in flight.
///
/// An attempt whose job ends before the worker has answered is overdue. It keeps its slot, because
/// the worker may still be running the job. The slot becomes free when the worker answers this
/// attempt or a later one (then the job or its answer was lost). Otherwise one overdue attempt
/// loses its slot each second, a second after it became overdue at the earliest: a worker that lost
/// all its messages gets jobs again, and a worker that hangs gets no more than one job a second.
///
/// Attempts are identified by their `attempt::sequence`. Functions throw `std::logic_error` if more
/// slots would be taken than there are, or more released than are taken.
class worker_slots {
 public:
  explicit worker_slots(std::uint32_t depth) : depth_(depth) {}

  [[nodiscard]] std::uint32_t taken() const noexcept { return taken_; }
  /// The slots of attempts whose jobs are still open.
  [[nodiscard]] std::uint32_t in_use() const noexcept {
    return taken_ - static_cast<std::uint32_t>(overdue_.size());
  }
  [[nodiscard]] std::uint32_t free() const noexcept {
    return full() ? 0 : depth_ - taken_ - inherited_;
  }
  [[nodiscard]] bool full() const noexcept { return taken_ + inherited_ >= depth_; }

  /// The open jobs of the previous incarnation, which may still finish them, keep their slots.
  void inherit(const worker_slots& previous) noexcept {
    inherited_ = previous.inherited_ + previous.in_use();
  }
  void release_inherited() noexcept { inherited_ -= inherited_ > 0 ? 1U : 0U; }

  void take();
  /// Like `take`, also beyond `depth`.
  void overdraw() noexcept { ++taken_; }
  /// Releases the slot of an attempt that is not overdue.
  void release();

  void mark_overdue(std::uint64_t sequence, time_point now);
  /// Releases the slot of an overdue attempt, unless the attempt has already lost it.
  void release_overdue(std::uint64_t sequence);
  /// Releases the slots of overdue attempts that were not sent after `sequence`, which the worker
  /// has answered.
  void release_overdue_until(std::uint64_t sequence);
  /// Releases those of the others, which the worker will skip.
  void release_overdue_after(std::uint64_t sequence);

  /// Takes the slots of the oldest overdue attempts, one for each second that has passed.
  void reclaim_overdue(time_point now);

 private:
  using overdue_map = std::map<std::uint64_t, time_point>;

  void release_range(overdue_map::iterator first, overdue_map::iterator last);

  std::uint32_t depth_;
  std::uint32_t inherited_ = 0;
  std::uint32_t taken_ = 0;  // also by overdue attempts
  // Overdue attempts that still have a slot, with the time at which they became overdue.
  overdue_map overdue_;
  std::set<std::pair<time_point, std::uint64_t>> overdue_by_time_;
  time_point last_reclaim_;
};

}  // namespace troupe::routing
