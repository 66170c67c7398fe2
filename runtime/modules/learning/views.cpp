#include "runtime/modules/learning/views.hpp"

#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/modules/learning/report.hpp"
#include "runtime/modules/learning/changes.hpp"
#include "runtime/modules/learning/documents.hpp"

namespace troupe::learning {
namespace {

constexpr int document_format = 1;  // Stored documents of another format are not used.
constexpr std::size_t max_cached_texts = 128;
constexpr std::size_t max_cached_text_bytes = std::size_t{1} << 20U;

std::string document_name(document_kind kind, bool as_json) {
  constexpr std::array names{"precision", "insights", "patterns"};
  return fmt::format("{}.{}", names.at(static_cast<std::size_t>(kind)), as_json ? "json" : "txt");
}

finding example_of_rule(sql_connection& connection, const learning_settings& settings,
                        const std::vector<project_row>& projects, const std::string& rule) {
  for (const project_row& project : projects) {
    std::vector<finding_row> rows = read_rows(
        connection, "project = $1 AND rule = $2 ORDER BY id DESC LIMIT 1", {project.name, rule});
    if (rows.empty()) continue;
    finding& item = rows[0].record.item;
    for (const std::string& key : {item.category, item.rule}) {
      if (settings.reading.contains(key)) item.help = settings.reading.at(key);
    }
    return item;
  }
  return {};
}

std::vector<pattern> read_patterns(sql_connection& connection, const project_row& project) {
  std::vector<judged_finding> records;
  visit_rows(connection, project.name, [&](finding_row& row) {
    if (!row.is_archived) records.push_back(std::move(row.record));
  });
  return find_patterns(records, project.now());
}

unix_seconds time_of_projects(const workspace& team, const std::vector<project_row>& projects) {
  if (!projects.empty()) return projects[0].now();
  return std::chrono::system_clock::to_time_t(team.wall_time());
}

// Without a project there may be no database, and none is created.
error read_each_project(const durable_store& source, const std::vector<project_row>& projects,
                        const std::function<void(sql_connection&, const project_row&)>& work) {
  if (projects.empty()) return {};
  return source.read([&](sql_connection& connection) {
    for (const project_row& project : projects) work(connection, project);
  });
}

// A store on SQLite has one connection, on which each read would wait for the disk behind a commit.
durable_store store_for_revisions(const durable_store& shared) {
  const store_section& settings = shared.settings();
  return settings.postgresql.empty() ? shared.with_timeout(settings.timeout) : shared;
}

std::string thresholds_as_text(const std::map<std::string, threshold_table>& thresholds) {
  std::string text;
  for (const auto& [project, rules] : thresholds) {
    for (const auto& [rule, level] : rules) {
      text += fmt::format("  {:2} %  {} in {}\n", level.percent, rule, project);
    }
  }
  return text.empty() ? text : fmt::format("\nThresholds\n{}", text);
}

}  // namespace

views::views(const workspace& team)
    : team_(team),
      reader_(team.database.with_timeout(std::chrono::minutes(1))),
      revisions_{store_for_revisions(team.database)} {}

result<std::vector<project_row>> views::ready_projects(const std::string& name,
                                                       const project_limit& limit) {
  result<std::vector<project_row>> projects = revisions_.projects(name, limit);
  if (!projects || std::ranges::all_of(*projects, &project_row::has_tallies)) return projects;
  const std::lock_guard hold(repair_lock_);
  projects = team_.projects(name, limit);  // Another thread may have done it.
  if (!projects) return projects;
  for (const project_row& project : *projects) {
    if (project.has_tallies) continue;
    if (const auto wrong = recompute_project(team_, project.name); !wrong) return wrong.error();
  }
  return team_.projects(name, limit);
}

// All that a result depends on. The revisions are read before the rows, so a result may be newer than its
// stamp but never older.
std::string views::stamp_of(const std::vector<project_row>& projects,
                            std::int64_t period_ms) const {
  const learning_settings& settings = team_.settings;
  std::string stamp = fmt::format("{} {} {} {} {} {}", document_format,
                                  time_of_projects(team_, projects) * 1000 / period_ms,
                                  settings.minutes_per_finding, settings.minutes_per_repeat,
                                  settings.minutes_per_fix, settings.max_repeats);
  for (const auto& [key, text] : settings.reading) stamp += fmt::format("\n{} {}", key, text);
  for (const project_row& project : projects) {
    stamp += fmt::format("\n{} {} {} {}", project.name, project.revision,
                         team_.is_open(learning_part::ranking, project.name),
                         team_.is_open(learning_part::thresholds, project.name));
  }
  return http::sha256_hex(stamp);
}

result<std::string> views::cached(const std::string& name, const std::string& stamp,
                                  const std::function<result<std::string>()>& make) {
  const auto texts = texts_.get();
  const auto known = texts->find(name);
  const bool is_hit = known != texts->end() && known->second->stamp == stamp;
  if (team_.on_read) team_.on_read(is_hit ? "cache" : "store");
  if (is_hit) return known->second->text;
  result<std::string> text = make();
  if (!text || text->size() > max_cached_text_bytes) return text;
  texts_.update([&](text_map& all) {
    if (all.size() >= max_cached_texts) all.clear();
    all[name] = std::make_shared<const stamped_text>(stamped_text{stamp, *text});
  });
  return text;
}

void views::clear() {
  const std::lock_guard hold(ranking_lock_);
  rankings_.clear();
  texts_.set({});
}

result<insights> views::figures(const std::vector<project_row>& projects) const {
  const learning_settings& settings = team_.settings;
  const unix_seconds now = time_of_projects(team_, projects);
  const time_assumptions assumptions{.minutes_per_finding = settings.minutes_per_finding,
                                     .minutes_per_repeat = settings.minutes_per_repeat,
                                     .minutes_per_fix = settings.minutes_per_fix,
                                     .max_repeats = settings.max_repeats};
  tallies sums;
  if (projects.empty()) return compute_insights(sums, knowledge(sums, now), assumptions, {}, now);
  insights out;
  const auto read = [&](sql_connection& connection) {
    const std::string is_recent = fmt::format(" AND period > {}", week_of(now) - insight_weeks);
    for (const project_row& project : projects) {
      for (const std::string& condition :
           {in_scope(tally_scope::kind), in_scope(tally_scope::week) + is_recent,
            in_scope(tally_scope::delay) + is_recent}) {
        read_tallies(connection, project.name, condition, sums);
      }
    }
    const auto example_of = [&](const std::string& rule) {
      return example_of_rule(connection, settings, projects, rule);
    };
    out = compute_insights(sums, knowledge(sums, now), assumptions, example_of, now);
  };
  if (error problem = team_.timed("insights", [&] { return reader_.read(read); })) return problem;
  return out;
}

result<views::both_forms> views::compute(document_kind kind,
                                         const std::vector<project_row>& projects) const {
  if (kind == document_kind::insights) {
    const result<insights> found = figures(projects);
    if (!found) return found.error();
    return both_forms{insights_text(*found), json_text(*found)};
  }
  if (kind == document_kind::precision) {
    tallies sums;
    std::map<std::string, threshold_table> thresholds;
    const auto read = [&](sql_connection& connection, const project_row& project) {
      read_tallies(connection, project.name, in_scope(tally_scope::kind), sums);
      thresholds[project.name] = read_thresholds(connection, project.name);
    };
    if (error problem = read_each_project(reader_, projects, read)) return problem;
    const knowledge learned(sums, time_of_projects(team_, projects));
    return both_forms{precision_text(learned).append(thresholds_as_text(thresholds)),
                      json_text(learned, thresholds)};
  }
  std::map<std::string, std::vector<pattern>> patterns;
  std::string text;
  const auto read = [&](sql_connection& connection, const project_row& project) {
    patterns[project.name] = read_patterns(connection, project);
    if (patterns[project.name].empty()) return;
    text += fmt::format("Project {}\n{}\n", project.name, patterns_text(patterns[project.name]));
  };
  error problem = team_.timed("patterns", [&] {
    return read_each_project(team_.database.with_timeout(scan_timeout), projects, read);
  });
  if (problem) return problem;
  return both_forms{text, json_text(patterns)};
}

result<std::string> views::load(document_kind kind, const std::vector<project_row>& projects,
                                bool as_json) const {
  if (projects.size() == 1) {
    const result<store::sql_rows> rows = team_.database.query(
        "SELECT content FROM learning_documents WHERE project = $1 AND name = $2 AND stamp = $3",
        {projects[0].name, document_name(kind, as_json), stamp_of(projects, ms_per_day)});
    if (!rows) return rows.error();
    if (!rows->empty()) return rows->front().at(0);
  }
  const result<both_forms> forms = compute(kind, projects);
  if (!forms) return forms.error();
  return as_json ? forms->json : forms->text;
}

result<std::string> views::document(document_kind kind, const std::string& project, bool as_json,
                                    const project_limit& limit) {
  result<std::vector<project_row>> projects = ready_projects(project, limit);
  if (!projects) return projects.error();
  const learning_part part =
      kind == document_kind::patterns ? learning_part::patterns : learning_part::insights;
  error closed;
  std::erase_if(*projects, [&](const project_row& each) {
    closed = team_.check_open(part, each.name);
    return static_cast<bool>(closed);
  });
  if (closed && projects->empty()) return closed;
  return cached(fmt::format("{} {} {}", document_name(kind, as_json), project, join(limit, ",")),
                stamp_of(*projects, ms_per_day), [&] { return load(kind, *projects, as_json); });
}

// The revision is a condition, so nothing is written back that an erasure has just removed.
error views::publish(document_kind kind, const std::string& project) {
  const result<std::vector<project_row>> projects = ready_projects(project);
  if (!projects) return projects.error();
  if (projects->empty()) return {};
  const result<both_forms> forms = compute(kind, *projects);
  if (!forms) return forms.error();
  return team_.database.transaction([&](sql_connection& connection) {
    for (const bool as_json : {false, true}) {
      connection.execute(
          "INSERT INTO learning_documents SELECT project, $1, $2, $3 FROM learning_projects "
          "WHERE project = $4 AND revision = $5 ON CONFLICT (project, name) "
          "DO UPDATE SET stamp = excluded.stamp, content = excluded.content",
          {document_name(kind, as_json), stamp_of(*projects, ms_per_day),
           as_json ? forms->json : forms->text, project, projects->front().revision});
    }
  });
}

result<std::string> views::latest_reports(const std::string& project,
                                          const project_limit& limit) const {
  const result<std::vector<project_row>> projects = team_.projects(project, limit);
  if (!projects) return projects.error();
  std::string text;
  const auto read = [&](sql_connection& connection, const project_row& each) {
    if (!team_.is_open(learning_part::insights, each.name)) return;
    for (const auto& cells : connection.execute("SELECT content FROM learning_reports WHERE "
                                                "project = $1 ORDER BY week_ms DESC LIMIT 1",
                                                {each.name})) {
      text += cells[0];
    }
  };
  if (error problem = read_each_project(reader_, *projects, read)) return problem;
  return text.empty() ? "There is no report; `jobs run learning-report` writes one.\n" : text;
}

}  // namespace troupe::learning
