#include "tests/chaos/models/supervisor_model.hpp"

#include <algorithm>
#include <utility>

namespace troupe::chaos {

void supervisor_model::evaluate() {
  if (!current_.orphans.empty() && now_ >= current_.orphan_deadline) current_.orphans.clear();
  decide();
  while (!actions_.empty()) {
    const auto action = std::move(actions_.front());
    actions_.pop_front();
    action();
  }
}

void supervisor_model::started(const std::string& actor) {
  if (const auto known = find_actor(actor)) record_start(*known);
}

void supervisor_model::ended(const std::string& actor, const ending& end) {
  current_.orphans.erase(actor);
  const auto known = find_actor(actor);
  if (!known) return;
  known->actor.clear();
  if (std::exchange(known->is_published, false)) {
    histories_[known->spec.id].last_reason = summary_of(end.reason);
    effects_.add(now_, "child_ended", text_of(actor, end.reason, end.killer));
    if (end.is_dead_letter) add_letter(path_of(*known), end);
  }
  record_end(known, end.is_failure);
  announce_end(*known, actor, end.reason);
}

void supervisor_model::add(const supervision::child_spec& spec, bool is_valid) {
  const auto code = current_.exit_reason         ? errc::stopping
                    : !is_valid || find(spec.id) ? errc::bad_input
                                                 : errc::none;
  effects_.add(now_, "add", to_string(code));
  if (code != errc::none) return;
  roster_.push_back({spec, true});
  current_.children.push_back(std::make_shared<child>(child{spec, ++last_position_}));
}

void supervisor_model::remove(const std::string& id) {
  const auto known = find(id);
  if (!known) return effects_.add(now_, "remove " + id, "bad_input");
  std::erase_if(roster_, [&](const auto& entry) { return entry.spec.id == id; });
  current_.callers.insert("remove " + id);
  known->is_removed = true;
  if (!is_alive(*known)) return forget(known);
  ask_to_stop(known);
}

void supervisor_model::wait_for_start() {
  if (current_.was_ready) return effects_.add(now_, "start", "none");
  if (current_.exit_reason) return effects_.add(now_, "start", "stopping");
  current_.callers.insert("start");
}

void supervisor_model::stop(bool has_caller) {
  if (has_caller) current_.callers.insert("stop");
  if (current_.exit_reason) return;
  current_.is_asked_to_stop = true;
  current_.orphans.clear();
  begin_stop("shutdown", errc::stopping);
}

std::vector<std::string> supervisor_model::published_actors() const {
  std::vector<std::string> out;
  for (const auto& known : current_.children) {
    if (known->is_published) out.push_back(known->actor);
  }
  return out;
}

tree_snapshot supervisor_model::snapshot() {
  tree_snapshot out;
  for (const auto& known : current_.children) {
    const auto& [incarnation, last_reason] = histories_[known->spec.id];
    out.entries.push_back({.path = path_of(*known),
                           .supervisor = known->spec.is_supervisor,
                           .incarnation = incarnation,
                           .restarts = std::max<std::uint64_t>(incarnation, 1) - 1,
                           .running = known->is_published,
                           .last_reason = last_reason});
    if (responds(*known)) out.entries.emplace_back().path = known->actor;
  }
  return out;
}

supervision::supervision_report supervisor_model::report() {
  auto out = totals_;
  const auto part = report_of_child();
  for (const auto& known : current_.children) {
    if (!responds(*known)) continue;
    out.starts += part.starts;
    out.deaths += part.deaths;
    out.restarts += part.restarts;
    out.kills += part.kills;
    out.gave_up += part.gave_up;
    out.dead_letters.insert(out.dead_letters.begin(), part.dead_letters.front());
  }
  return out;
}

supervisor_model::child_ptr supervisor_model::find(const std::string& id) const {
  const auto found =
      std::ranges::find(current_.children, id, [](auto& known) { return known->spec.id; });
  return found == current_.children.end() ? nullptr : *found;
}

supervisor_model::child_ptr supervisor_model::find_actor(const std::string& actor) const {
  const auto found = std::ranges::find(current_.children, actor, &child::actor);
  return found == current_.children.end() ? nullptr : *found;
}

void supervisor_model::respond(const std::string& caller, errc code) {
  for (auto count = current_.callers.erase(caller); count > 0; --count)
    effects_.add(now_, caller, to_string(code));
}

void supervisor_model::begin_incarnation() {
  effects_.add(now_, "child_started", text_of(actor_name("s", {++incarnations_["s"]})));
  current_.jitter.seed(supervision::seed_for(seed_, "s"));
  current_.orphan_deadline = now_ + std::chrono::seconds(5);
  for (const auto& entry : roster_)
    current_.children.push_back(std::make_shared<child>(child{entry.spec, ++last_position_}));
}

void supervisor_model::end_incarnation(const error& reason) {
  effects_.add(now_, "child_ended", text_of(actor_name("s", {incarnations_["s"]}), reason));
  const auto ended = std::exchange(current_, {});
  for (const auto& caller : ended.callers) effects_.add(now_, caller, "unavailable");
  for (const auto& known : ended.children) {
    if (known->actor.empty()) continue;
    effects_.add(now_, "signal", "kill " + known->actor);
    current_.orphans.insert(known->actor);
  }
  begin_incarnation();
  decide();
}

void supervisor_model::decide() {
  if (!current_.orphans.empty() || current_.is_finished) return;
  for (const auto& known : current_.children) {
    if (known->state != phase::stopping || now_ < known->due) continue;
    known->state = phase::killed;
    ++totals_.kills;
    actions_.emplace_back([this, known] { effects_.add(now_, "signal", "kill " + known->actor); });
  }
  if (current_.exit_reason) return finish_stop();
  if (current_.group_begin && stop_from(*current_.group_begin) && now_ >= current_.group_resume) {
    for (const auto& known : current_.children) {
      const bool stays_ended =
          known->state == phase::ended && known->spec.restart == restart_type::temporary;
      if (is_in_group(*known) && !stays_ended) wait_until(*known, {});
    }
    current_.group_begin.reset();
  }
  if (!current_.group_begin) start_due_children();
  const auto is_settled = [](const child_ptr& known) {
    return known->state == phase::running || known->state == phase::ended;
  };
  if (!std::ranges::all_of(current_.children, is_settled)) return;
  current_.was_ready = true;
  respond("start", errc::none);
}

void supervisor_model::finish_stop() {
  current_.is_finished = stop_from(0);
  if (!current_.is_finished) return;
  actions_.emplace_back([this] {
    const auto reason = *current_.exit_reason;
    effects_.add(now_, "supervisor_stopped", text_of("s#0", reason));
    respond("stop", errc::none);
    end_incarnation(reason);
  });
}

bool supervisor_model::stop_from(std::uint64_t position) {
  for (auto known = current_.children.rbegin(); known != current_.children.rend(); ++known) {
    if ((*known)->position < position || !is_alive(**known)) continue;
    ask_to_stop(*known);
    return false;
  }
  return true;
}

void supervisor_model::ask_to_stop(const child_ptr& known) {
  if (is_leaving(*known)) return;
  known->state = phase::stopping;
  known->due = known->spec.shutdown_time ? now_ + *known->spec.shutdown_time : time_point::max();
  actions_.emplace_back([this, known] {
    if (known->actor.empty()) return;
    announce_end(*known, known->actor, {errc::stopping, "asked to stop"});
    effects_.add(now_, "signal", "stop " + known->actor);
  });
}

void supervisor_model::announce_end(child& known, const std::string& actor, const error& reason) {
  if (!std::exchange(known.is_announced, false)) return;
  const bool stays = is_leaving(known) ? known.spec.restart != restart_type::temporary
                                       : known.state != phase::ended;
  const bool returns =
      current_.exit_reason ? current_.is_asked_to_stop : stays && !known.is_removed;
  effects_.add(now_, "down", text_of(actor, reason) + (returns ? " returns" : ""));
}

void supervisor_model::start_due_children() {
  bool is_blocked = false;
  for (const auto& known : current_.children) {
    const bool is_ordered =
        restarts_group(rules_.restart_strategy) ||
        (rules_.restart_strategy == strategy::one_for_one && !known->running_since);
    if (known->state == phase::waiting && known->due <= now_ && !(is_ordered && is_blocked)) {
      known->state = phase::starting;
      actions_.emplace_back([this, known] { spawn(known); });
    }
    if (is_ordered && known->state <= phase::starting) is_blocked = true;
  }
}

void supervisor_model::spawn(const child_ptr& known) {
  auto& record = histories_[known->spec.id];
  record.incarnation = ++incarnations_[known->spec.id];
  const auto actor = actor_name(path_of(*known), {record.incarnation});
  const auto failure = std::exchange(failures_[known->spec.id], start_failure::none);
  ++totals_.starts;
  if (failure == start_failure::none) {
    known->actor = actor;
    known->is_published = known->is_announced = true;
    effects_.add(now_, "child_started", text_of(actor));
    effects_.add(now_, "up", actor);
    if (!known->spec.is_supervisor) record_start(*known);
    return decide();
  }
  const error reason{
      errc::crashed,
      failure == start_failure::no_actor
          ? "did not start: [only for operators] the spawn function returned no actor"
          : "did not start: [only for operators] as planned"};
  record.last_reason = summary_of(reason);
  effects_.add(now_, "child_start_failed", text_of(actor, reason));
  if (failure != start_failure::in_decoration) return record_end(known, true);
  known->actor = actor;
  effects_.add(now_, "signal", "kill " + actor);
}

void supervisor_model::record_start(child& known) const {
  if (known.state == phase::starting) known.state = phase::running;
  known.running_since = now_;
}

void supervisor_model::wait_until(child& known, time_point due) {
  known.state = phase::waiting;
  known.due = due;
}

void supervisor_model::record_end(const child_ptr& known, bool is_failure) {
  const auto jitter = std::generate_canonical<double, 53>(current_.jitter);
  const auto rule = known->spec.restart;
  const bool is_decided = is_leaving(*known) || current_.exit_reason || is_in_group(*known);
  if (!is_leaving(*known)) ++totals_.deaths;
  const auto last_state = std::exchange(known->state, phase::ended);
  if (is_decided) {
    if (is_in_group(*known) && rule != restart_type::temporary) wait_until(*known, {});
    if (known->is_removed && !current_.exit_reason) forget(known);
  } else if (rule == restart_type::permanent || (rule == restart_type::transient && is_failure)) {
    restart(*known, now_ + next_pause(*known, last_state, jitter));
  } else {
    retire(known);
  }
  decide();
}

duration supervisor_model::next_pause(child& known, phase last_state, double jitter) const {
  const auto& backoff = known.spec.restart_backoff;
  if (last_state == phase::running && now_ - *known.running_since >= backoff.reset_after)
    known.quick_restarts = 0;
  const auto factor = 1 << std::min(known.quick_restarts++, 20U);
  const auto pause = static_cast<double>(std::min(backoff.base * factor, backoff.max).count());
  const duration min_pause = last_state == phase::starting
                                 ? std::min(backoff.after_failed_start * factor, backoff.max)
                                 : duration{0};
  return std::max(min_pause, duration(static_cast<duration::rep>(pause * (0.8 + 0.4 * jitter))));
}

void supervisor_model::restart(child& known, time_point due) {
  const bool is_group = restarts_group(rules_.restart_strategy);
  wait_until(known, is_group ? time_point{} : due);
  ++totals_.restarts;
  current_.restarts.push_back(now_);
  std::erase_if(current_.restarts, [&](time_point time) { return now_ - time > rules_.period; });
  if (current_.restarts.size() > rules_.max_restarts) {
    return give_up(known, concat({"gave up after ", std::to_string(rules_.max_restarts),
                                  " restarts within its period; last: "}));
  }
  if (!is_group) return;
  current_.group_resume = current_.group_begin ? std::max(current_.group_resume, due) : due;
  current_.group_begin = rules_.restart_strategy == strategy::one_for_all ? 0 : known.position;
}

void supervisor_model::retire(const child_ptr& known) {
  const bool is_last = std::ranges::all_of(current_.children, [](const child_ptr& other) {
    return !other->spec.significant || other->state == phase::ended;
  });
  if (known->spec.significant && (is_last || rules_.shutdown_on == supervision::auto_shutdown::any))
    give_up(*known, "a significant child ended: ");
  if (rules_.restart_strategy == strategy::simple_one_for_one) forget(known);
}

void supervisor_model::forget(const child_ptr& known) {
  const auto& id = known->spec.id;
  std::erase_if(roster_, [&](const auto& entry) { return entry.is_added && entry.spec.id == id; });
  histories_.erase(id);
  respond("remove " + id, errc::none);
  std::erase(current_.children, known);
}

void supervisor_model::give_up(const child& last, const std::string& cause) {
  const auto text = concat({cause, path_of(last), " (", histories_[last.spec.id].last_reason, ")"});
  ++totals_.gave_up;
  effects_.add(now_, "supervisor_gave_up", text_of("s#0", {errc::unavailable, text}));
  effects_.add(now_, "gone", "s");
  begin_stop(text, errc::unavailable);
}

void supervisor_model::begin_stop(const std::string& text, errc start_error) {
  current_.exit_reason = error{errc::stopping, text};
  current_.group_begin.reset();
  for (const auto& known : current_.children) {
    if (known->state == phase::waiting) known->state = phase::ended;
  }
  respond("start", start_error);
}

void supervisor_model::add_letter(const std::string& path, const ending& end) {
  auto& letters = totals_.dead_letters;
  for (auto& letter : letters) {
    if (letter.path != path || letter.id != end.killer) continue;
    ++letter.kills;
    return;
  }
  letters.push_back({.path = path, .id = end.killer, .reason = end.reason.text, .kills = 1});
  if (letters.size() > 64) letters.erase(letters.begin());
}

}  // namespace troupe::chaos
