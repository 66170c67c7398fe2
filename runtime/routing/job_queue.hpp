#pragma once

#include <troupe/module/dispatch.hpp>
#include <troupe/module/placement.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <deque>
#include <optional>

namespace troupe::routing {

/// The jobs that wait for a worker. There are two lanes, one for pool workers and one for detached
/// workers. The jobs of a lane leave in the order of their admission, also if they return because a
/// worker has lost them.
class job_queue {
 public:
  void add(placement lane, job_key job) {
    auto& jobs = jobs_of(lane);
    if (jobs.empty() || jobs.back() < job) {
      jobs.push_back(job);
    } else {
      jobs.insert(std::upper_bound(jobs.begin(), jobs.end(), job), job);
    }
  }

  [[nodiscard]] std::optional<job_key> front(placement lane) const {
    const auto& jobs = lanes_[index_of(lane)];
    if (jobs.empty()) return std::nullopt;
    return jobs.front();
  }

  /// Removes the front job of a lane that is not empty.
  void pop(placement lane) { jobs_of(lane).pop_front(); }

  [[nodiscard]] const std::deque<job_key>& jobs(placement lane) const {
    return lanes_[index_of(lane)];
  }

  /// Like `remove_if`, for the jobs of one lane up to and with `last`.
  template <class Predicate>
  void remove_until(placement lane, job_key last, Predicate predicate) {
    auto& queued = jobs_of(lane);
    const auto end = std::upper_bound(queued.begin(), queued.end(), last);
    queued.erase(std::remove_if(queued.begin(), end, predicate), end);
  }

  template <class Predicate>
  void remove_if(Predicate predicate) {
    for (auto& jobs : lanes_) std::erase_if(jobs, predicate);
  }

 private:
  [[nodiscard]] static std::size_t index_of(placement lane) noexcept {
    return lane == placement::pool ? 0 : 1;
  }
  [[nodiscard]] std::deque<job_key>& jobs_of(placement lane) { return lanes_[index_of(lane)]; }

  std::array<std::deque<job_key>, 2> lanes_;
};

}  // namespace troupe::routing
