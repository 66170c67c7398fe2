#pragma once

#include <troupe/worker.hpp>

#include <functional>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

namespace troupe::detail {

/// Open calls that the watchdog may have to end. Most have their response before it looks, and cost a few pointers.
/// It sorts each of the others once, so no check walks all calls. Its owner has the lock.
///
///   add -> unsorted -> sorted -> ended        `remove` takes a call out in each of these phases
class deadline_list {
 public:
  using callback = std::move_only_function<void(any_result)>;

  /// It must not move between `add` and `remove`. An ended one has lost its callback.
  struct entry {
    callback done = {};
    time_point deadline = {};
    bool is_admitted = false;  // see `call_origin`
    entry* next = nullptr;
    entry** link = nullptr;  // the pointer to it, while it is unsorted
    std::multimap<time_point, entry*>::iterator position =
        {};  // after that; `end()` once it has ended
  };

  deadline_list() = default;
  deadline_list(const deadline_list&) = delete;
  deadline_list& operator=(const deadline_list&) = delete;

  void add(entry& call) noexcept {
    call.link = std::exchange(end_, &call.next);
    *call.link = &call;
  }
  void remove(entry& call) { call.link != nullptr ? unlink(call) : remove_sorted(call); }
  [[nodiscard]] std::size_t ended() const noexcept { return ended_; }

  /// Ends the calls whose deadline is not after `latest_deadline`, and passes their callbacks to `respond`. Returns the
  /// earliest deadline of the others. Both hold for the `count` oldest calls at least. It takes the lock itself, for a
  /// few calls at a time, and never during `respond`.
  template <class Lock, class Respond>
  time_point end_calls(Lock& lock, std::size_t count, time_point latest_deadline,
                       const Respond& respond) {
    for (std::size_t visited = 0;; visited += calls_per_step) {
      std::unique_lock hold(lock);
      const bool has_unsorted = visited < count && sort_some();
      std::vector<callback> due = end_some(latest_deadline);
      const time_point next_deadline = sorted_.empty() ? time_point::max() : sorted_.begin()->first;
      hold.unlock();
      for (callback& done : due) {
        if (done) respond(done);
      }
      if (!has_unsorted && due.size() < calls_per_step) return next_deadline;
    }
  }

 private:
  static constexpr std::size_t calls_per_step = 64;

  void unlink(entry& call) noexcept {
    *call.link = call.next;
    (call.next == nullptr ? end_ : call.next->link) = call.link;
  }
  void remove_sorted(const entry& call);
  /// Returns whether unsorted calls are left.
  [[nodiscard]] bool sort_some();
  [[nodiscard]] std::vector<callback> end_some(time_point latest_deadline);

  entry* first_ = nullptr;
  entry** end_ = &first_;
  std::multimap<time_point, entry*> sorted_;
  std::size_t ended_ = 0;
};

}  // namespace troupe::detail
