#include "runtime/modules/learning/upkeep.hpp"

#include <troupe/personal_data.hpp>
#include <troupe/support/mix.hpp>

#include <algorithm>
#include <cmath>

#include "runtime/modules/learning/changes.hpp"
#include "runtime/modules/learning/documents.hpp"

namespace troupe::learning {
namespace {

// One job at one project. Each function adds what it has done to `count`.
struct project_upkeep : upkeep_parts {
  const job_run& run;
  const project_row& project;
  std::size_t& count;

  [[nodiscard]] error recompute() const {
    const result<std::size_t> wrong = recompute_project(team, project.name);
    if (!wrong) return wrong.error();
    count += *wrong;
    return reader.publish(document_kind::precision, project.name);
  }

  [[nodiscard]] error record_time_saved() const {
    const result<insights> figures = reader.figures({project});
    if (!figures) return figures.error();
    const std::int64_t seconds = std::llround(figures->minutes_saved * 60);
    count += static_cast<std::size_t>(seconds / 60);
    return run.transaction([&](sql_connection& connection) {
      connection.execute("UPDATE learning_projects SET seconds_saved = $1 WHERE project = $2",
                         {seconds, project.name});
    });
  }

  [[nodiscard]] error spot_check() const {
    std::ptrdiff_t wrong = 0;
    error problem = team.database.read([&](sql_connection& connection) {
      const auto starts =
          static_cast<std::uint64_t>(std::max<std::int64_t>(1, project.findings - 499));
      const auto offset = static_cast<std::int64_t>(
          mix(static_cast<std::uint64_t>(run.scheduled_ms()), 1) % starts);
      wrong = std::ranges::count_if(
          read_rows(connection, "project = $1 ORDER BY id LIMIT 500 OFFSET $2",
                    {project.name, offset}),
          &finding_row::has_wrong_counts);
    });
    return problem || wrong == 0 ? problem : recompute();
  }

  template <document_kind Kind>
  [[nodiscard]] error publish() const {
    ++count;
    return reader.publish(Kind, project.name);
  }

  [[nodiscard]] error archive() const {
    error problem;
    for (std::size_t moved = 1; moved > 0 && !problem; count += moved) {
      problem = run.transaction([&](sql_connection& connection) {
        const store::sql_rows rows = connection.execute(
            "UPDATE learning_findings SET archived = 1 WHERE id IN (SELECT id FROM "
            "learning_findings "
            "WHERE project = $1 AND archived = 0 AND changed_ms < $2 LIMIT 2000) RETURNING 1",
            {project.name, project.now_ms - team.settings.archive_days * ms_per_day});
        moved = rows.size();
        if (moved > 0) touch_project(connection, project.name);
      });
    }
    return problem;
  }

  [[nodiscard]] error write_report() const {
    std::string text = fmt::format("Report on {} of {}\n", project.name, utc_text(project.now()));
    for (const document_kind kind : {document_kind::insights, document_kind::precision}) {
      const result<std::string> part = reader.document(kind, project.name, false);
      if (!part) return part.error();
      text.append("\n").append(*part);
    }
    bool is_first = false;
    error problem = run.transaction([&](sql_connection& connection) {
      require_same_generation(connection);
      const std::int64_t week_ms = start_of_week(week_of(run.scheduled_ms() / 1000)) * 1000;
      const store::sql_rows earlier = connection.execute(
          "DELETE FROM learning_reports WHERE project = $1 AND week_ms = $2 RETURNING 1",
          {project.name, week_ms});
      is_first = earlier.empty();
      connection.execute("INSERT INTO learning_reports VALUES ($1, $2, $3)",
                         {project.name, week_ms, text});
    });
    ++count;
    return problem || !is_first || alerts == nullptr ? problem : announce_report();
  }

  // It has only numbers, because what a channel has sent cannot be erased.
  [[nodiscard]] error announce_report() const {
    const result<insights> figures = reader.figures({project});
    if (!figures) return figures.error();
    const tally& week = figures->weeks.at(insight_weeks - 2).counts;
    return alerts->raise(
        {.name = "learning_report",
         .labels = {{"project", project.name}},
         .detail = fmt::format("Last week: {} findings, {} judgements, {} of them right. "
                               "`insights --report` has the rest.",
                               week.findings, week.judgements(), week.right)});
  }

  [[nodiscard]] error move_thresholds() const {
    std::vector<threshold_step> steps;
    error problem = run.transaction([&](sql_connection& connection) {
      require_same_generation(connection);
      tallies sums;
      read_tallies(connection, project.name, in_scope(tally_scope::kind), sums);
      steps = next_threshold_steps(knowledge(sums, project.now()),
                                   read_thresholds(connection, project.name), project.now());
      for (const threshold_step& step : steps) {
        connection.execute(
            "INSERT INTO learning_thresholds VALUES ($1, $2, $3, $4) ON CONFLICT (project, rule) "
            "DO UPDATE SET percent = $3, changed_ms = $4",
            {project.name, step.rule, step.to_percent, project.now_ms});
        audit_change(connection, "learning", "learning threshold",
                     fmt::format("{}: {} from {} % to {} %: {}", project.name, step.rule,
                                 step.from_percent, step.to_percent, step.reason));
        ++count;
      }
      connection.execute("UPDATE learning_projects SET thresholds_ms = $1 WHERE project = $2",
                         {project.now_ms, project.name});
      touch_project(connection, project.name);
    });
    if (!problem && on_step) std::ranges::for_each(steps, on_step);
    return problem;
  }

  [[nodiscard]] error remove_orphans() const {
    return run.transaction([&](sql_connection& connection) {
      if (has_legal_hold(connection)) return;
      touch_project(connection, project.name);
      connection.execute(
          "UPDATE learning_projects SET findings = "
          "(SELECT count(*) FROM learning_findings WHERE project = $1) WHERE project = $1",
          {project.name});
      for (const char* rows :
           {"learning_thresholds AS t WHERE project = $1 AND NOT EXISTS "
            "(SELECT 1 FROM learning_findings WHERE project = $1 AND rule = t.rule)",
            "learning_receipts WHERE project = $1 AND time_ms < troupe_now() - "
            "31536000000",  // a year
            "learning_projects WHERE project = $1 AND findings = 0"}) {
        count += connection.execute(fmt::format("DELETE FROM {} RETURNING 1", rows), {project.name})
                     .size();
      }
    });
  }

  void require_same_generation(sql_connection& connection) const {
    const std::vector<project_row> present = read_projects(connection, project.name);
    if (present.empty() || present[0].generation != project.generation || !present[0].has_tallies) {
      throw store::sql_error(errc::overloaded, "rows were erased or mended during the job");
    }
  }
};

struct upkeep_job {
  const char* name;
  const char* calendar;
  learning_part part;
  error (project_upkeep::*work)() const;
  const char* description;
  const char* unit;  // of its count
};

constexpr auto upkeep_jobs = std::to_array<upkeep_job>(
    {{"learning-figures", "5 * * * *", learning_part::ranking, &project_upkeep::recompute,
      "Computes all figures anew from the feedback", "figures mended"},
     {"learning-time-saved", "15 * * * *", learning_part::insights,
      &project_upkeep::record_time_saved, "Estimates the time saved", "minutes saved"},
     {"learning-integrity", "35 * * * *", learning_part::findings, &project_upkeep::spot_check,
      "Compares a sample of findings with their feedback", "figures mended"},
     {"learning-archive", "10 0 * * *", learning_part::findings, &project_upkeep::archive,
      "Archives old findings", "findings archived"},
     {"learning-insights", "20 1 * * *", learning_part::insights,
      &project_upkeep::publish<document_kind::insights>, "Computes learning paths and trends",
      "projects"},
     {"learning-patterns", "25 1 * * *", learning_part::patterns,
      &project_upkeep::publish<document_kind::patterns>, "Finds patterns in the feedback",
      "projects"},
     {"learning-orphans", "20 0 * * 1", learning_part::findings, &project_upkeep::remove_orphans,
      "Deletes what belongs to no finding", "rows deleted"},
     {"learning-thresholds", "40 0 * * 1", learning_part::thresholds,
      &project_upkeep::move_thresholds, "Moves thresholds by one step", "steps"},
     {"learning-report", "0 6 * * 1", learning_part::insights, &project_upkeep::write_report,
      "Writes the weekly report", "reports"}});

// A project that fails does not keep the others from their turn.
error run_upkeep(const upkeep_job& job, const upkeep_parts& parts, const job_run& run) {
  const result<std::vector<project_row>> projects = parts.reader.ready_projects({});
  if (!projects) return projects.error();
  std::size_t count = 0;
  error failure;
  for (const project_row& project : *projects) {
    if (run.should_stop()) return {errc::stopping, "the job was stopped"};
    if (!parts.team.is_open(job.part, project.name)) continue;
    const error problem = std::invoke(job.work, project_upkeep{parts, run, project, count});
    if (problem) failure = problem;
    if (problem.code == errc::unavailable) break;
  }
  run.note(fmt::format("{}: {}", job.unit, count));
  return failure;
}

void read_recent_judgements(sql_connection& connection, unix_seconds now, upkeep_status& status) {
  for (const auto& cells : connection.execute(
           fmt::format("SELECT period, sum(accepted), sum(wrong + not_worth_it) FROM "
                       "learning_tallies WHERE project IN (SELECT project FROM learning_projects) "
                       "AND {} AND detail = '' AND period > $1 GROUP BY period",
                       in_scope(tally_scope::week)),
           {week_of(now) - insight_weeks})) {
    for (std::size_t index = 0; index < precision_weeks.size(); ++index) {
      if (week_of(now) - whole_number(cells[0]) >= precision_weeks.at(index)) continue;
      status.judged.at(index).add({static_cast<double>(whole_number(cells[1])),
                                   static_cast<double>(whole_number(cells[2]))});
    }
  }
}

void add_open_gates(const workspace& team, const std::string& project, upkeep_status& status) {
  for (std::size_t part = 0; part < part_gates.size(); ++part) {
    bool& is_open = status.is_open.at(part);
    is_open = is_open || team.is_open(static_cast<learning_part>(part), project);
  }
}

}  // namespace

void schedule_upkeep(jobs_handle& jobs, const upkeep_parts& parts,
                     const std::function<bool()>& is_needed) {
  for (const upkeep_job& job : upkeep_jobs) {
    // The days and weeks of the figures are those of UTC.
    jobs.schedule(job.calendar, job.name,
                  [job, parts](const job_run& run) { return run_upkeep(job, parts, run); },
                  {.description = job.description, .time_zone = "UTC", .is_needed = is_needed});
  }
}

std::optional<learning_part> part_of_job(std::string_view name) {
  const auto* job = std::ranges::find(upkeep_jobs, name, &upkeep_job::name);
  return job == upkeep_jobs.end() ? std::nullopt : std::optional(job->part);
}

result<upkeep_status> read_upkeep_status(const workspace& team) {
  upkeep_status status;
  add_open_gates(team, team.settings.project, status);
  if (!team.database.exists()) return status;
  error problem = team.database.read([&](sql_connection& connection) {
    const std::vector<project_row> projects = read_projects(connection, {});
    if (projects.empty()) return;
    read_recent_judgements(connection, projects[0].now(), status);
    status.guests = read_guest_usage(connection);
    for (const project_row& project : projects) {
      add_open_gates(team, project.name, status);
      ++status.projects;
      status.findings += project.findings;
      status.seconds_saved += project.seconds_saved;
      if (project.now_ms - project.failed_check_ms < ms_per_day) ++status.failed_checks;
      if (!team.is_open(learning_part::thresholds, project.name)) continue;
      status.thresholds_age_seconds =
          std::max(status.thresholds_age_seconds, (project.now_ms - project.thresholds_ms) / 1000);
    }
    status.open_findings = select_number(
        connection,
        "SELECT count(*) FROM learning_findings WHERE project IN "
        "(SELECT project FROM learning_projects) AND archived = 0 AND judgements = 0");
  });
  if (problem) return problem;
  return status;
}

}  // namespace troupe::learning
