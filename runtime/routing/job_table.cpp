#include "runtime/routing/job_table.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace troupe::routing {

job_record& job_table::add(const job_spec& spec, placement lane) {
  if (free_.empty()) {
    free_.push_back(static_cast<std::uint32_t>(jobs_.size()));
    if (jobs_.size() % block_size == 0) blocks_.emplace_back();
    jobs_.emplace_back();
  }
  const auto index = free_.back();
  free_.pop_back();
  auto& job = jobs_[index];
  // The copy of a record that was just filled would wait for its narrow stores.
  static constexpr job_record blank{};
  job = blank;
  job.key.admission = ++last_admission_;
  job.key.index = index;
  job.spec = spec;
  job.lane = lane;
  ++waiting_;
  if (time_point& bound = blocks_[index / block_size].min_deadline; spec.deadline < bound) {
    bound = spec.deadline;
    next_deadline_ = std::min(next_deadline_, spec.deadline);
  }
  return job;
}

void job_table::remove(job_key key) {
  auto* job = find(key);
  if (job == nullptr) throw std::logic_error("a job ended twice");
  if (job->is_waiting()) --waiting_;
  if (job->start_time > recent_since_ && !job->is_waiting()) --recent_;
  job->key = {};
  free_.push_back(key.index);
}

void job_table::start(job_record& job, const attempt& primary, time_point now) {
  if (!job.is_waiting()) throw std::logic_error("a job was started that already runs");
  job.primary = primary;
  blocks_[job.key.index / block_size].max_sequence = primary.sequence;
  job.start_time = now;
  if (now > recent_since_) ++recent_;
  ++job.attempts;
  --waiting_;
}

void job_table::drop_attempt(job_record& job, const attempt& ended) {
  if (!ended || (ended != job.primary && ended != job.hedge))
    throw std::logic_error("an attempt ended that its job does not have");
  if (ended == job.primary) job.primary = job.hedge;
  std::uint64_t& bound = blocks_[job.key.index / block_size].max_sequence;
  bound = std::max(bound, job.primary.sequence);
  job.hedge = {};
  job.has_ended_attempt = true;
  if (job.is_waiting()) ++waiting_;
  if (job.is_waiting() && job.start_time > recent_since_) --recent_;
}

std::vector<job_key> job_table::expired(time_point now) {
  std::vector<job_key> out;
  if (now < next_deadline_) return out;
  next_deadline_ = time_point::max();
  for (std::size_t index = 0; index < blocks_.size(); ++index) {
    time_point& deadline = blocks_[index].min_deadline;
    if (deadline <= now) deadline = collect_expired(index, now, out);
    next_deadline_ = std::min(next_deadline_, deadline);
  }
  return out;
}

time_point job_table::collect_expired(std::size_t block_index, time_point now,
                                      std::vector<job_key>& expired) const {
  time_point earliest = time_point::max();
  for (const job_record& job : jobs_of(block_index)) {
    if (job.key == job_key{}) continue;
    if (job.spec.deadline <= now) {
      expired.push_back(job.key);
    } else {
      earliest = std::min(earliest, job.spec.deadline);
    }
  }
  return earliest;
}

std::vector<job_key> job_table::sent_after(const attempt& earlier) const {
  std::vector<job_key> out;
  for (std::size_t index = 0; index < blocks_.size(); ++index) {
    if (blocks_[index].max_sequence <= earlier.sequence) continue;
    for (const job_record& job : jobs_of(index)) {
      const attempt& sent = job.primary;
      if (job.key != job_key{} && sent.worker == earlier.worker &&
          sent.incarnation == earlier.incarnation && sent.sequence > earlier.sequence)
        out.push_back(job.key);
    }
  }
  return out;
}

std::span<const job_record> job_table::jobs_of(std::size_t block_index) const {
  const std::size_t first = block_index * block_size;
  return std::span(jobs_).subspan(first, std::min(block_size, jobs_.size() - first));
}

std::vector<job_key> job_table::open_jobs() const {
  std::vector<job_key> out;
  for (const auto& job : jobs_) {
    if (job.key != job_key{}) out.push_back(job.key);
  }
  return out;
}

std::vector<job_key> job_table::waiting_jobs() const {
  auto out = open_jobs();
  std::erase_if(out, [this](job_key key) { return !jobs_[key.index].is_waiting(); });
  return out;
}

}  // namespace troupe::routing
