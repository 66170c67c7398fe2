#pragma once

#include <troupe/ids.hpp>

#include <compare>
#include <cstdint>

namespace troupe::routing {

/// The properties of a job that routing needs. Jobs with the same `content` do the same work. A job
/// with the empty hash is never compared with others.
struct job_spec {
  request_id id;
  duration cost{0};  // predicted
  time_point deadline;
  content_hash content = {};
  bool hedge = false;    // whether it may be hedged; only detached workers run hedges
  bool is_item = false;  // of a pipeline; see `routing_options::item_kills_limit`
};

/// Identifies a job of one router. Keys are never used again, and sort by the admission of the
/// jobs.
struct job_key {
  std::uint64_t admission = 0;  // counts the admitted jobs from 1; 0 means "no job"
  // Where the caller can keep its own data of the job in an array. Indexes are small and are reused
  // after a job has ended.
  std::uint32_t index = 0;

  friend auto operator<=>(const job_key&, const job_key&) = default;
};

/// Identifies a worker of one router. It stays the same over the worker's incarnations.
using worker_index = std::uint32_t;

/// One sending of a job to a worker.
struct attempt {
  worker_index worker = 0;
  incarnation_id incarnation = {};  // of the worker
  std::uint64_t sequence = 0;       // increases with each attempt of a router; 0 means "no attempt"

  [[nodiscard]] explicit operator bool() const noexcept { return sequence != 0; }
  friend bool operator==(const attempt&, const attempt&) = default;
};

/// A job that leaves the queue to a worker. Without an attempt, it leaves because its deadline has
/// passed.
struct dispatch {
  job_key job;
  routing::attempt attempt = {};

  friend bool operator==(const dispatch&, const dispatch&) = default;
};

}  // namespace troupe::routing
