#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/module/dispatch.hpp>
#include <troupe/module/placement.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/routing/index_set.hpp"
#include "runtime/routing/outlier_detector.hpp"
#include "runtime/routing/worker_slots.hpp"

namespace troupe::routing {

inline constexpr worker_index no_worker = UINT32_MAX;

/// Paths of workers. A change makes a new set, so any thread may read one that it was given.
using shared_paths = std::shared_ptr<const std::set<std::string>>;

/// The reason that a job has to begin at a worker whose slots are all taken.
enum class slot_claim : std::uint8_t {
  none,
  urgent,   // It has waited for half of its time.
  stalled,  // The requests in the slots do not end.
  admitted  // An accepted request waits for it.
};

/// Connects a router with workers that tell it more than their answers.
class worker_monitor : public interface {
 public:
  /// Whether a further job would wait behind another one, although the worker has a free slot.
  /// After true, `worker_set::record_progress` must be called when that may have changed.
  [[nodiscard]] virtual bool is_busy(worker_index worker, time_point now) = 0;
  /// Whether it has a job, and only waits for a thread.
  [[nodiscard]] virtual bool is_about_to_begin(worker_index /*worker*/) { return false; }
  /// Whether it can have a further job.
  [[nodiscard]] virtual bool has_room(worker_index /*worker*/, const worker_slots& slots,
                                      slot_claim /*claim*/, time_point /*now*/) {
    return !slots.full();
  }
  /// Whether the workers were then busy with jobs that they had suspended before.
  [[nodiscard]] virtual bool were_computing_at(time_point /*time*/) { return false; }
  virtual void set_ejected(worker_index worker, bool is_ejected) = 0;
};

/// The workers of a router, as their supervisors announce them, and the slots that attempts take.
/// Announcements and attempts of an earlier incarnation than the latest are ignored.
class worker_set {
 public:
  /// How many jobs one worker may have in flight.
  struct depths {
    std::uint32_t pool = 0;
    std::uint32_t detached = 0;
  };

  explicit worker_set(depths max_in_flight) : max_in_flight_(max_in_flight) {}

  /// From now on, busy workers and outliers get no jobs. To be called before `up`.
  void watch_by(worker_monitor& monitor, std::uint64_t seed) {
    monitor_ = &monitor;
    outliers_ = outlier_detector(seed);
  }
  // See `outlier_detector`.
  void record_start(const attempt& sent, time_point now) {
    if (!are_all_healthy()) outliers_.record_start(sent, now);
  }
  void record_end(const attempt& ended, outlier_detector::outcome result, duration run_time,
                  time_point now);
  [[nodiscard]] bool are_all_healthy() const noexcept { return outliers_.are_all_healthy(); }

  /// Adds the worker, or its next incarnation with free slots. Returns its index.
  /// An ejected one that is announced again has a new process, and is readmitted.
  worker_index up(const std::string& path, incarnation_id incarnation, placement runs_on);
  void down(const std::string& path, incarnation_id incarnation, bool will_restart);
  /// No worker below this supervisor will be restarted.
  void supervisor_gone(std::string_view supervisor_path);

  /// No incarnation at this path gets further jobs or counts as a worker, until `uncordon`. It need not be announced yet.
  void cordon(const std::string& path);
  void uncordon(const std::string& path);
  [[nodiscard]] const shared_paths& cordoned() const noexcept { return cordoned_; }
  /// Whether it has a job in flight, be it overdue.
  [[nodiscard]] bool has_jobs(const std::string& path) const;
  /// Whether it runs, and is not suspected to be an outlier.
  [[nodiscard]] bool is_healthy(const std::string& path, time_point now) const;
  /// How many workers are occupied. One that could begin a job counts with the fraction of its slots that are taken.
  [[nodiscard]] double occupied(time_point now) const;

  [[nodiscard]] std::size_t running() const noexcept { return running_; }
  /// One that restarts counts too.
  [[nodiscard]] bool has_only_one() const;
  /// The slots of open jobs, over all running workers.
  [[nodiscard]] std::uint32_t slots_in_use() const;
  [[nodiscard]] std::size_t free_slots() const;
  /// Whether workers were announced, and none of them runs or will run again.
  [[nodiscard]] bool all_gone() const;
  [[nodiscard]] const std::string& path(worker_index worker) const { return workers_[worker].path; }

  /// Returns the worker with the fewest jobs in flight for a job of this lane. If the lane has no
  /// workers, the other lane serves it. `nullopt` means that no worker has a free slot.
  /// An urgent job may also get an outlier that is only slow.
  /// Of many healthy workers that all have jobs, it compares only the next few that are not busy.
  [[nodiscard]] std::optional<worker_index> least_loaded(placement lane, time_point now,
                                                         bool is_urgent = false,
                                                         slot_claim claim = slot_claim::none) const;
  /// `least_loaded` returns this worker while it has a free slot. An index of no worker ends that.
  void prefer(worker_index worker) noexcept { preferred_ = worker; }
  /// Returns another worker of the same lane that has no job in flight.
  [[nodiscard]] std::optional<worker_index> idle_besides(worker_index busy, time_point now) const;

  /// See `worker_monitor::is_busy`. An index of no worker is ignored.
  void record_progress(worker_index worker);

  /// The first worker stands for one that is not announced yet. Returns `no_worker` if none is.
  [[nodiscard]] worker_index index_or_first(const std::string& path) const {
    const worker_index index = index_of(path);
    return index == no_worker && !workers_.empty() ? 0 : index;
  }
  /// Takes a slot of the worker for a new attempt.
  attempt assign(worker_index worker);
  // These do for the worker of an attempt what `worker_slots` describes.
  void release(const attempt& ended);
  void mark_overdue(const attempt& unanswered, time_point now);
  void release_overdue(const attempt& ended);
  void release_overdue_after(const attempt& last_kept);
  void reclaim_overdue(time_point now);

  /// Records that the worker lives, and has passed all attempts that were sent before this one.
  void record_answer(const attempt& answered);
  /// Records that the worker died before it answered. Until its next incarnation is announced, it
  /// gets no jobs for a pause that grows with each loss. Returns whether it had lost an attempt
  /// before: then it was most likely dead already when this one was sent.
  bool record_loss(const attempt& lost, time_point now);
  /// The worker is known to have survived its loss.
  void end_pause(const attempt& lost);

 private:
  static constexpr std::size_t max_compared = 4;

  enum class worker_state : std::uint8_t { running, restarting, gone };

  struct worker_record {
    std::string path;
    incarnation_id incarnation;
    placement lane = placement::pool;
    worker_state state = worker_state::gone;
    worker_slots slots;
    std::uint32_t losses = 0;  // since its last answer
    time_point pause_end = {};
    bool is_cordoned = false;

    [[nodiscard]] bool serves() const noexcept {
      return state == worker_state::running && !is_cordoned;
    }
    [[nodiscard]] bool is_ready(placement wanted, time_point now) const noexcept {
      return serves() && lane == wanted && now >= pause_end;
    }
  };

  /// Returns null if the attempt belongs to an earlier incarnation.
  [[nodiscard]] worker_record* find(const attempt& sent);
  /// Returns `no_worker` if none was announced at this path.
  [[nodiscard]] worker_index index_of(const std::string& path) const;
  [[nodiscard]] bool awaits_healthy_worker(time_point now) const;
  void release_inherited(const attempt& ended);
  void recount();
  [[nodiscard]] std::optional<worker_index> best_of_all(placement lane, time_point now,
                                                        bool is_urgent, slot_claim claim) const;
  [[nodiscard]] std::optional<worker_index> first_idle(placement lane, time_point now,
                                                       slot_claim claim) const;
  [[nodiscard]] std::optional<worker_index> best_of_few(placement lane, time_point now,
                                                        slot_claim claim) const;
  [[nodiscard]] bool takes_job(worker_index worker, placement lane, time_point now,
                               slot_claim claim = slot_claim::none) const;

  depths max_in_flight_;
  std::vector<worker_record> workers_;
  shared_paths cordoned_ = std::make_shared<std::set<std::string>>();
  std::size_t running_ = 0;
  std::optional<placement> only_lane_;  // if the other has no workers
  // A search removes the workers that it finds to be otherwise.
  mutable index_set idle_;
  mutable index_set not_busy_;
  mutable worker_index next_compared_ = 0;
  std::uint64_t last_sequence_ = 0;
  bool may_have_overdue_ = false;
  worker_index preferred_ = no_worker;
  worker_monitor* monitor_ = nullptr;
  outlier_detector outliers_{0};
};

}  // namespace troupe::routing
