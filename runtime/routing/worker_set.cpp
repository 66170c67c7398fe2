#include "runtime/routing/worker_set.hpp"

#include <troupe/resilience/retry_backoff.hpp>

#include <algorithm>
#include <chrono>
#include <tuple>

namespace troupe::routing {

namespace {

// A worker that lost a job has most likely ended, and its supervisor announces that within
// microseconds. In case it still runs, it gets jobs again after a pause that doubles with each
// loss.
constexpr duration first_pause = std::chrono::milliseconds(1);
constexpr duration max_pause = 64 * first_pause;

bool is_below(std::string_view path, std::string_view supervisor) {
  if (supervisor.empty()) return true;
  return path.size() > supervisor.size() && path.starts_with(supervisor) &&
         path[supervisor.size()] == '/';
}

shared_paths with_toggled(std::set<std::string> paths, const std::string& path) {
  if (paths.erase(path) == 0) paths.insert(path);
  return std::make_shared<std::set<std::string>>(std::move(paths));
}

}  // namespace

worker_index worker_set::up(const std::string& path, incarnation_id incarnation,
                            placement runs_on) {
  const auto found = std::find_if(workers_.begin(), workers_.end(),
                                  [&](const worker_record& worker) { return worker.path == path; });
  const auto index = static_cast<worker_index>(found - workers_.begin());
  if (found != workers_.end() && found->incarnation == incarnation && outliers_.is_ejected(index)) {
    outliers_.reset(index);
    monitor_->set_ejected(index, false);
  }
  if (found != workers_.end() && found->incarnation >= incarnation) return index;
  outliers_.reset(index);
  const auto depth = runs_on == placement::pool ? max_in_flight_.pool : max_in_flight_.detached;
  worker_record worker{.path = path,
                       .incarnation = incarnation,
                       .lane = runs_on,
                       .state = worker_state::running,
                       .slots = worker_slots(depth)};
  if (found == workers_.end()) {
    workers_.push_back(std::move(worker));
  } else {
    if (monitor_ != nullptr && depth > 1) worker.slots.inherit(found->slots);
    *found = std::move(worker);
  }
  if (cordoned_->contains(path)) cordon(path);
  recount();
  record_progress(index);
  return index;
}

void worker_set::down(const std::string& path, incarnation_id incarnation, bool will_restart) {
  for (auto& worker : workers_) {
    if (worker.path != path || worker.incarnation > incarnation) continue;
    worker.incarnation = incarnation;
    worker.state = will_restart ? worker_state::restarting : worker_state::gone;
  }
  recount();
}

void worker_set::supervisor_gone(std::string_view supervisor_path) {
  for (auto& worker : workers_) {
    if (is_below(worker.path, supervisor_path)) worker.state = worker_state::gone;
  }
  recount();
}

void worker_set::cordon(const std::string& path) {
  if (!cordoned_->contains(path)) cordoned_ = with_toggled(*cordoned_, path);
  const worker_index index = index_of(path);
  if (index == no_worker) return;
  workers_[index].is_cordoned = true;
  recount();
  if (outliers_.is_ejected(index)) monitor_->set_ejected(index, false);
  outliers_.exclude(index);
}

void worker_set::uncordon(const std::string& path) {
  const worker_index index = index_of(path);
  if (!cordoned_->contains(path)) return;
  cordoned_ = with_toggled(*cordoned_, path);
  if (index == no_worker) return;
  workers_[index].is_cordoned = false;
  recount();
  record_progress(index);
  outliers_.reset(index);
}

bool worker_set::has_jobs(const std::string& path) const {
  const worker_index index = index_of(path);
  return index != no_worker && workers_[index].slots.taken() > 0;
}

bool worker_set::is_healthy(const std::string& path, time_point now) const {
  const worker_index index = index_of(path);
  return index != no_worker && workers_[index].state == worker_state::running &&
         outliers_.rank_of(index, now) == outlier_detector::rank::healthy;
}

double worker_set::occupied(time_point now) const {
  double sum = 0;
  for (worker_index index = 0; index < workers_.size(); ++index) {
    const worker_record& worker = workers_[index];
    if (!worker.serves() || worker.slots.taken() == 0) continue;
    const double taken = worker.slots.taken();
    sum += takes_job(index, worker.lane, now) ? taken / (taken + worker.slots.free()) : 1;
  }
  return sum;
}

std::uint32_t worker_set::slots_in_use() const {
  std::uint32_t sum = 0;
  for (const auto& worker : workers_) {
    if (worker.state == worker_state::running) sum += worker.slots.in_use();
  }
  return sum;
}

std::size_t worker_set::free_slots() const {
  std::size_t sum = 0;
  for (const auto& worker : workers_) {
    if (worker.serves()) sum += worker.slots.free();
  }
  return sum;
}

bool worker_set::has_only_one() const {
  return std::ranges::count_if(workers_, [](const worker_record& worker) {
           return worker.state != worker_state::gone && !worker.is_cordoned;
         }) == 1;
}

bool worker_set::all_gone() const {
  return !workers_.empty() &&
         std::all_of(workers_.begin(), workers_.end(), [](const worker_record& worker) {
           return worker.state == worker_state::gone || worker.is_cordoned;
         });
}

bool worker_set::takes_job(worker_index worker, placement lane, time_point now,
                           slot_claim claim) const {
  if (!workers_[worker].is_ready(lane, now)) return false;
  const worker_slots& slots = workers_[worker].slots;
  if (monitor_ == nullptr) return !slots.full();
  return monitor_->has_room(worker, slots, claim, now) && !monitor_->is_busy(worker, now);
}

// A suspect that has a thread would otherwise take a whole burst before its siblings have begun.
bool worker_set::awaits_healthy_worker(time_point now) const {
  if (are_all_healthy()) return false;
  for (worker_index index = 0; index < workers_.size(); ++index) {
    if (outliers_.rank_of(index, now) == outlier_detector::rank::healthy &&
        monitor_->is_about_to_begin(index))
      return true;
  }
  return false;
}

std::optional<worker_index> worker_set::least_loaded(placement lane, time_point now, bool is_urgent,
                                                     slot_claim claim) const {
  if (preferred_ < workers_.size() && are_all_healthy() &&
      workers_[preferred_].is_ready(lane, now) && !workers_[preferred_].slots.full())
    return preferred_;
  lane = only_lane_.value_or(lane);
  if (workers_.size() <= max_compared || monitor_ == nullptr || !are_all_healthy())
    return best_of_all(lane, now, is_urgent, claim);
  const std::optional<worker_index> idle = first_idle(lane, now, claim);
  return idle ? idle : best_of_few(lane, now, claim);
}

[[gnu::noinline]] std::optional<worker_index> worker_set::first_idle(placement lane, time_point now,
                                                                     slot_claim claim) const {
  for (worker_index index = idle_.next(0); index != index_set::none;
       index = idle_.next(index + 1)) {
    if (workers_[index].slots.taken() > 0 || !workers_[index].serves()) {
      idle_.erase(index);
    } else if (takes_job(index, lane, now, claim)) {
      return index;
    }
  }
  return std::nullopt;
}

// A few choices balance almost as well as all (Mitzenmacher, "The Power of Two Choices", 2001).
[[gnu::noinline]] std::optional<worker_index> worker_set::best_of_few(placement lane,
                                                                      time_point now,
                                                                      slot_claim claim) const {
  std::optional<worker_index> best;
  std::size_t compared = 0;
  const auto compare = [&](worker_index index) {
    if (takes_job(index, lane, now, claim)) {
      if (!best || workers_[index].slots.taken() < workers_[*best].slots.taken()) best = index;
      ++compared;
      next_compared_ = index + 1;
    } else if (!workers_[index].serves() || monitor_->is_busy(index, now)) {
      not_busy_.erase(index);
    }
  };
  for (const auto& [begin, end] : {std::pair{next_compared_, no_worker}, {0, next_compared_}}) {
    for (worker_index index = not_busy_.next(begin); index < end && compared < max_compared;
         index = not_busy_.next(index + 1))
      compare(index);
  }
  return best;
}

[[gnu::noinline]] void worker_set::record_progress(worker_index worker) {
  if (worker >= workers_.size()) return;
  not_busy_.insert(worker);
  if (workers_[worker].slots.taken() == 0) idle_.insert(worker);
}

std::optional<worker_index> worker_set::best_of_all(placement lane, time_point now, bool is_urgent,
                                                    slot_claim claim) const {
  using rank = outlier_detector::rank;
  std::optional<worker_index> best;
  std::tuple<rank, std::uint32_t, rank> best_order;
  rank worst = rank::last_resort;
  if (!is_urgent) worst = awaits_healthy_worker(now) ? rank::healthy : rank::resting;
  for (worker_index index = 0; index < workers_.size(); ++index) {
    const rank ranked = outliers_.rank_of(index, now);
    // A worker that fails at once is always the least loaded.
    const std::tuple order{std::max(ranked, rank::healthy), workers_[index].slots.taken(), ranked};
    if (ranked > worst || (best && order >= best_order)) continue;
    if (!takes_job(index, lane, now, claim)) continue;
    best = index;
    best_order = order;
  }
  return best;
}

std::optional<worker_index> worker_set::idle_besides(worker_index busy, time_point now) const {
  const auto lane = workers_[busy].lane;
  for (worker_index index = 0; index < workers_.size(); ++index) {
    const auto& worker = workers_[index];
    if (index == busy || worker.slots.taken() > 0 || outliers_.is_ejected(index)) continue;
    if (takes_job(index, lane, now)) return index;
  }
  return std::nullopt;
}

attempt worker_set::assign(worker_index worker) {
  auto& record = workers_[worker];
  monitor_ == nullptr ? record.slots.take() : record.slots.overdraw();
  return {.worker = worker, .incarnation = record.incarnation, .sequence = ++last_sequence_};
}

void worker_set::release(const attempt& ended) {
  if (auto* worker = find(ended)) return worker->slots.release();
  release_inherited(ended);
}

void worker_set::release_inherited(const attempt& ended) {
  workers_[ended.worker].slots.release_inherited();
}

void worker_set::mark_overdue(const attempt& unanswered, time_point now) {
  may_have_overdue_ = true;
  if (auto* worker = find(unanswered)) return worker->slots.mark_overdue(unanswered.sequence, now);
  release_inherited(unanswered);
}

void worker_set::release_overdue(const attempt& ended) {
  if (auto* worker = find(ended)) worker->slots.release_overdue(ended.sequence);
}

void worker_set::release_overdue_after(const attempt& last_kept) {
  if (auto* worker = find(last_kept)) worker->slots.release_overdue_after(last_kept.sequence);
}

void worker_set::reclaim_overdue(time_point now) {
  if (!std::exchange(may_have_overdue_, false)) return;
  for (auto& worker : workers_) {
    worker.slots.reclaim_overdue(now);
    may_have_overdue_ |= worker.slots.in_use() < worker.slots.taken();
  }
}

void worker_set::record_end(const attempt& ended, outlier_detector::outcome result,
                            duration run_time, time_point now) {
  if (outliers_.record_end(ended, result, run_time, now))
    monitor_->set_ejected(ended.worker, outliers_.is_ejected(ended.worker));
}

void worker_set::record_answer(const attempt& answered) {
  auto* worker = find(answered);
  if (worker == nullptr) return;
  worker->losses = 0;
  worker->slots.release_overdue_until(answered.sequence);
  if (workers_.size() > max_compared) record_progress(answered.worker);
}

bool worker_set::record_loss(const attempt& lost, time_point now) {
  auto* worker = find(lost);
  if (worker == nullptr) return false;
  const bool lost_before = worker->losses > 0;
  worker->pause_end =
      now + resilience::exponential_backoff(first_pause, max_pause, ++worker->losses);
  return lost_before;
}

void worker_set::end_pause(const attempt& lost) {
  if (auto* worker = find(lost)) worker->pause_end = {};
}

worker_set::worker_record* worker_set::find(const attempt& sent) {
  auto& worker = workers_[sent.worker];
  return worker.incarnation == sent.incarnation ? &worker : nullptr;
}

worker_index worker_set::index_of(const std::string& path) const {
  const auto found = std::ranges::find(workers_, path, &worker_record::path);
  return found == workers_.end() ? no_worker : static_cast<worker_index>(found - workers_.begin());
}

void worker_set::recount() {
  running_ = static_cast<std::size_t>(std::ranges::count_if(workers_, &worker_record::serves));
  const auto has_workers = [this](placement lane) {
    return std::ranges::any_of(workers_, [lane](const worker_record& worker) {
      return worker.state != worker_state::gone && worker.lane == lane;
    });
  };
  only_lane_.reset();
  if (!has_workers(placement::pool)) only_lane_ = placement::detached;
  if (!has_workers(placement::detached)) only_lane_ = placement::pool;
}

}  // namespace troupe::routing
