#include "runtime/cluster/entities/clustered_keys.hpp"

#include <troupe/time_limit.hpp>

#include "actors/cluster/entities/key_outbox.hpp"
#include "actors/cluster/entities/timer_rules.hpp"
#include "runtime/service/keys/key_cell.hpp"

namespace troupe::cluster {

error clustered_keys::check(const key_state& changed, bool is_stored) {
  if (!has_success_.load(std::memory_order_relaxed)) has_success_ = true;
  if (is_stored) return {};
  if (!changed.sends.empty()) return missing_outbox();
  return changed.bytes ? check_state_size(changed, 0, settings_) : error{};
}

void clustered_keys::note_failed_attempt(const std::string& key) {
  const std::lock_guard hold(lock_);
  if (has_success_.exchange(false)) {
    had_success_ = true;
    failed_keys_.clear();
  }
  if (failed_keys_.size() < self_ejection::min_failures) failed_keys_.insert(stable_hash(key));
}

void clustered_keys::pass_outcomes(self_ejection& ejection) {
  const std::lock_guard hold(lock_);
  const bool ends_with_success = has_success_.exchange(false);
  if (std::exchange(had_success_, false) || ends_with_success) ejection.record_success();
  for (const std::uint64_t key : std::exchange(failed_keys_, {})) {
    if (!ends_with_success) ejection.record_failure(key);
  }
}

void clustered_keys::report(const std::string& key, const error& problem) {
  if (!is_failure_of_key(problem)) return;
  const std::lock_guard hold(lock_);
  key_news& news = news_[key];
  ++news.failures;
  news.last_error = problem.code;
}

void clustered_keys::report_wait(const detail::entity_cell& cell,
                                 const detail::keyed_request& waiter) {
  if (const auto held = key_hold_of(waiter)) report_wait(cell, *held);
}

// The last call that closes a cycle finds a key that awaits another.
void clustered_keys::report_wait(const detail::entity_cell& cell, const wire::KeyHold& waiter) {
  {
    const std::lock_guard hold(cell.lock);
    if (cell.holder == nullptr || cell.holder->open_key_calls == 0) return;
  }
  const std::lock_guard hold(lock_);
  news_[cell.name].waiters.push_back(waiter);
  wake();
}

bool clustered_keys::is_own(std::string_view key) const {
  const std::lock_guard hold(lock_);
  return !knows_owners_ || admission_.owns(key);
}

detail::any_result clustered_keys::decode_timer(const std::string& bytes) const {
  return decode_request_(bytes);
}

duration clustered_keys::time_of_timer(duration service_deadline) const {
  return std::max(work_attempt_time, time_limit(service_deadline).value);
}

// A dead letter stays among the timers, and is never due.
bool clustered_keys::fail_timer(const std::string& key, detail::key_timer& timer,
                                const error& problem, time_point now) {
  report(key, problem);
  const timer_fate fate = note_failure(timer, problem, now, give_up_after_);
  if (fate == timer_fate::dropped) return false;
  if (fate == timer_fate::dead_letter) {
    timer.due = now;
    timer.retry = time_point::max();
  }
  const std::lock_guard hold(lock_);
  key_news& news = news_[key];
  news.has_failed_timer = true;
  if (const std::string_view event = log_event_for(timer, fate);
      !event.empty() && problem.code != errc::stopping) {
    news.log_event = event;
    news.reason = problem.text;
  }
  return true;
}

void clustered_keys::note_end(const std::string& key, std::uint64_t version) {
  const std::lock_guard hold(lock_);
  admission_.note_end(key, version);
}

bool clustered_keys::admit(const detail::entity_cell& cell, bool may_begin) {
  const std::lock_guard hold(lock_);
  if (admission_.admit(cell.name, cell.has_bytes(), may_begin)) return true;
  if (admission_.has_wanted()) wake();
  return false;
}

void clustered_keys::set_rules(key_admission::rules next) {
  const std::lock_guard hold(lock_);
  admission_.set_rules(std::move(next));
  knows_owners_ = true;
}

void clustered_keys::with_admission(const std::function<void(key_admission&)>& use) {
  const std::lock_guard hold(lock_);
  use(admission_);
}

std::map<std::string, key_news> clustered_keys::take_news() {
  const std::lock_guard hold(lock_);
  has_woken_ = false;
  return std::exchange(news_, {});
}

void clustered_keys::call_at_urgent_news(std::function<void()> wake) {
  const std::lock_guard hold(lock_);
  wake_.swap(wake);
  has_woken_ = false;
}

void clustered_keys::wake() {
  if (wake_ && !std::exchange(has_woken_, true)) wake_();
}

std::unique_ptr<wire::KeyHold> key_hold_of(const detail::keyed_request& request) {
  if (request.is_released || request.service.empty()) return nullptr;
  auto held = std::make_unique<wire::KeyHold>();
  held->set_service(request.service);
  held->set_key(request.key());
  held->set_serial(request.hold);
  return held;
}

}  // namespace troupe::cluster
