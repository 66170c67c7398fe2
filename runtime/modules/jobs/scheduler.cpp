#include "runtime/modules/jobs/scheduler.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <fmt/core.h>

namespace troupe::jobs {
namespace {

void show_local_state(job_status& job, bool is_paused, bool is_planned) {
  if (job.state == "running" || (!is_paused && is_planned)) return;
  job.state = is_paused ? "paused" : "idle";
  job.next_ms = 0;
}

// A predicate that throws must not hold up the other jobs. The task will show what is wrong.
bool is_needed(const job_definition& job) try {
  return !job.rules.is_needed || job.rules.is_needed();
} catch (...) {
  return true;
}

}  // namespace

void scheduler::schedule(const std::string& calendar_text, const std::string& name,
                         const job_task& task, const job_options& options) {
  const auto invalid = [&](std::string_view reason) {
    return std::invalid_argument(
        fmt::format("job '{}': {}", clean_text(name.substr(0, 80)), reason));
  };
  if (const error problem = check_job(name, options)) throw invalid(problem.text);
  job_options rules = options;
  rules.description = clean_text(rules.description);
  if (rules.time_zone.empty()) rules.time_zone = node_->settings.time_zone;
  const result<calendar> times = calendar::parse(calendar_text, rules.time_zone);
  if (!times) throw invalid(times.error().text);
  const auto added = std::make_shared<const job_definition>(job_definition{
      .name = name, .calendar_text = calendar_text, .times = *times, .rules = rules, .task = task});
  jobs_.update([&](job_map& all) {
    if (all.size() >= 256) throw invalid("a node has 256 jobs at most");
    if (!all.try_emplace(name, added).second) throw invalid("the name is taken");
  });
}

result<scheduler::job> scheduler::find(const std::string& name) const {
  const auto all = jobs();
  if (const auto found = all->find(name); found != all->end()) return found->second;
  return error{
      errc::bad_input,
      fmt::format("this program has no job '{}'; it has {}", clean_text(name.substr(0, 80)),
                  join(*all, ", ", [](const auto& known) { return known.first; }))};
}

bool scheduler::is_paused(const std::string& name) const {
  return std::ranges::count(*paused_.get(), name) > 0;
}

bool scheduler::should_start(const job_definition& definition) const {
  return node_->settings.enabled && !is_paused(definition.name) && is_needed(definition);
}

result<std::vector<job_status>> scheduler::list() const {
  std::vector<job_status> out;
  std::int64_t now_ms = 0;  // Without a store, no job is planned yet.
  const auto read = [&](store::sql_connection& connection) {
    out = read_jobs(connection);
    now_ms = store_now_ms(connection);
  };
  if (auto problem = node_->store.exists() ? node_->store.read(read) : error{}) return problem;
  const auto all = jobs();
  for (const auto& named : *all) {
    const job_definition& own = *named.second;
    auto found = std::ranges::find(out, own.name, &job_status::name);
    // A process that starts no jobs, such as a command, shows what the others have recorded.
    const bool is_planned = (found != out.end() && !node_->settings.enabled) || is_needed(own);
    if (found == out.end()) {
      found = out.insert(found, {.name = own.name,
                                 .description = own.rules.description,
                                 .calendar = own.calendar_text,
                                 .time_zone = own.rules.time_zone,
                                 .state = "waiting",
                                 .next_ms = now_ms == 0 ? 0 : own.times.next_after(now_ms)});
    }
    show_local_state(*found, is_paused(own.name), is_planned);
  }
  std::ranges::sort(out, {}, &job_status::name);
  return out;
}

result<std::vector<job_attempt>> scheduler::history(const std::string& name) const {
  std::vector<job_attempt> out;
  const auto read = [&](store::sql_connection& connection) {
    out = read_attempts(connection, clean_text(name), node_->settings.history);
  };
  if (auto problem = node_->store.exists() ? node_->store.read(read) : error{}) return problem;
  if (const result<job> known = find(name); out.empty() && !known) return known.error();
  return out;
}

result<job_attempt> scheduler::run(const std::string& name) {
  const result<job> ordered = find(name);
  if (!ordered) return ordered.error();
  return start_by_order(*ordered, executor::caller);
}

result<job_attempt> scheduler::order(const std::string& name, const std::string& user) {
  if (node_->is_stopping) return error{errc::stopping, "the node is stopping"};
  const result<job> ordered = find(name);
  if (!ordered) return ordered.error();
  if (auto problem = node_->store.audit({user, "job run", name})) return problem;
  return start_by_order(*ordered, executor::runner);
}

result<job_attempt> scheduler::start_by_order(const job& ordered, executor thread) {
  const time_point start = node_->now();
  const result<job_step> step = is_open(ordered->name)
                                    ? result<job_step>(job_step{})
                                    : apply_step(*node_, *ordered, &job_record::begin_by_order);
  if (!step) return step.error();
  if (!step->claim) {
    return error{errc::fenced,
                 concat({"the job ", ordered->name, " is running; try again when it has ended"})};
  }
  const std::shared_ptr<open_attempt> attempt = attempt_of(ordered, *step->claim, start);
  // It begins before the planner can see it, and give it to a runner.
  const bool runs_on_caller = thread == executor::caller && attempt->begin();
  add(attempt);
  if (runs_on_caller) return attempt->execute();
  return step->claim->attempt;
}

bool scheduler::is_open(const std::string& name) const {
  return std::ranges::any_of(*attempts(), [&](const std::shared_ptr<open_attempt>& attempt) {
    return attempt->job().name == name && !(attempt->has_returned() && attempt->next_due());
  });
}

std::shared_ptr<open_attempt> scheduler::attempt_of(const job& claimed, const job_claim& claim,
                                                    time_point start) const {
  return std::make_shared<open_attempt>(node_, claimed, claim, start);
}

void scheduler::add(const std::shared_ptr<open_attempt>& attempt) {
  attempts_.update([&](attempt_list& all) { all.push_back(attempt); });
}

void scheduler::forget(const std::shared_ptr<open_attempt>& attempt) {
  attempts_.update([&](attempt_list& all) { std::erase(all, attempt); });
}

}  // namespace troupe::jobs
