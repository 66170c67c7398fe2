#include "runtime/service/calls/turn_output.hpp"

#include <atomic>
#include <utility>

#include "runtime/node/scheduler.hpp"

namespace troupe::detail {
namespace {

[[gnu::noinline]] void pass_gate(turn_output& output) {
  output.gate->pass(output.version, std::exchange(output.held, {}));
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): only if the memory is used up
const error& undone_request() noexcept {
  static const error reason{.code = errc::cancelled,
                            .text = "the request that has made the call has failed",
                            .may_have_run = false};
  return reason;
}

void effect_list::end(const error* problem) noexcept {
  const output_scope outside(nullptr);
  last_ = nullptr;
  size_ = 0;
  for (held_effect* next = std::exchange(first_, nullptr); next != nullptr;) {
    held_effect& ending = *std::exchange(next, next->next);
    ending.end(ending, problem);
  }
}

// NOLINTNEXTLINE(bugprone-exception-escape): only if the memory is used up
turn_output::~turn_output() {
  if (reserved != 0 && gate->decide(reserved, false))
    run_off_links([draining = gate] { draining->drain(); });
}

void turn_output::release() {
  if (held.empty()) return;
  gate ? pass_gate(*this) : held.end(nullptr);
}

std::shared_ptr<turn_output> turn_output::take() {
  auto taken = make_transient<turn_output>();
  taken->held = std::exchange(held, {});
  taken->gate = gate;
  taken->version = version;
  taken->has_watch = has_watch;
  taken->watch_changes.swap(watch_changes);
  return taken;
}

void turn_output::clear() {
  if (!held.empty()) held.end(&undone_request());
  gate.reset();
  has_waited = nullptr;
  has_let_out = false;
  if (std::exchange(has_watch, false)) watch_changes.clear();
}

void turn_output::release_for_wait() {
  if (has_waited != nullptr) has_waited->store(true, std::memory_order_relaxed);
  has_let_out |= !held.empty();
  release();
}

}  // namespace troupe::detail
