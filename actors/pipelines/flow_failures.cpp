// The part of `flow` that decides who is to blame for a failed call.

#include <algorithm>

#include "actors/pipelines/flow.hpp"

namespace troupe::pipelines {
namespace {

bool counts_as_failure(errc code, const stage_rules& rules) {
  if (code == errc::stopping) return false;
  return rules.counts_rejections ||
         (code != errc::overloaded && code != errc::rate_limited && code != errc::unavailable);
}

// After `fenced`, another owner of the lease can take the item.
bool deserves_another_attempt(errc code) { return is_retryable(code) || code == errc::fenced; }

}  // namespace

void flow::fail_overdue() {
  if (now_ < next_overdue_) return;
  next_overdue_ = time_point::max();
  for (std::size_t index = pieces_.size(); index-- > 0;) {  // `fail` may add pieces.
    const piece& member = pieces_[index];
    const duration limit = stages_[member.stage].rules.max_open_time;
    if (member.ticket == 0 || limit == duration{0}) continue;
    if (member.start + limit > now_) {
      next_overdue_ = std::min(next_overdue_, member.start + limit);
    } else {
      fail(member.ticket,
           {errc::deadline_exceeded, "no receipt within the write_deadline of the sink"});
    }
  }
}

void flow::fail(std::uint64_t ticket, const error& reason) {
  stage_state& stage = stages_[stage_of(ticket).value()];
  const std::uint32_t index = piece_of(ticket);
  piece& failed = pieces_[index];
  adapt_limit(failed, reason);
  if (stage.rules.traces_hangs && has_timed_out(failed, reason)) {
    trace_hang(failed, reason);
  } else {
    count_failure(failed, reason.code);
  }
  const bool is_exhausted =
      stage.rules.attempts > 0 && failed.past.failures >= stage.rules.attempts;
  if (!failed.failure && (is_exhausted || !deserves_another_attempt(reason.code)))
    return give_up(index, reason);
  if (is_too_late(failed)) return expire(index);
  pause(index, reason.retry_after);
}

void flow::fail_in_group(std::uint64_t ticket, const error& reason) {
  if (!counts_as_failure(reason.code, stages_[stage_of(ticket).value()].rules))
    return fail(ticket, reason);
  piece& failed = pieces_[piece_of(ticket)];
  adapt_limit(failed, reason);
  failed.past.goes_alone = true;
  pause(piece_of(ticket), reason.retry_after);
}

bool flow::renew(std::uint64_t ticket, std::uint32_t max_renewals) {
  history& past = pieces_[piece_of(ticket)].past;
  if (past.renewals >= max_renewals) return false;
  ++past.renewals;
  past.pause = {};
  pause(piece_of(ticket), {});
  return true;
}

// A handler may also return `deadline_exceeded`, long before the deadline of its own call.
bool flow::has_timed_out(const piece& failed, const error& reason) const {
  return reason.code == errc::deadline_exceeded && !is_too_late(failed) &&
         (!reason.may_have_run || now_ - failed.start >= stages_[failed.stage].rules.deadline / 2);
}

// If later calls were answered, one that has run was not late because of a queue.
void flow::adapt_limit(const piece& failed, const error& reason) {
  stage_state& stage = stages_[failed.stage];
  const bool is_overload =
      has_timed_out(failed, reason)
          ? !reason.may_have_run || (!stage.has_overtaken(failed) && !stage.had_only(failed))
          : reason.code == errc::overloaded && !reason.may_have_run;
  if (is_overload) stage.limit.record_overload(failed.position);
}

void flow::trace_hang(piece& failed, const error& reason) {
  if (!reason.may_have_run) return;
  stage_state& stage = stages_[failed.stage];
  history& past = failed.past;
  // Meanwhile the service replaces its worker, and the other pieces have a turn.
  if (past.is_suspect) stage.suspects_rest_until = now_ + stage.rules.deadline / 2;
  const bool counts = stage.had_only(failed) ||
                      (stage.has_overtaken(failed) && past.failures + 1 != stage.rules.attempts);
  if (counts) ++past.failures;
  if (!counts || past.failures + 1 == stage.rules.attempts) past.is_suspect = true;
}

void flow::count_failure(piece& failed, errc code) {
  const stage_rules& rules = stages_[failed.stage].rules;
  history& past = failed.past;
  if (counts_as_failure(code, rules)) {
    ++past.failures;
    // A crash takes the other calls of its worker with it.
    if (rules.traces_hangs && code == errc::crashed && past.failures + 1 == rules.attempts)
      past.is_suspect = true;
  } else if (code == errc::rate_limited || now_ - failed.start >= rules.deadline / 2) {
    past.is_suspect = false;  // It may wait for long, and must not hold the stage meanwhile.
  }
}

[[gnu::noinline]] void flow::expire(std::uint32_t index) {
  give_up(index, {errc::deadline_exceeded, "the deadline of the item has passed"});
}

void flow::give_up(std::uint32_t index, const error& reason) {
  const piece& failed = pieces_[index];
  ++stages_[failed.stage].counts.failed;
  auto failure =
      std::make_shared<piece_failure>(piece_failure{failed.stage, reason, failed.past.failures});
  failure->reason.may_have_run = true;  // in an earlier stage or attempt
  enter(stages_.size() - 1, failed.item, failed.path).failure = std::move(failure);
  --stages_[pieces_[index].stage].counts.open;
  release(index);
}

void flow::pause(std::uint32_t index, duration min_pause) {
  piece& failed = pieces_[index];
  stage_state& stage = stages_[failed.stage];
  duration& length = failed.past.pause;
  failed.ticket = 0;
  length = std::min(std::max(2 * length, stage.rules.pause), stage.rules.max_pause);
  // Parked items must not multiply the calls that a failing service gets.
  if (length == stage.rules.max_pause && under_way_ > max_items_) {
    const std::size_t factor = std::min<std::size_t>(pauses_.size() / max_items_, 1000);
    min_pause = std::max(min_pause, length * static_cast<duration::rep>(factor));
  }
  const time_point end =
      now_ + std::max(length, std::min<duration>(min_pause, std::chrono::minutes(1)));
  pauses_.push(
      {failed.failure ? end : std::min(end, items_[failed.item].deadline), ++pause_count_, index});
  --stage.counts.open;
  ++stage.counts.waiting;
  ++stage.counts.retries;
  calling_stages_ = stages_.size();
  auto* const key = items_[failed.item].key;
  if (key != nullptr && !std::exchange(key->second.is_blocked, true))
    parked_ += key->second.items - 1;
}

}  // namespace troupe::pipelines
