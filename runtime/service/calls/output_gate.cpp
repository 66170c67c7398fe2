#include "runtime/service/calls/output_gate.hpp"

#include <algorithm>
#include <utility>

#include "messages/failure_rules.hpp"

namespace troupe::detail {
namespace {

void end_effects(effect_list& effects, bool is_confirmed) {
  if (is_confirmed) return effects.end(nullptr);
  const error problem = not_run(caused_by(
      failure_cause::store, {errc::unavailable, "the state of the sending key was not committed"}));
  effects.end(&problem);
}

}  // namespace

[[gnu::noinline]] bool output_gate::holds(std::uint64_t version) const {
  const std::lock_guard hold(lock_);
  return version > confirmed_ || !waiting_.empty();
}

std::size_t output_gate::size() const {
  const std::lock_guard hold(lock_);
  return size_;
}

void output_gate::pass(std::uint64_t version, effect_list&& effects) {
  std::unique_lock hold(lock_);
  const bool is_confirmed = version <= confirmed_;
  if (!waiting_.empty() || (!is_confirmed && !is_closed_)) {
    size_ += effects.size();
    waiting_.push_back({.effects = std::move(effects), .version = version});
    return;
  }
  hold.unlock();
  end_effects(effects, is_confirmed);
}

output_gate::ticket output_gate::reserve(effect_list&& effects) {
  const std::lock_guard hold(lock_);
  size_ += effects.size();
  waiting_.push_back({.effects = std::move(effects), .number = ++last_ticket_});
  return last_ticket_;
}

bool output_gate::is_first_free() const {
  return !waiting_.empty() && (is_closed_ || waiting_.front().version <= confirmed_);
}

// After a failed commit it is unknown whether the store has the state, so those effects count as lost.
bool output_gate::decide(ticket reserved, bool is_committed) {
  const std::lock_guard hold(lock_);
  const auto found = std::ranges::find(waiting_, reserved, &entry::number);
  if (found != waiting_.end() && (is_committed || !is_closed_)) {
    found->version = 0;
    found->is_undone = !is_committed;
  }
  return is_first_free();
}

bool output_gate::confirm(std::uint64_t version) {
  const std::lock_guard hold(lock_);
  if (!is_closed_) confirmed_ = std::max(confirmed_, version);
  return is_first_free();
}

bool output_gate::close() {
  const std::lock_guard hold(lock_);
  is_closed_ = true;
  return is_first_free();
}

void output_gate::drain() {
  std::unique_lock hold(lock_);
  if (std::exchange(is_draining_, true)) return;
  for (; is_first_free(); waiting_.pop_front()) {
    entry next = std::move(waiting_.front());
    size_ -= next.effects.size();
    const bool is_confirmed = next.version <= confirmed_;
    hold.unlock();
    next.is_undone ? next.effects.end(&undone_request()) : end_effects(next.effects, is_confirmed);
    hold.lock();
  }
  is_draining_ = false;
}

}  // namespace troupe::detail
