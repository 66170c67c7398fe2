#pragma once

#include <troupe/personal_data.hpp>

#include <mutex>

#include "runtime/modules/learning/intake.hpp"

namespace troupe::learning {

/// The findings that wait in memory for the store, with their repeats merged. They belong to no worker, so
/// a crash loses none. Thread-safe.
class backlog {
 public:
  static constexpr const char* data_name = "findings in memory";

  /// No other backlog may have the same `id`.
  backlog(const workspace& team, std::uint64_t id) : team_(team), id_(id) {}

  /// These never wait for the store.
  [[nodiscard]] error add(incoming_finding next);
  [[nodiscard]] std::size_t size() const;

  /// Stores what was added before. After an error, the rest waits for the next call.
  [[nodiscard]] error flush(intake_counts& counts);
  /// Returns the findings that name the subject, and removes them if `erases`.
  std::vector<personal_record> find(const data_subject& subject, bool erases);

 private:
  void seal_batches();
  [[nodiscard]] error store_sealed(intake_counts& counts);
  void release(const incoming_finding& gone);

  const workspace& team_;
  const std::uint64_t id_;

  // A lock, because `learning_handle::report` says at once, on any thread, whether there is room.
  mutable std::mutex lock_;
  std::map<std::pair<std::string, std::string>, incoming_finding>
      waiting_;           // by project and fingerprint
  std::size_t size_ = 0;  // Both include what is sealed.
  std::size_t example_bytes_ = 0;

  // A lock, because `learning_handle::flush` writes on the thread of its caller, also while the node stops.
  std::mutex flush_lock_;
  // A sealed batch takes no more repeats, since the store may have it already.
  std::vector<finding_batch> sealed_;
  std::uint64_t batches_ = 0;
  std::map<std::string, std::string> last_receipts_;  // by project
};

}  // namespace troupe::learning
