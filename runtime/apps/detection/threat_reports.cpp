#include "runtime/apps/detection/threat_reports.hpp"

#include <fmt/core.h>

#include <future>

#include "runtime/apps/detection/feedback/alert_finding.hpp"
#include "runtime/apps/detection/host_data.hpp"

namespace troupe::detection {

threat_reports::threat_reports(const module_context& node)
    : alerts_(node.find_if_present<alerts_handle>()),
      learning_(node.find_if_present<learning_handle>()),
      max_waiting_(node.settings<learning_settings>().max_backlog),
      max_wait_(node.parts.is_simulated ? duration{0} : node.parts.settings.store.timeout) {}

void threat_reports::add(const incident& alert, const std::string& input) {
  const bool has_finding = learning_ != nullptr && learning_->is_enabled();
  if (input == netflow_input) {  // UDP cannot wait, and the module counts what it drops.
    if (has_finding) static_cast<void>(learning_->report(finding_of(alert, input)));
    return;
  }
  const std::lock_guard hold(waiting_lock_);
  if (has_finding) waiting_.push_back(finding_of(alert, input));
  ++added_;
}

std::size_t threat_reports::waiting_count() const {
  const std::lock_guard hold(waiting_lock_);
  return waiting_.size();
}

bool threat_reports::is_full() const { return waiting_count() >= max_waiting_; }

error threat_reports::store() {
  const std::uint64_t target = added_;
  if (progress_->get()->stored >= target) return {};
  const auto response = std::make_shared<std::promise<error>>();
  std::future<error> outcome = response->get_future();
  const auto finish = [shared = progress_, target, response](const error& failure) {
    shared->update([&](progress& latest) {
      if (latest.stored < target) latest = {failure ? latest.stored : target, failure};
    });
    response->set_value(failure);
  };
  if (const error failure = store_findings(); failure || alerts_ == nullptr) {
    finish(failure);
  } else {
    alerts_->when_stored(finish);
  }
  if (outcome.wait_for(max_wait_) == std::future_status::ready) return outcome.get();
  return {errc::unavailable, "the alerts were not stored within store.timeout"};
}

// Half of the backlog stays free for other modules.
error threat_reports::store_findings() {
  if (learning_ == nullptr) return {};
  const std::lock_guard hold(store_lock_);
  for (std::size_t remaining = waiting_count();;) {
    // No wait would make room in a full project. The module counts those findings, and has an alert for them.
    if (error failure = learning_->flush(); failure && failure.code != errc::too_large)
      return failure;
    if (remaining == 0) return {};
    const std::size_t count = std::min(remaining, (max_waiting_ + 1) / 2);
    if (error failure = pass_on_findings(count)) return failure;
    remaining -= count;
  }
}

// The module counts an invalid finding.
error threat_reports::pass_on_findings(std::size_t count) {
  const std::lock_guard hold(waiting_lock_);
  for (; count > 0 && !waiting_.empty(); --count) {
    if (error failure = learning_->report(waiting_.front()); failure.code == errc::overloaded)
      return failure;
    waiting_.pop_front();
  }
  return {};
}

std::vector<personal_record> threat_reports::find(const data_subject& subject, bool erases) {
  std::vector<personal_record> records;
  const std::lock_guard hold(waiting_lock_);
  std::erase_if(waiting_, [&](const finding& found) {
    const std::string text = fmt::format("{} {} {} {} {}", found.rule, found.source, found.target,
                                         found.summary, found.details);
    if (!subject.occurs_in(text)) return false;
    records.push_back({kept_incidents, text});
    return erases;
  });
  return records;
}

}  // namespace troupe::detection
