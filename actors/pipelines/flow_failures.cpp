// The part of `flow` that decides who is to blame for a failed call.

#include <algorithm>

#include "actors/pipelines/flow.hpp"
#include "messages/failure_rules.hpp"

namespace troupe::pipelines {
namespace {

// The stop of a node overrides the options, because the source gives the item to the next one.
bool uses_attempt(const error& reason, const stage_rules& rules) {
  return verdict_on(reason).uses_attempt ||
         (rules.counts_rejections && reason.code != errc::stopping);
}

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
  note_failure(failed, reason);
  if (stage.rules.traces_hangs && has_timed_out(failed, reason)) {
    trace_hang(failed, reason);
  } else {
    count_failure(failed, reason);
  }
  if (!failed.failure && is_hopeless(failed, reason)) return give_up(index, reason);
  if (is_too_late(failed)) return expire(index);
  pause(index, reason.retry_after);
}

void flow::fail_in_group(std::uint64_t ticket, const error& reason) {
  const stage_rules& rules = stages_[stage_of(ticket).value()].rules;
  const bool may_end_piece = uses_attempt(reason, rules) || !is_retryable(reason.code) ||
                             (rules.give_up_after && reason.may_have_run);
  if (!may_end_piece) return fail(ticket, reason);
  piece& failed = pieces_[piece_of(ticket)];
  adapt_limit(failed, reason);
  note_failure(failed, reason);
  failed.past.goes_alone = true;
  pause(piece_of(ticket), reason.retry_after);
}

void flow::reject(std::uint64_t ticket, const error& reason) {
  piece& failed = pieces_[piece_of(ticket)];
  note_failure(failed, reason);
  ++failed.past.failures;
  give_up(piece_of(ticket), reason);
}

void flow::hold(std::uint64_t ticket) {
  set_aside(pieces_[piece_of(ticket)]);
  push(held_, piece_of(ticket));
}

bool flow::is_held_up() const {
  const auto may_go_on = [](const stage_state& stage) {
    return stage.counts.open > 0 || stage.suspects.first != none;
  };
  return held_.first != none && pauses_.empty() && finished_.empty() &&
         std::ranges::none_of(stages_, may_go_on);
}

bool flow::renew(std::uint64_t ticket, std::uint32_t max_renewals) {
  history& past = pieces_[piece_of(ticket)].past;
  if (past.renewals >= max_renewals) return false;
  note_failure(pieces_[piece_of(ticket)], {errc::bad_input, {}});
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

void flow::count_failure(piece& failed, const error& reason) {
  const stage_rules& rules = stages_[failed.stage].rules;
  history& past = failed.past;
  if (uses_attempt(reason, rules)) {
    ++past.failures;
    // A crash takes the other calls of its worker with it.
    if (rules.traces_hangs && reason.code == errc::crashed && past.failures + 1 == rules.attempts)
      past.is_suspect = true;
  } else if (reason.code == errc::rate_limited || now_ - failed.start >= rules.deadline / 2) {
    past.is_suspect = false;  // It may wait for long, and must not hold the stage meanwhile.
  }
}

bool flow::is_hopeless(const piece& failed, const error& reason) const {
  const stage_rules& rules = stages_[failed.stage].rules;
  const history& past = failed.past;
  const failure_verdict verdict = verdict_on(reason);
  if (verdict.is_final || verdict.is_poison) return true;
  if (rules.give_up_after && now_ - past.failing_since.value_or(now_) >= *rules.give_up_after)
    return reason.code != errc::stopping;
  if (verdict.has_grace && now_ - past.grace_start < rules.grace) return false;
  return uses_attempt(reason, rules) && rules.attempts > 0 && past.failures >= rules.attempts;
}

void flow::note_failure(piece& failed, const error& reason) {
  history& past = failed.past;
  auto* const key = items_[failed.item].key;
  if (!past.failing_since && key != nullptr && key->second.failing_pieces++ == 0) ++failing_keys_;
  const time_point since = past.failing_since.value_or(now_);
  past.failing_since = since;
  if (past.failures == 0) past.grace_start = now_;
  past.has_run = past.has_run || reason.may_have_run;
  if (now_ - since >= stuck_time) {
    stage_counts& counts = stages_[failed.stage].counts;
    counts.stuck += std::exchange(past.is_stuck, true) ? 0U : 1U;
    counts.stuck_on = reason.code;
  }
}

[[gnu::noinline]] void flow::forget_failures(piece& member) {
  auto* const key = items_[member.item].key;
  if (key != nullptr && --key->second.failing_pieces == 0) --failing_keys_;
  if (member.past.is_stuck) --stages_[member.stage].counts.stuck;
  member.past = {};
}

// While a stage answers nothing, the few attempts of a piece count as new work. Otherwise its breaker would not open,
// and an outage would use up the attempts of all pieces.
[[gnu::noinline]] bool flow::counts_as_repeated(const piece& member) const {
  const stage_state& stage = stages_[member.stage];
  return member.past.failures == 0 || member.past.failures >= stage.rules.attempts ||
         stage.has_overtaken(member);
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
  ++stage.counts.retries;
  set_aside(failed);
}

void flow::set_aside(piece& member) {
  member.ticket = 0;
  --stages_[member.stage].counts.open;
  ++stages_[member.stage].counts.waiting;
  calling_stages_ = stages_.size();
  auto* const key = items_[member.item].key;
  if (key != nullptr && !std::exchange(key->second.is_blocked, true))
    parked_ += key->second.items - 1;
}

}  // namespace troupe::pipelines
