#include "runtime/modules/jobs/scheduler.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include "runtime/modules/store/maintenance.hpp"

namespace troupe::jobs {
namespace {

void show_local_state(job_status& job, bool is_paused, bool is_planned) {
  if (job.state == "running" || (!is_paused && is_planned)) return;
  job.state = is_paused ? "paused" : "idle";
  job.next_ms = 0;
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
  if (rules.time_zone.empty()) rules.time_zone = node_.settings.time_zone;
  const result<calendar> times = calendar::parse(calendar_text, rules.time_zone);
  if (!times) throw invalid(times.error().text);
  auto job = std::make_unique<local_job>(job_definition{.name = name,
                                                        .calendar_text = calendar_text,
                                                        .times = *times,
                                                        .rules = rules,
                                                        .task = task},
                                         node_);
  const std::lock_guard hold(lock_);
  if (jobs_.size() >= 256) throw invalid("a node has 256 jobs at most");
  if (!jobs_.try_emplace(name, std::move(job)).second) throw invalid("the name is taken");
}

std::vector<local_job*> scheduler::all() const {
  const std::lock_guard hold(lock_);
  std::vector<local_job*> out;
  out.reserve(jobs_.size());
  for (const auto& [name, job] : jobs_) out.push_back(job.get());
  return out;
}

result<local_job*> scheduler::find(const std::string& name) const {
  const std::lock_guard hold(lock_);
  if (const auto found = jobs_.find(name); found != jobs_.end()) return found->second.get();
  return error{
      errc::bad_input,
      fmt::format("this program has no job '{}'; it has {}", clean_text(name.substr(0, 80)),
                  join(jobs_, ", ", [](const auto& job) { return job.first; }))};
}

bool scheduler::is_paused(const local_job& job) const {
  const std::lock_guard hold(lock_);
  return std::ranges::count(current_.paused, job.definition().name) > 0;
}

void scheduler::reload(const job_settings& settings) {
  const std::lock_guard hold(lock_);
  current_ = settings;
}

result<std::vector<job_status>> scheduler::list() const {
  std::vector<job_status> out;
  std::int64_t now_ms = 0;  // Without a store, no job is planned yet.
  const auto read = [&](store::sql_connection& connection) {
    out = read_jobs(connection);
    now_ms = store::database_time_ms(connection);
  };
  if (auto problem = node_.store.exists() ? node_.store.read(read) : error{}) return problem;
  for (const local_job* job : all()) {
    const job_definition& own = job->definition();
    auto found = std::ranges::find(out, own.name, &job_status::name);
    // A process that starts no jobs, such as a command, shows what the others have recorded.
    const bool is_planned = (found != out.end() && !node_.settings.enabled) || job->is_needed();
    if (found == out.end()) {
      found = out.insert(found, {.name = own.name,
                                 .description = own.rules.description,
                                 .calendar = own.calendar_text,
                                 .time_zone = own.rules.time_zone,
                                 .state = "waiting",
                                 .next_ms = now_ms == 0 ? 0 : own.times.next_after(now_ms)});
    }
    show_local_state(*found, is_paused(*job), is_planned);
  }
  std::ranges::sort(out, {}, &job_status::name);
  return out;
}

result<std::vector<job_attempt>> scheduler::history(const std::string& name) const {
  std::vector<job_attempt> out;
  const auto read = [&](store::sql_connection& connection) {
    out = read_attempts(connection, clean_text(name), node_.settings.history);
  };
  if (auto problem = node_.store.exists() ? node_.store.read(read) : error{}) return problem;
  if (const result<local_job*> job = find(name); out.empty() && !job) return job.error();
  return out;
}

result<job_attempt> scheduler::run(const std::string& name) {
  const result<local_job*> job = find(name);
  if (!job) return job.error();
  const result<job_attempt> begun = (*job)->claim_by_order();
  return begun ? (*job)->execute() : begun;
}

result<job_attempt> scheduler::order(const std::string& name, const std::string& user) {
  if (is_stopping()) return error{errc::stopping, "the node is stopping"};
  const result<local_job*> job = find(name);
  if (!job) return job.error();
  if (auto problem = node_.store.audit({user, "job run", name})) return problem;
  result<job_attempt> begun = (*job)->claim_by_order();
  const std::lock_guard hold(lock_);
  if (begun) ordered_.push_back(*job);
  return begun;
}

local_job* scheduler::take_order() {
  const std::lock_guard hold(lock_);
  if (ordered_.empty()) return nullptr;
  local_job* const job = ordered_.front();
  ordered_.pop_front();
  return job;
}

// A job logs and counts its outcomes itself.
void scheduler::run_due() {
  while (local_job* job = take_order()) static_cast<void>(job->execute());
  for (local_job* job : all()) {
    if (is_stopping() || !node_.settings.enabled || is_paused(*job)) continue;
    const result<bool> has_claimed = job->claim_if_due();
    if (!has_claimed) return;  // Each further job might wait for the store as long.
    if (*has_claimed) static_cast<void>(job->execute());
  }
}

void scheduler::maintain() {
  for (local_job* job : all()) job->maintain(node_.settings.enabled && !is_paused(*job));
}

}  // namespace troupe::jobs
