#include "runtime/modules/jobs/job_tables.hpp"

#include <troupe/personal_data.hpp>
#include <troupe/support/text.hpp>

namespace troupe::jobs {
namespace {

constexpr std::string_view select_jobs = R"(
    SELECT name, description, calendar, time_zone, next_ms, open_ms, attempts, retry_ms, last_success_ms,
      failed_runs FROM job_states )";

struct state_row {
  job_status status;
  run_state state;

  auto columns() {
    return std::tie(status.name, status.description, status.calendar, status.time_zone,
                    state.next_ms, state.open_ms, state.attempts, state.retry_ms,
                    state.last_success_ms, state.failed_runs);
  }
};

struct history_row : job_attempt {
  auto columns() {
    return std::tie(number, scheduled_ms, started_ms, ended_ms, attempt, node, outcome, detail);
  }
};

constexpr std::string_view select_attempts = R"(
    SELECT number, scheduled_ms, started_ms, ended_ms, attempt, node, outcome, detail FROM job_history
    WHERE name = $1 )";

job_status status_in(store::sql_connection& connection, const state_row& row) {
  job_status out = row.status;
  out.state = row.state.open_ms != 0 ? "retrying" : "waiting";
  out.next_ms = row.state.due_ms();
  out.last_success_ms = row.state.last_success_ms;
  out.failed_runs = static_cast<std::uint32_t>(row.state.failed_runs);
  for (job_attempt& last : read_attempts(connection, out.name, 1)) out.last = std::move(last);
  if (out.last && out.last->outcome == "running") {
    out.state = "running";
    out.next_ms = row.state.next_ms;
  }
  return out;
}

}  // namespace

std::vector<migration> job_migrations() {
  return {{.sql = R"(
      CREATE TABLE job_states (name TEXT PRIMARY KEY, description TEXT NOT NULL, calendar TEXT NOT NULL,
        time_zone TEXT NOT NULL, next_ms BIGINT NOT NULL, open_ms BIGINT NOT NULL, attempts BIGINT NOT NULL,
        retry_ms BIGINT NOT NULL, last_success_ms BIGINT NOT NULL, failed_runs BIGINT NOT NULL);
      CREATE TABLE job_history (name TEXT NOT NULL REFERENCES job_states ON DELETE CASCADE,
        number BIGINT NOT NULL, scheduled_ms BIGINT NOT NULL, started_ms BIGINT NOT NULL,
        ended_ms BIGINT NOT NULL, attempt BIGINT NOT NULL, node TEXT NOT NULL, outcome TEXT NOT NULL,
        detail TEXT NOT NULL, PRIMARY KEY (name, number)))",
           .keeps_older_programs = true}};
}

time_point job_step::due(time_point start) const {
  const bool runs_elsewhere = busy_until_ms != 0;
  const std::int64_t wake_ms =
      runs_elsewhere ? std::min(busy_until_ms, now_ms + 5000) : state.due_ms();
  return start + time_limit(std::chrono::milliseconds(wake_ms - now_ms)).value;
}

job_record::job_record(store::sql_connection& connection, const job_definition& job,
                       const std::string& node, std::int64_t max_history, store_leader candidate)
    : connection_(connection),
      job_(job),
      node_(node),
      max_history_(max_history),
      candidate_(std::move(candidate)),
      step_{.now_ms = store_now_ms(connection)} {
  auto rows = connection.select<state_row>(concat({select_jobs, "WHERE name = $1"}), {job.name});
  if (rows.empty()) {
    rows = connection.select<state_row>(
        "INSERT INTO job_states VALUES ($1, $2, $3, $4, $5, 0, 0, 0, 0, 0) RETURNING *",
        {job.name, job.rules.description, job.calendar_text, job.rules.time_zone,
         job.times.next_after(step_.now_ms)});
  }
  stored_ = status_in(connection, rows.at(0));
  step_.state = before_ = rows[0].state;
}

void job_record::publish_definition() {
  if (stored_.calendar != job_.calendar_text || stored_.time_zone != job_.rules.time_zone) {
    step_.state.next_ms = job_.times.next_after(step_.now_ms);
  } else if (stored_.description == job_.rules.description) {
    return;
  }
  stored_.calendar = job_.calendar_text;
  stored_.time_zone = job_.rules.time_zone;
  connection_.execute(
      "UPDATE job_states SET description = $2, calendar = $3, time_zone = $4 WHERE name = $1",
      {job_.name, job_.rules.description, stored_.calendar, stored_.time_zone});
}

bool job_record::is_busy() {
  if (stored_.state != "running") return false;
  if (const std::optional<lease_holder> holder = candidate_.holder(connection_)) {
    step_.busy_until_ms = holder->expires_ms;
    return true;
  }
  job_claim lost{*stored_.last, candidate_};
  lost.leader.seize(connection_);
  lost.attempt.outcome = "lost";
  lost.attempt.detail = "its node has died or lost the store, and its lease has expired";
  finish(std::move(lost));
  return false;
}

void job_record::begin_if_due() {
  run_state& state = step_.state;
  if (is_busy() || step_.now_ms < state.due_ms()) return;
  // Only a newer release can have stored a calendar that this one does not understand.
  const result<calendar> shared = calendar::parse(stored_.calendar, stored_.time_zone);
  if (const auto missed = state.open_run(shared ? *shared : job_.times, job_.rules, step_.now_ms)) {
    const std::int64_t until_ms = state.open_ms != 0 ? state.open_ms : state.next_ms;
    step_.ended.push_back(append(
        {.scheduled_ms = *missed,
         .ended_ms = step_.now_ms,
         .outcome = "missed",
         .detail = concat({"no run until ", local_time_text(until_ms, stored_.time_zone)})}));
  }
  if (state.begin_attempt(step_.now_ms)) begin(state.open_ms, state.attempts);
}

// Its time tells it from an attempt of the open run.
void job_record::begin_by_order() {
  if (!is_busy()) begin(step_.now_ms + (step_.now_ms == step_.state.open_ms ? 1 : 0), 1);
}

void job_record::begin(std::int64_t scheduled_ms, std::int64_t attempt) {
  // The history says that no attempt runs. A restore may have kept the lease of a later one.
  candidate_.seize(connection_);
  step_.claim = {append({.scheduled_ms = scheduled_ms,
                         .attempt = static_cast<std::uint32_t>(attempt),
                         .outcome = "running"}),
                 candidate_};
}

job_attempt job_record::append(job_attempt row) {
  row.number = stored_.last ? stored_.last->number + 1 : 1;
  row.started_ms = step_.now_ms;
  row.node = node_;
  connection_.execute("INSERT INTO job_history VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
                      {job_.name, row.number, row.scheduled_ms, row.started_ms, row.ended_ms,
                       std::int64_t{row.attempt}, row.node, row.outcome, row.detail});
  if (!has_legal_hold(connection_)) {
    connection_.execute("DELETE FROM job_history WHERE name = $1 AND number <= $2",
                        {job_.name, row.number - max_history_});
  }
  stored_.last = row;
  return row;
}

job_attempt job_record::finish(job_claim claim) {
  if (!claim.leader.confirm(connection_)) {
    const auto ended = connection_.select<history_row>(
        concat({select_attempts, "AND number = $2 AND ended_ms > 0"}),
        {job_.name, claim.attempt.number});
    if (!ended.empty()) return static_cast<const job_attempt&>(ended[0]);
    claim.attempt.outcome = "lost";
    claim.attempt.ended_ms = step_.now_ms;
    return claim.attempt;
  }
  claim.leader.release(connection_);
  job_attempt& row = step_.ended.emplace_back(claim.attempt);
  row.ended_ms = step_.now_ms;
  connection_.execute(
      "UPDATE job_history SET ended_ms = $3, outcome = $4, detail = $5 WHERE name = $1 AND number "
      "= $2",
      {job_.name, row.number, row.ended_ms, row.outcome, row.detail});
  const bool has_succeeded = row.outcome == "succeeded";
  if (row.scheduled_ms == step_.state.open_ms) {
    step_.state.end_attempt(has_succeeded, job_.rules, step_.now_ms);
  } else {
    step_.state.count_run(has_succeeded, step_.now_ms);
  }
  return row;
}

job_step job_record::save() {
  if (const run_state& state = step_.state; state != before_) {
    connection_.execute(R"(
        UPDATE job_states SET next_ms = $2, open_ms = $3, attempts = $4, retry_ms = $5, last_success_ms = $6,
          failed_runs = $7 WHERE name = $1)",
                        {job_.name, state.next_ms, state.open_ms, state.attempts, state.retry_ms,
                         state.last_success_ms, state.failed_runs});
  }
  return step_;
}

std::int64_t store_now_ms(store::sql_connection& connection) {
  return connection.select<std::int64_t>("SELECT troupe_now()").at(0);
}

std::vector<job_status> read_jobs(store::sql_connection& connection) {
  std::vector<job_status> out;
  for (const state_row& row : connection.select<state_row>(std::string(select_jobs)))
    out.push_back(status_in(connection, row));
  return out;
}

std::vector<job_attempt> read_attempts(store::sql_connection& connection, const std::string& name,
                                       std::int64_t count) {
  const auto rows = connection.select<history_row>(
      concat({select_attempts, "ORDER BY number DESC LIMIT $2"}), {name, count});
  return {rows.begin(), rows.end()};
}

}  // namespace troupe::jobs
