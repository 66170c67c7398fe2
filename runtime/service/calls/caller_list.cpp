#include "runtime/service/calls/caller_list.hpp"

#include <troupe/module/actor_base.hpp>

#include "runtime/service/calls/dispatcher.hpp"

namespace troupe::detail {

void invoke_callback(watchdog::callback& done, any_result&& response, const logger& log) {
  try {
    if (done) done(std::move(response));
  } catch (...) {
    log.error("callback_threw", {{"reason", text_of(std::current_exception())}});
  }
}

std::uint64_t caller_list::awaited() {
  const std::lock_guard hold(lock_);
  return size() - deadlines_.ended();
}

time_point caller_list::end_calls(time_point latest_deadline, const error& reason) {
  // The lock orders this with an `add` whose `expect` has relied on the present check.
  std::unique_lock hold(lock_);
  const std::uint64_t count = size();
  hold.unlock();
  return deadlines_.end_calls(lock_, count, latest_deadline, [&](watchdog::callback& done) {
    const auto respond = [&] { invoke_callback(done, reason, log_); };
    calls_ ? calls_->run_alone(respond) : respond();
  });
}

}  // namespace troupe::detail
