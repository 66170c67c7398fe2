#include "runtime/service/worker/worker_screen.hpp"

namespace troupe::detail {

worker_screen::worker_screen(service_worker_actor::pointer self, const worker_dependencies& deps,
                             worker_queue& queue, worker_responses& responses)
    : self_(self),
      host_(*deps.host),
      queue_(queue),
      responses_(responses),
      seam_(host_.seam_of(deps.context.path, self->address())),
      screen_(deps.screen) {}

[[gnu::cold, gnu::noinline]] std::optional<any_result> worker_screen::handle(
    any_worker& worker, const service_job& job, call_context& context, time_point now,
    const any_worker::make_late_response& later) {
  const result<fatal_mark> mark = screen_ && !is_start(job.request)
                                      ? screen_->check(job, seam_ && is_poisoned(job))
                                      : fatal_mark();
  if (!mark) {
    responses_.keep_next_cause();
    return mark.error();
  }
  const marked_scope marked(screen_.get(), *mark);
  is_in_seam_ = true;
  error injected = seam_ ? seam_->before_handler(job, now) : error();
  is_in_seam_ = false;
  if (injected) return injected;
  std::optional<any_result> response = worker.handle(job.request, context, later);
  if (mark->fingerprint != 0 && context.open_request_key() != 0) {
    if (marks_.size() > 2 * responses_.open().size())
      std::erase_if(
          marks_, [this](const auto& kept) { return !responses_.open().deadline_of(kept.first); });
    marks_[context.open_request_key()] = *mark;
  }
  if (seam_ && response && *response && !**response) seam_->note_declined(job);
  if (seam_) seam_->after_handler();
  return response;
}

[[gnu::cold, gnu::noinline]] void worker_screen::run_marked(std::uint64_t key,
                                                            const std::function<void()>& work) {
  if (!screen_->is_active()) marks_.clear();
  const auto found = marks_.find(key);
  const marked_scope marked(screen_.get(), found == marks_.end() ? fatal_mark() : found->second);
  work();
}

// The message is urgent, so that the worker responds before it looks at what has come meanwhile.
[[gnu::noinline]] bool worker_screen::pauses_for_cost() {
  if (!owes_time()) return false;
  queue_.is_free = false;
  if (std::exchange(is_pausing_, true)) return true;
  pause_start_ = host_.now();
  self_->send<caf::message_priority::high>(self_, wake_atom::value);
  return true;
}

}  // namespace troupe::detail
