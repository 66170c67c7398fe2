#include "runtime/service/calls/output_gate.hpp"

#include "messages/failure_rules.hpp"

namespace troupe::detail {
namespace {

void let_out(const output_gate::output& next, bool is_confirmed) {
  const unconfirmed_scope outside(nullptr);
  if (is_confirmed) return next({});
  next(not_run(caused_by(failure_cause::store,
                         {errc::unavailable, "the state of the sending key was not committed"})));
}

}  // namespace

[[gnu::noinline]] bool output_gate::holds(std::uint64_t version) const {
  const std::lock_guard hold(lock_);
  return version > confirmed_ || !waiting_.empty();
}

bool output_gate::is_full() const {
  const std::lock_guard hold(lock_);
  return waiting_.size() >= max_outputs;
}

void output_gate::pass(std::uint64_t version, output next) {
  std::unique_lock hold(lock_);
  const bool is_confirmed = version <= confirmed_;
  if (!waiting_.empty() || (!is_confirmed && !is_closed_)) {
    waiting_.emplace_back(version, std::move(next));
    return;
  }
  hold.unlock();
  let_out(next, is_confirmed);
}

bool output_gate::is_first_free() const {
  return !waiting_.empty() && (is_closed_ || waiting_.front().first <= confirmed_);
}

bool output_gate::confirm(std::uint64_t version) {
  const std::lock_guard hold(lock_);
  if (!is_closed_) confirmed_ = version;
  return is_first_free();
}

bool output_gate::close() {
  const std::lock_guard hold(lock_);
  is_closed_ = true;
  return is_first_free();
}

void output_gate::drain() {
  for (std::unique_lock hold(lock_); is_first_free() && waiting_.front().second;
       waiting_.pop_front()) {
    output next = std::exchange(waiting_.front().second, {});
    const bool is_confirmed = waiting_.front().first <= confirmed_;
    hold.unlock();
    let_out(std::exchange(next, {}), is_confirmed);
    hold.lock();
  }
}

}  // namespace troupe::detail
