#include "runtime/service/caller_list.hpp"

#include <troupe/module/actor_base.hpp>

#include "runtime/service/dispatcher.hpp"

namespace troupe::detail {

void invoke_callback(const watchdog::callback& done, any_result&& response, const logger& log) {
  try {
    if (done) done(std::move(response));
  } catch (...) {
    log.error("callback_threw", {{"reason", text_of(std::current_exception())}});
  }
}

std::uint64_t caller_list::awaited() {
  const std::lock_guard hold(lock_);
  return size() - ended_;
}

time_point caller_list::end_calls(time_point latest_deadline, const error& reason) {
  std::vector<watchdog::callback> ended;
  time_point next_deadline = time_point::max();
  std::unique_lock hold(lock_);
  for (entry* call = first_; call != nullptr; call = call->next) {
    if (call->has_ended) continue;
    if (call->deadline <= latest_deadline) {
      ended.emplace_back().swap(call->done);
      call->has_ended = true;
      ++ended_;
    } else {
      next_deadline = std::min(next_deadline, call->deadline);
    }
  }
  hold.unlock();
  for (const watchdog::callback& done : ended) {
    const auto respond = [&] { invoke_callback(done, reason, log_); };
    calls_ ? calls_->run_alone(respond) : respond();
  }
  return next_deadline;
}

}  // namespace troupe::detail
