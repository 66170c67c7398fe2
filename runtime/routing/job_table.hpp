#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/dispatch.hpp>
#include <troupe/module/placement.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace troupe::routing {

enum class job_end : std::uint8_t {
  other,
  shed,
  too_little_time  // see `load_shedder::record_miss`
};

/// What a service knows of the caller of a job.
struct job_caller {
  std::size_t id = 0;
  bool is_admitted = false;  // see `call_origin`
  bool may_cancel = false;
};

/// An open job.
struct job_record {
  job_key key;
  job_spec spec;
  placement lane = placement::pool;  // the workers that it waits for
  std::uint32_t attempts = 0;        // without hedges
  std::uint32_t kills = 0;           // workers that died of it
  std::uint32_t half = 0;            // of a batch that crashed; only equal ones share a batch
  attempt primary = {};              // none while the job waits
  attempt hedge = {};                // none unless a second worker runs the job, too
  time_point start_time = {};        // of the latest attempt that is no hedge
  time_point arrival = {};
  job_end end = job_end::other;
  bool has_ended_attempt = false;  // one that its worker may have begun
  bool is_admitted = false;
  bool may_be_cancelled = false;

  [[nodiscard]] bool is_waiting() const noexcept { return !primary; }
};

/// The open jobs of a router. A job waits until `start`, and again after it has lost all attempts.
/// Pointers and references to a job are valid until the next `add`.
class job_table {
 public:
  job_record& add(const job_spec& spec, placement lane);
  /// Returns null if the job has ended.
  [[nodiscard]] job_record* find(job_key key) noexcept {
    auto& job = jobs_[key.index];
    return job.key == key ? &job : nullptr;
  }
  [[nodiscard]] const job_record* find(job_key key) const noexcept {
    const auto& job = jobs_[key.index];
    return job.key == key ? &job : nullptr;
  }
  /// For a job that was removed since the last `add`.
  [[nodiscard]] job_end end_of(job_key key) const noexcept { return jobs_[key.index].end; }
  /// Likewise: whether a worker has had it.
  [[nodiscard]] bool was_sent(job_key key) const noexcept {
    return jobs_[key.index].has_ended_attempt || !jobs_[key.index].is_waiting();
  }
  /// Throws `std::logic_error` if the job has already ended.
  void remove(job_key key);

  void start(job_record& job, const attempt& primary, time_point now);
  /// Removes an attempt that has ended without an answer. If the job was hedged, the other attempt
  /// continues as the primary one. Throws `std::logic_error` if the job has no such attempt.
  void drop_attempt(job_record& job, const attempt& ended);

  /// Returns the jobs whose deadline has passed. The caller must remove them.
  [[nodiscard]] std::vector<job_key> expired(time_point now);
  /// No open job has an earlier deadline. Only meaningful while a job is open.
  [[nodiscard]] time_point next_deadline() const noexcept { return next_deadline_; }

  [[nodiscard]] std::vector<job_key> open_jobs() const;
  /// The jobs whose primary attempt went to the same incarnation of a worker later.
  [[nodiscard]] std::vector<job_key> sent_after(const attempt& earlier) const;
  [[nodiscard]] std::vector<job_key> waiting_jobs() const;
  [[nodiscard]] std::size_t open() const noexcept { return jobs_.size() - free_.size(); }
  [[nodiscard]] std::size_t waiting() const noexcept { return waiting_; }
  /// From now on, `recent` is the number of running jobs that have started later.
  void count_starts_after(time_point now) noexcept {
    recent_since_ = now;
    recent_ = static_cast<std::size_t>(std::ranges::count_if(jobs_, [now](const job_record& job) {
      return job.key != job_key{} && !job.is_waiting() && job.start_time > now;
    }));
  }
  [[nodiscard]] std::size_t recent() const noexcept { return recent_; }

 private:
  /// Bounds for neighbouring records, so that a search can skip them. An order of all jobs would cost each call more.
  struct block {
    time_point min_deadline = time_point::max();
    std::uint64_t max_sequence = 0;
  };
  static constexpr std::size_t block_size = 256;

  [[nodiscard]] std::span<const job_record> jobs_of(std::size_t block_index) const;
  /// Returns the earliest deadline of the others.
  time_point collect_expired(std::size_t block_index, time_point now,
                             std::vector<job_key>& expired) const;

  std::vector<block> blocks_;
  std::vector<job_record> jobs_;     // by `job_key::index`; free records have no key
  std::vector<std::uint32_t> free_;  // indexes
  std::uint64_t last_admission_ = 0;
  std::size_t waiting_ = 0;
  time_point recent_since_ = time_point::max();
  std::size_t recent_ = 0;
  time_point next_deadline_ = time_point::max();
};

}  // namespace troupe::routing
