// The functions of `views` that rank.

#include <troupe/support/text.hpp>

#include <algorithm>
#include <unordered_set>

#include "actors/modules/learning/ranking.hpp"
#include "runtime/modules/learning/documents.hpp"

namespace troupe::learning {

struct project_ranking {
  std::string project;
  std::string stamp;
  bool is_archive = false;
  bool uses_feedback = false;
  std::vector<candidate> candidates = {};
  std::optional<knowledge> learned = {};
  std::vector<ranked_finding> order = {};
  std::unordered_map<std::string_view, std::size_t> group_sizes = {};

  [[nodiscard]] std::string_view state_of(const ranked_finding& entry) const {
    if (is_archive) return "archived";
    if (!candidates[entry.index].is_open()) return "judged";
    return entry.part == standing::held_back && !entry.is_uncertain ? "hidden" : "open";
  }

  [[nodiscard]] shown_finding show(const ranked_finding& entry, finding_row row) const {
    const candidate& item = candidates[entry.index];
    return {.row = std::move(row),
            .state = state_of(entry),
            .score = entry.score,
            .confidence = entry.confidence,
            .group_size = group_sizes.at(item.group),
            .reason = reason_for(entry, item, *learned, uses_feedback)};
  }
};

namespace {

constexpr std::int64_t ranking_period_ms = 3'600'000;  // Novelty fades without any change.
constexpr std::size_t max_cached_candidates = 500'000;

struct page_entry {
  const project_ranking* ranking;
  const ranked_finding* entry;

  [[nodiscard]] const candidate& item() const { return ranking->candidates[entry->index]; }
};

std::string condition_of_state(std::string_view state) {
  if (state == "archived") return "archived = 1";
  if (state != "open" && state != "hidden") return "archived = 0";
  return fmt::format("archived = 0 AND judgements <= 1 AND (judgements = 0 OR ({}))",
                     reopened_condition);
}

void rank_project(sql_connection& connection, const workspace& team, const std::string& condition,
                  unix_seconds now, project_ranking& out) {
  out.candidates = read_candidates(connection, out.project, condition);
  tallies sums;
  threshold_table thresholds;
  out.uses_feedback = team.is_open(learning_part::ranking, out.project);
  if (out.uses_feedback) {
    read_tallies(connection, out.project, in_scope(tally_scope::kind), sums);
    read_tallies(connection, out.project, in_scope(tally_scope::confidence), sums);
    read_tallies(
        connection, out.project,
        fmt::format(
            "{} AND detail IN (SELECT group_key FROM learning_findings WHERE project = $1 AND {})",
            in_scope(tally_scope::group), condition),
        sums);
    if (team.is_open(learning_part::thresholds, out.project)) {
      thresholds = read_thresholds(connection, out.project);
    }
  }
  out.order = rank(out.candidates, out.learned.emplace(sums, now), thresholds, now);
  // No threshold hides a whole rule, which would then get no feedback that could lower it.
  std::unordered_set<std::string_view> rules_in_queue;
  for (ranked_finding& entry : out.order) {
    const candidate& item = out.candidates[entry.index];
    ++out.group_sizes[item.group];
    const bool is_first = item.is_open() && rules_in_queue.insert(item.rule).second;
    if (is_first && entry.part == standing::held_back) entry.is_uncertain = true;
  }
}

page_figures first_page_of(const project_ranking& ranking) {
  page_figures page;
  std::unordered_set<std::string_view> groups;
  std::unordered_set<std::string_view> rules;
  for (const ranked_finding& entry : ranking.order) {
    if (page.scores.size() == first_page_size) break;
    if (ranking.state_of(entry) != "open") continue;
    page.scores.push_back(entry.score);
    groups.insert(ranking.candidates[entry.index].group);
    rules.insert(ranking.candidates[entry.index].rule);
  }
  page.groups = groups.size();
  page.rules = rules.size();
  return page;
}

// Adds the matches up to the end of the page, and returns how many there are in all.
std::size_t select_entries(const project_ranking& ranking, const list_query& query,
                           std::vector<page_entry>& entries) {
  std::size_t total = 0;
  for (const ranked_finding& entry : ranking.order) {
    if (query.state != "all" && query.state != ranking.state_of(entry)) continue;
    if (!query.group.empty() && query.group != ranking.candidates[entry.index].group) continue;
    if (++total <= query.offset + query.limit) entries.push_back({&ranking, &entry});
  }
  return total;
}

// A finding that was deleted since it was ranked is left out.
std::vector<shown_finding> read_entries(sql_connection& connection,
                                        std::span<const page_entry> entries) {
  std::map<std::string, sql_values> ids;
  for (const page_entry& each : entries) {
    ids[each.ranking->project].emplace_back(whole_number(each.item().id));
  }
  std::unordered_map<std::int64_t, finding_row> rows;
  for (const auto& [project, keys] : ids) {
    for (finding_row& row : read_rows_by(connection, project, "id", keys))
      std::swap(rows[row.id], row);
  }
  std::vector<shown_finding> shown;
  for (const page_entry& each : entries) {
    const auto row = rows.find(whole_number(each.item().id));
    if (row != rows.end()) shown.push_back(each.ranking->show(*each.entry, std::move(row->second)));
  }
  return shown;
}

}  // namespace

result<views::shared_ranking> views::ranking_of(const project_row& project,
                                                std::string_view state) {
  const std::string condition = condition_of_state(state);
  const std::string name = fmt::format("{} {}", project.name, condition);
  const std::string stamp = stamp_of({project}, ranking_period_ms);
  const std::lock_guard hold(ranking_lock_);
  if (rankings_.contains(name) && rankings_[name]->stamp == stamp) return rankings_[name];
  rankings_.erase(name);
  const auto ranking =
      std::make_shared<project_ranking>(project_ranking{project.name, stamp, state == "archived"});
  error problem = team_.timed("ranking", [&] {
    return reader_.read([&](sql_connection& connection) {
      rank_project(connection, team_, condition, project.now(), *ranking);
    });
  });
  if (problem) return problem;
  if (team_.on_ranked) team_.on_ranked(first_page_of(*ranking));
  std::size_t candidates = 0;
  for (const auto& [key, other] : rankings_) candidates += other->candidates.size();
  if (candidates > max_cached_candidates) rankings_.clear();
  return rankings_[name] = ranking;
}

result<finding_page> views::page(const list_query& query) {
  const result<std::vector<project_row>> projects = ready_projects(query.project, query.projects);
  if (!projects) return projects.error();
  finding_page out;
  std::vector<shared_ranking> rankings;
  std::vector<page_entry> entries;
  for (const project_row& project : *projects) {
    const result<shared_ranking> ranking = ranking_of(project, query.state);
    if (!ranking) return ranking.error();
    out.total += select_entries(*rankings.emplace_back(*ranking), query, entries);
  }
  if (query.offset >= out.total) return out;
  if (query.offset + query.limit < out.total) out.next_offset = query.offset + query.limit;
  std::ranges::stable_sort(entries, std::greater(),
                           [](const page_entry& each) { return each.entry->score; });
  entries.resize(out.next_offset.value_or(out.total));
  error problem = reader_.read([&](sql_connection& connection) {
    out.findings = read_entries(connection, std::span(entries).subspan(query.offset));
  });
  if (problem) return problem;
  return out;
}

result<std::string> views::page_json(const list_query& query) {
  const result<std::vector<project_row>> projects = ready_projects(query.project, query.projects);
  if (!projects) return projects.error();
  return cached(fmt::format("page {} {} {} {} {} {}", query.project, join(query.projects, ","),
                            query.state, query.offset, query.limit, query.group),
                stamp_of(*projects, ranking_period_ms), [&]() -> result<std::string> {
                  const result<finding_page> found = page(query);
                  if (!found) return found.error();
                  return json_text(*found, query.project);
                });
}

result<finding_details> views::unranked_details(std::int64_t id) const {
  if (!team_.database.exists()) return no_such_finding();
  std::vector<finding_row> rows;
  std::vector<finding_feedback> feedback;
  error problem = team_.database.read([&](sql_connection& connection) {
    rows = read_rows(connection, "id = $1", {id});
    feedback = read_feedback(connection, id);
  });
  if (problem) return problem;
  if (rows.empty()) return no_such_finding();
  return finding_details{{.row = rows[0]}, feedback};
}

result<finding_details> views::details(std::int64_t id) {
  const result<finding_details> stored = unranked_details(id);
  if (!stored) return stored.error();
  const finding_row& row = stored->shown.row;
  const result<std::vector<project_row>> projects = ready_projects(row.project);
  if (!projects) return projects.error();
  if (projects->empty()) return no_such_finding();
  // The queue is the shortest ranking, and most likely cached. The finding may just have left it.
  for (const std::string_view state : {"open", "all", "archived"}) {
    const result<shared_ranking> ranking = ranking_of(projects->front(), state);
    if (!ranking) return ranking.error();
    for (const ranked_finding& entry : (*ranking)->order) {
      if ((*ranking)->candidates[entry.index].id != row.record.id) continue;
      return finding_details{(*ranking)->show(entry, row), stored->feedback};
    }
  }
  return no_such_finding();
}

}  // namespace troupe::learning
