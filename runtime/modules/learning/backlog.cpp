#include "runtime/modules/learning/backlog.hpp"

#include <utility>

namespace troupe::learning {
namespace {

constexpr std::size_t max_waiting_example_bytes = std::size_t{64} << 20U;
constexpr std::size_t max_batch_example_bytes = std::size_t{2} << 20U;

std::size_t example_size(const incoming_finding& next) {
  return next.example ? next.example->bytes.size() : 0;
}

}  // namespace

error backlog::add(incoming_finding next) {
  std::pair key{next.project, next.fingerprint};
  const std::lock_guard hold(lock_);
  const auto known = waiting_.find(key);
  const bool is_new = known == waiting_.end();
  const std::size_t bytes = is_new || !known->second.example ? example_size(next) : 0;
  // Guests leave a quarter to all others.
  const auto limit = [&](std::size_t max) { return next.is_from_guest ? max - max / 4 : max; };
  if ((is_new && size_ >= limit(team_.settings.max_backlog)) ||
      (bytes > 0 && example_bytes_ + bytes > limit(max_waiting_example_bytes))) {
    return {errc::overloaded, "too many findings wait for the store; see learning.max_backlog"};
  }
  example_bytes_ += bytes;
  if (is_new) {
    ++size_;
    waiting_.emplace(std::move(key), std::move(next));
  } else {
    known->second.add_repeat(std::move(next));
  }
  return {};
}

std::size_t backlog::size() const {
  const std::lock_guard hold(lock_);
  return size_;
}

error backlog::flush(intake_counts& counts) {
  const std::lock_guard hold(flush_lock_);
  if (error problem = store_sealed(counts)) return problem;
  seal_batches();
  return store_sealed(counts);
}

void backlog::seal_batches() {
  std::unique_lock hold(lock_);
  auto taken = std::exchange(waiting_, {});
  hold.unlock();
  const std::size_t sealed_before = sealed_.size();
  std::size_t bytes = 0;
  for (auto& [key, next] : taken) {
    if (sealed_.size() == sealed_before || sealed_.back().project != next.project ||
        sealed_.back().findings.size() == max_batch_findings || bytes > max_batch_example_bytes) {
      sealed_.push_back(
          {.project = next.project, .receipt = fmt::format("{:x}-{}", id_, ++batches_)});
      bytes = 0;
    }
    bytes += example_size(next);
    sealed_.back().findings.push_back(std::move(next));
  }
}

error backlog::store_sealed(intake_counts& counts) {
  for (; !sealed_.empty(); sealed_.erase(sealed_.begin())) {
    finding_batch& batch = sealed_.front();
    if (batch.findings.empty()) continue;
    const auto last = last_receipts_.find(batch.project);
    if (last != last_receipts_.end()) batch.obsolete_receipt = last->second;
    const std::size_t dropped_before = counts.dropped;
    if (error problem = store_batch(team_, batch, counts)) return problem;
    // The name of a project that the store has no room for is not remembered.
    if (last != last_receipts_.end() || counts.dropped - dropped_before < batch.findings.size()) {
      last_receipts_[batch.project] = batch.receipt;
    }
    for (const incoming_finding& stored : batch.findings) release(stored);
  }
  return {};
}

void backlog::release(const incoming_finding& gone) {
  const std::lock_guard hold(lock_);
  --size_;
  example_bytes_ -= example_size(gone);
}

std::vector<personal_record> backlog::find(const data_subject& subject, bool erases) {
  const std::lock_guard hold(flush_lock_);
  seal_batches();
  std::vector<personal_record> found;
  const auto is_erased = [&](const incoming_finding& next) {
    const finding& item = next.item;
    const std::string text = fmt::format("{} {} {} {} {} {} {} {} {} {}", next.project, item.origin,
                                         item.rule, item.category, item.source, item.target,
                                         item.location, item.summary, item.help, next.details);
    const bool is_in_example = next.example && subject.occurs_in_bytes(next.example->bytes);
    if (!subject.occurs_in(text) && !is_in_example) return false;
    found.push_back({data_name, text});
    if (erases) release(next);
    return erases;
  };
  for (finding_batch& batch : sealed_) std::erase_if(batch.findings, is_erased);
  return found;
}

}  // namespace troupe::learning
