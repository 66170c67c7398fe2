#pragma once

#include <troupe/alerts.hpp>
#include <troupe/learning.hpp>
#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/published.hpp>

#include <atomic>
#include <deque>
#include <mutex>

#include "actors/apps/detection/base/incident.hpp"

namespace troupe::detection {

/// Takes the findings and alert events of threats to the store, so that a position can be stored after them. Findings
/// wait here, because a full backlog of the module "learning" would drop them. Thread-safe.
class threat_reports {
 public:
  explicit threat_reports(const module_context& node);

  /// For a threat whose event is raised.
  void add(const incident& alert, const std::string& input);
  /// The inputs must then wait, which bounds the findings.
  [[nodiscard]] bool is_full() const;
  /// Without an error, the store has all that was added before. It blocks, but a simulation must call it again.
  [[nodiscard]] error store();
  /// Returns the findings that name the subject, and removes them if `erases`.
  std::vector<personal_record> find(const data_subject& subject, bool erases);
  /// Why the last attempt has failed.
  [[nodiscard]] error problem() const { return progress_->get()->problem; }

 private:
  struct progress {
    std::uint64_t stored = 0;  // threats
    error problem = {};
  };

  [[nodiscard]] error store_findings();
  [[nodiscard]] error pass_on_findings(std::size_t count);
  [[nodiscard]] std::size_t waiting_count() const;

  alerts_handle* alerts_;  // Both are null without their module.
  learning_handle* learning_;
  std::size_t max_waiting_;
  duration max_wait_;  // for the alerts
  std::atomic<std::uint64_t> added_ = 0;
  std::shared_ptr<published<progress>> progress_ = std::make_shared<published<progress>>();
  // Locks, because a stream that ends stores on its own thread, also while the node stops.
  std::mutex store_lock_;
  mutable std::mutex waiting_lock_;
  std::deque<finding> waiting_;
};

}  // namespace troupe::detection
