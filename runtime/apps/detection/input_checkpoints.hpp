#pragma once

#include <troupe/privacy.hpp>

#include "runtime/apps/detection/stored_past.hpp"
#include "runtime/apps/detection/threat_reports.hpp"

namespace troupe::detection {

/// What lets an input be read again after a kill or a restore. A checkpoint stores findings and alerts, then the past,
/// then the position. Traffic from before the erasure of its subject is skipped. See docs/decisions/0064. Thread-safe.
class input_checkpoints {
 public:
  /// Sets the functions of `streams` that use the store. The streams must not outlive this object.
  input_checkpoints(const module_context& node, const durable_store& database,
                    stream_parts& streams);

  void add_tasks(group& services);
  /// Stores all that there is, however long that takes. Findings and alerts wait until `drain_end` for a store
  /// that is away. Failures are logged.
  void save(time_point drain_end);
  /// Calls `erase_streams`, and sees to it that nothing writes or reads the subject back. Blocks.
  [[nodiscard]] error erase(const data_subject& subject,
                            const std::function<error()>& erase_streams);
  [[nodiscard]] std::vector<std::string> problems() const;

  [[nodiscard]] threat_reports& reports() noexcept { return *reports_; }
  [[nodiscard]] stored_past& past() noexcept { return *past_; }

 private:
  void tick();
  error read_erasures();

  const module_context node_;
  std::shared_ptr<threat_reports> reports_;
  std::shared_ptr<stored_past> past_;
  std::shared_ptr<published<erased_subjects>> erased_;
  std::mutex erasures_lock_;  // because a slow read must not replace a later one
  published<error> erasures_problem_;
  time_point next_checkpoint_;
};

}  // namespace troupe::detection
