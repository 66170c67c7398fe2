// The part of `service_worker_state` that only chaos tests and services with fatal requests run.

#include "runtime/service/service_worker_actor.hpp"
#include "runtime/service/worker_seam.hpp"

namespace troupe::detail {

[[gnu::cold, gnu::noinline]] std::optional<any_result> service_worker_state::handle_screened(
    const service_job& job, call_context& context, time_point now,
    const any_worker::make_late_response& later) {
  const result<fatal_mark> mark =
      screen_ ? screen_->check(job, seam_ && is_poisoned(job)) : fatal_mark();
  has_screen_rejected_ = !mark;
  if (!mark) return mark.error();
  const marked_scope marked(screen_.get(), *mark);
  is_in_seam_ = true;
  error injected = seam_ ? seam_->before_handler(job, now) : error();
  is_in_seam_ = false;
  if (injected) return injected;
  std::optional<any_result> response = worker_->handle(job.request, context, later);
  if (mark->fingerprint != 0 && context.open_request_key() != 0) {
    if (marks_.size() > 2 * open_.size())
      std::erase_if(marks_, [this](const auto& kept) { return !open_.deadline_of(kept.first); });
    marks_[context.open_request_key()] = *mark;
  }
  if (seam_) seam_->after_handler();
  return response;
}

[[gnu::cold, gnu::noinline]] void service_worker_state::run_marked(
    std::uint64_t key, const std::function<void()>& work) {
  if (!screen_->is_active()) marks_.clear();
  const auto found = marks_.find(key);
  const marked_scope marked(screen_.get(), found == marks_.end() ? fatal_mark() : found->second);
  work();
}

}  // namespace troupe::detail
