#include "tests/chaos/models/router_model.hpp"

#include <algorithm>

namespace troupe::chaos {

void router_model::admit(const routing::job_spec& spec) {
  if (waiting() >= rules_.waiting_limit) reclaim_slots();
  job added{.spec = spec, .accepted = now_};
  added.lane = spec.cost < rules_.pool_cost ? placement::pool : placement::detached;
  added.spec.hedge =
      spec.hedge && added.lane == placement::detached && rules_.retries.hedge_ratio > 0;
  if (const auto code = rejection_of(added); code != errc::none) {
    ++(code == errc::poisoned ? report_.counters.quarantined : report_.counters.refused);
    effects_.add(now_, subject_of(spec.id), "leaves the gate as cancelled after 0");
    effects_.add(now_, "gate", "counts a failure");
    effects_.add(now_, subject_of(spec.id), to_string(code));
    return send_waiting();  // to the slots that were reclaimed
  }
  ++report_.counters.accepted;
  budget_.first_attempt(now_);
  jobs_.emplace(spec.id, added);
  send_waiting();
}

void router_model::finish(std::size_t number, outcome kind, errc worker_error) {
  auto& ended = attempts_.at(number);
  const auto found = jobs_.find(ended.job);
  const bool is_response = kind == outcome::result || kind == outcome::error;
  const bool was_dead = is_current(ended) && workers_[ended.worker].losses > 0;
  std::erase(workers_[ended.worker].slots, number);
  if (is_current(ended)) record_response(workers_[ended.worker], number, is_response);
  const auto jitter = kind == outcome::crashed ? std::generate_canonical<double, 53>(jitter_) : 0.0;
  if (kind == outcome::crashed) ++report_.counters.crashes;
  if (found == jobs_.end()) {
    ++report_.counters.late;
    return send_waiting();
  }
  auto& open = found->second;
  const bool is_hedge = open.running.front() != number;
  std::erase(open.running, number);
  if (is_response) {
    if (is_hedge) ++report_.counters.hedges_won;
    if (kind == outcome::result && open.spec.hedge) record_slowdown(open);
    kind == outcome::result ? end(open, errc::none, report_.counters.answered)
                            : end(open, worker_error, report_.counters.failed);
  } else if (kind == outcome::crashed && ++open.kills >= rules_.kills_limit) {
    poison(open, workers_[ended.worker].path);
  } else {
    if (kind == outcome::dropped && was_dead && !is_hedge) --open.attempts;
    if (open.running.empty()) retry(open, kind, jitter);
  }
  send_waiting();
}

void router_model::up(const child_up& event) {
  if (event.runs_on == placement::none) return;
  auto known = std::ranges::find(workers_, event.path, &worker::path);
  if (known == workers_.end()) known = workers_.insert(known, {.path = event.path});
  if (known->incarnation < event.incarnation)
    *known = {.path = event.path, .incarnation = event.incarnation, .lane = event.runs_on};
  send_waiting();
}

void router_model::down(const child_down& event) {
  const auto known = std::ranges::find(workers_, event.path, &worker::path);
  if (known != workers_.end() && known->incarnation <= event.incarnation) {
    known->incarnation = event.incarnation;
    known->runs = false;
    known->is_gone = !event.will_restart;
  }
  abandon_stranded();
}

void router_model::gone(const std::string& supervisor) {
  for (auto& known : workers_) {
    if (!supervisor.empty() && !known.path.starts_with(supervisor + "/")) continue;
    known.runs = false;
    known.is_gone = true;
  }
  abandon_stranded();
}

void router_model::tick() {
  end_all([&](const job& open) { return open.spec.deadline <= now_; }, errc::deadline_exceeded,
          report_.counters.expired);
  send_waiting();
  while (!hedges_.empty() && hedges_.begin()->first <= now_)
    hedge(hedges_.extract(hedges_.begin()).mapped());
}

void router_model::stop() {
  end_all([](const job&) { return true; }, errc::stopping, report_.counters.abandoned);
}

routing::router_report router_model::report() const {
  auto out = report_;
  out.waiting = waiting();
  out.in_flight = jobs_.size() - out.waiting;
  for (const auto& known : workers_) out.workers += known.runs ? 1 : 0;
  return out;
}

std::uint64_t router_model::slots_in_use() const {
  std::uint64_t count = 0;
  for (const auto& known : workers_) {
    for (const auto number : known.slots)
      count += known.runs && !attempts_[number].overdue_since ? 1U : 0U;
  }
  return count;
}

std::uint64_t router_model::waiting() const {
  return static_cast<std::uint64_t>(
      std::ranges::count_if(jobs_, [](const auto& entry) { return entry.second.running.empty(); }));
}

router_model::job* router_model::first_in(placement lane) {
  for (auto& [id, open] : jobs_) {
    if (open.lane == lane && open.running.empty() && !open.pause_end) return &open;
  }
  return nullptr;
}

std::optional<std::size_t> router_model::worker_for(placement lane) const {
  const auto serves = [&](const worker& known) { return known.lane == lane && !known.is_gone; };
  if (std::ranges::none_of(workers_, serves))
    lane = lane == placement::pool ? placement::detached : placement::pool;
  const auto depth = lane == placement::pool ? rules_.pool_depth : rules_.detached_depth;
  for (std::size_t load = 0; load < depth; ++load) {
    for (std::size_t index = 0; index < workers_.size(); ++index) {
      if (is_ready(workers_[index], lane) && workers_[index].slots.size() == load) return index;
    }
  }
  return std::nullopt;
}

errc router_model::rejection_of(const job& added) {
  if (added.spec.deadline <= now_) return errc::deadline_exceeded;
  if (all_gone()) return errc::unavailable;
  const auto* suspect = last_poisoning(added.spec.content);
  if (suspect && suspect->jobs >= 2) return errc::poisoned;
  const bool can_start = !first_in(added.lane) && worker_for(added.lane);
  return can_start || waiting() < rules_.waiting_limit ? errc::none : errc::overloaded;
}

void router_model::send(job& open, std::size_t index) {
  auto& receiver = workers_[index];
  open.running.push_back(attempts_.size());
  receiver.slots.push_back(attempts_.size());
  attempts_.push_back({open.spec.id, index, receiver.incarnation});
  effects_.add(now_, "send", text_of(open.spec.id, receiver.path, receiver.incarnation));
}

void router_model::send_waiting() {
  for (auto& [id, open] : jobs_) {
    if (open.pause_end && *open.pause_end <= now_) open.pause_end.reset();
  }
  if (waiting() > 0) reclaim_slots();
  for (const auto lane : {placement::pool, placement::detached}) {
    while (auto* open = first_in(lane)) {
      const auto index = worker_for(lane);
      if (!index) break;
      ++open->attempts;
      open->started = now_;
      if (open->spec.hedge && slowdown_) {
        const auto delay = static_cast<double>(open->spec.cost.count()) * *slowdown_;
        hedges_.emplace(now_ + std::max(millisecond, duration(static_cast<duration::rep>(delay))),
                        attempts_.size());
      }
      send(*open, *index);
    }
  }
}

router_model::job* router_model::job_led_by(std::size_t number) {
  const auto found = jobs_.find(attempts_[number].job);
  if (found == jobs_.end() || found->second.running.empty()) return nullptr;
  return found->second.running.front() == number ? &found->second : nullptr;
}

void router_model::hedge(std::size_t number) {
  auto* open = job_led_by(number);
  const auto busy = attempts_[number].worker;
  for (std::size_t index = 0; open && index < workers_.size(); ++index) {
    const auto& idle = workers_[index];
    if (index == busy || !is_ready(idle, workers_[busy].lane) || !idle.slots.empty()) continue;
    for (const auto& [due, other] : hedges_)
      is_ambiguous_ = is_ambiguous_ || (due <= now_ && job_led_by(other));
    if (!budget_.take_hedge(now_)) return;
    ++report_.counters.hedged;
    return send(*open, index);
  }
}

void router_model::record_slowdown(const job& answered) {
  slowdowns_.push_back(static_cast<double>((now_ - answered.started).count()) /
                       static_cast<double>(answered.spec.cost.count()));
  if (slowdowns_.size() > 128) slowdowns_.pop_front();
  if (slowdowns_.size() < 32 || (slowdown_ && now_ - estimated_ < 3 * second)) return;
  auto sorted = slowdowns_;
  std::ranges::sort(sorted);
  slowdown_ = sorted[sorted.size() * 95 / 100];
  estimated_ = now_;
}

void router_model::record_response(worker& responder, std::size_t number, bool is_response) {
  if (!is_response) {
    responder.pause_end = now_ + millisecond * (1 << std::min(responder.losses++, 6U));
    return;
  }
  responder.losses = 0;
  std::erase_if(responder.slots, [&](std::size_t earlier) {
    return earlier < number && attempts_[earlier].overdue_since;
  });
}

void router_model::reclaim_slots() {
  for (auto& known : workers_) {
    for (const auto number : std::vector(known.slots)) {
      const auto since = attempts_[number].overdue_since;
      if (!since) continue;
      const auto due = std::max(*since, known.last_reclaim) + second;
      if (now_ < due) break;
      known.last_reclaim = due;
      std::erase(known.slots, number);
    }
  }
}

void router_model::retry(job& open, outcome loss, double jitter) {
  auto& counters = report_.counters;
  if (all_gone() || open.attempts >= rules_.attempts_limit)
    return end(open, errc::unavailable, counters.abandoned);
  if (loss == outcome::crashed) {
    auto backoff = rules_.backoff;
    backoff.attempts = rules_.kills_limit;
    const auto pause = backoff.pause(open.kills, jitter, open.spec.deadline - now_);
    if (!pause || !budget_.take_retry(now_)) {
      if (pause) ++counters.not_retried;
      return end(open, errc::crashed, counters.abandoned);
    }
    open.pause_end = now_ + *pause;
    ++counters.retried;
  }
  ++counters.reissued;
}

void router_model::poison(job& open, const std::string& path) {
  auto& letters = report_.dead_letters;
  letters.push_back({.path = path,
                     .id = open.spec.id,
                     .reason = "[only for operators] a defect",
                     .kills = open.kills});
  if (letters.size() > rules_.dead_letters_limit) letters.erase(letters.begin());
  if (!letters.empty()) effects_.add(now_, "dead letter", subject_of(open.spec.id));
  const auto content = open.spec.content;
  if (content != content_hash{} && rules_.quarantine_limit > 0) {
    if (poisonings_.size() == rules_.quarantine_limit) forget_oldest_poisoning();
    const auto* earlier = last_poisoning(content);
    poisonings_.push_back(
        {content, now_ + rules_.quarantine_time, earlier ? earlier->jobs + 1 : 1});
  }
  end(open, errc::poisoned, report_.counters.poisoned);
}

void router_model::forget_oldest_poisoning() {
  const auto oldest = poisonings_.front();
  poisonings_.pop_front();
  const auto* latest = last_poisoning(oldest.content);
  if (latest && latest->until == oldest.until) is_ambiguous_ = true;
}

void router_model::end(const job& ended, errc code, std::uint64_t& counter) {
  ++counter;
  for (const auto number : ended.running) {
    attempts_[number].overdue_since = now_;
    auto& slots = workers_[attempts_[number].worker].slots;
    if (std::erase(slots, number) > 0) slots.push_back(number);
  }
  const auto id = ended.spec.id;
  effects_.add(now_, subject_of(id),
               concat({"leaves the gate as ", to_string(code), " after ",
                       std::to_string((now_ - ended.accepted).count())}));
  effects_.add(now_, subject_of(id), to_string(code));
  jobs_.erase(id);
}

void router_model::abandon_stranded() {
  end_all([&](const job& open) { return all_gone() && open.running.empty(); }, errc::unavailable,
          report_.counters.abandoned);
}

}  // namespace troupe::chaos
