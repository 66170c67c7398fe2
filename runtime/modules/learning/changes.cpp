#include "runtime/modules/learning/changes.hpp"

#include <troupe/personal_data.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::learning {
namespace {

error clean_feedback_text(const workspace& team, std::string& text, const char* name,
                          std::size_t max_bytes) {
  if (text.size() > max_bytes) {
    return {errc::bad_input, fmt::format("{} has at most {} bytes", name, max_bytes)};
  }
  std::ranges::replace_if(text, [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
  text = clean_text(team.pseudonyms.apply(trimmed(text)));
  return {};
}

error clean_user_name(const workspace& team, std::string& user) {
  if (trimmed(user).empty()) return {errc::bad_input, "feedback needs the name of a user"};
  return clean_feedback_text(team, user, "the name of a user", 200);
}

// `change` returns an error only if it has changed nothing.
error change_finding(const workspace& team, std::int64_t id,
                     const std::function<error(sql_connection&, const finding_row&)>& change) {
  error rejection = no_such_finding();
  if (!team.database.exists()) return rejection;
  const error problem = team.database.transaction([&](sql_connection& connection) {
    const std::vector<finding_row> before = read_rows(connection, "id = $1", {id});
    if (!before.empty()) rejection = change(connection, before[0]);
    if (rejection) return;
    recount_feedback(connection, id);
    tallies difference;
    add_tallies(difference, before[0].record, -1);
    for (const finding_row& after : read_rows(connection, "id = $1", {id})) {
      add_tallies(difference, after.record);
    }
    add_to_tallies(connection, before[0].project, difference);
    touch_project(connection, before[0].project);
  });
  return problem ? problem : rejection;
}

// Feedback of the same millisecond is ordered by its content, so that its arrival does not matter.
auto feedback_recency(const finding_feedback& entry) {
  return std::tie(entry.time_ms, entry.verdict, entry.corrected_name, entry.corrected_field,
                  entry.comment);
}

// `row` is the finding as it was before.
void audit_verdict(sql_connection& connection, const finding_row& row,
                   const finding_feedback& feedback, const std::string& author) {
  const auto value = static_cast<verdict>(feedback.verdict);
  const auto audit = [&](const char* action, const char* relation, const judgement& other) {
    audit_change(connection, author, action,
                 fmt::format("{}: {}: {} {} {} of {}", row.project, row.id, to_string(value),
                             relation, to_string(other.value), other.person));
  };
  const std::vector<judgement>& earlier = row.record.judgements;
  const auto replaced = std::ranges::find(earlier, feedback.user, &judgement::person);
  if (replaced != earlier.end()) {
    if (author != feedback.user) return audit("feedback replace", "in place of", *replaced);
    if (replaced->value == value) return;
  }
  const auto opposed = std::ranges::find_if(earlier, [&](const judgement& each) {
    return each.person != feedback.user && each.value != value;
  });
  if (opposed != earlier.end()) audit("feedback contradict", "against", *opposed);
}

error write_feedback(sql_connection& connection, const finding_row& row, finding_feedback feedback,
                     const std::string& author) {
  const std::int64_t now_ms = select_number(connection, "SELECT troupe_now()");
  if (feedback.time_ms < 0 || feedback.time_ms > now_ms + 60'000) {
    return {errc::bad_input, "the time of feedback lies between 1970 and now"};
  }
  const bool is_dated = feedback.time_ms != 0;
  if (!is_dated) feedback.time_ms = now_ms;
  for (const finding_feedback& stored : read_feedback(connection, feedback.finding_id)) {
    if (stored.user != feedback.user) continue;
    if (is_dated && feedback_recency(stored) >= feedback_recency(feedback)) return {};
    connection.execute("DELETE FROM learning_feedback WHERE finding_id = $1 AND person = $2",
                       {feedback.finding_id, feedback.user});
  }
  connection.execute(
      "INSERT INTO learning_feedback VALUES ($1, $2, $3, $4, $5, $6, $7)",
      {feedback.finding_id, feedback.user,
       std::string(to_string(static_cast<verdict>(feedback.verdict))), feedback.corrected_name,
       feedback.corrected_field, feedback.comment, feedback.time_ms});
  connection.execute("UPDATE learning_findings SET changed_ms = $1, archived = 0 WHERE id = $2",
                     {now_ms, feedback.finding_id});
  audit_verdict(connection, row, feedback, author);
  return {};
}

// What the stored figures lacked at one moment. Writers only add to the tallies, so it stays valid
// until the generation changes.
struct tally_repair {
  std::optional<project_row> project;
  tallies missing;
  std::vector<std::int64_t> miscounted;
};

tally_repair find_repair(sql_connection& connection, const std::string& project) {
  tally_repair repair;
  for (const project_row& row : read_projects(connection, project)) repair.project = row;
  read_tallies(connection, project, "TRUE", repair.missing);
  for (auto& [key, sum] : repair.missing) {
    sum = {-sum.right,    -sum.wrong, -sum.duplicate, -sum.not_worth_it,
           -sum.findings, -sum.open,  -sum.repeats};
  }
  visit_rows(connection, project, [&](const finding_row& row) {
    add_tallies(repair.missing, row.record);
    if (row.has_wrong_counts) repair.miscounted.push_back(row.id);
  });
  return repair;
}

// Applies as much as fits into a short transaction. Returns false if the repair is out of date.
bool apply_some_repair(sql_connection& connection, tally_repair& repair) {
  project_row& project = *repair.project;
  const std::vector<project_row> present = read_projects(connection, project.name);
  if (present.empty() || present[0].generation != project.generation) return false;
  tallies part;
  while (!repair.missing.empty() && part.size() < 2000) {
    part.insert(repair.missing.extract(repair.missing.begin()));
  }
  add_to_tallies(connection, project.name, part);
  for (int count = 0; count < 500 && !repair.miscounted.empty(); ++count) {
    recount_feedback(connection, repair.miscounted.back());
    repair.miscounted.pop_back();
  }
  project.generation = take_numbers(connection, "revision");
  connection.execute(
      "UPDATE learning_projects SET revision = $1, generation = $1, tally_version = $2, "
      "failed_check_ms = $3 WHERE project = $4",
      {project.generation, repair.missing.empty() ? tally_version : 0, project.failed_check_ms,
       project.name});
  return true;
}

error repair_project(const workspace& team, const std::string& project, std::size_t& wrong) {
  tally_repair repair;
  error problem = team.database.with_timeout(scan_timeout).read([&](sql_connection& connection) {
    repair = find_repair(connection, project);
  });
  if (problem || !repair.project) return problem;
  wrong = repair.project->has_tallies ? repair.missing.size() + repair.miscounted.size() : 0;
  if (wrong > 0) repair.project->failed_check_ms = repair.project->now_ms;
  for (bool is_done = repair.project->has_tallies && wrong == 0; !is_done;
       is_done = repair.missing.empty() && repair.miscounted.empty()) {
    bool is_valid = true;
    problem = team.database.transaction(
        [&](sql_connection& connection) { is_valid = apply_some_repair(connection, repair); });
    if (problem) return problem;
    if (!is_valid) return {errc::overloaded, "another process is changing the figures; try again"};
  }
  return {};
}

error check_no_legal_hold(sql_connection& connection) {
  if (!has_legal_hold(connection)) return {};
  return {errc::bad_input, "no finding is deleted while a legal hold is in force"};
}

}  // namespace

error store_feedback(const workspace& team, finding_feedback feedback, std::string author) {
  if (author.empty()) author = feedback.user;
  for (const error& problem :
       {clean_user_name(team, feedback.user), clean_user_name(team, author),
        clean_feedback_text(team, feedback.corrected_name, "a corrected name", 200),
        clean_feedback_text(team, feedback.corrected_field, "a corrected field", 200),
        clean_feedback_text(team, feedback.comment, "a comment", 2000)}) {
    if (problem) return problem;
  }
  if (feedback.verdict > feedback_verdict::not_worth_it)
    return {errc::bad_input, "no such verdict"};
  return change_finding(team, feedback.finding_id,
                        [&](sql_connection& connection, const finding_row& row) {
                          if (error closed = team.check_open(learning_part::feedback, row.project))
                            return closed;
                          team.pseudonyms.record_key(connection);
                          return write_feedback(connection, row, feedback, author);
                        });
}

result<bool> remove_feedback(const workspace& team, std::int64_t id, std::string user,
                             std::string author) {
  if (author.empty()) author = user;
  if (error problem = clean_user_name(team, user)) return problem;
  if (error problem = clean_user_name(team, author)) return problem;
  store::sql_rows removed;
  error problem = change_finding(team, id, [&](sql_connection& connection, const finding_row& row) {
    if (error closed = team.check_open(learning_part::feedback, row.project)) return closed;
    removed = connection.execute(
        "DELETE FROM learning_feedback WHERE finding_id = $1 AND person = $2 RETURNING verdict",
        {id, user});
    if (!removed.empty() && author != user) {
      audit_change(connection, author, "feedback replace",
                   fmt::format("{}: {}: undo of {} of {}", row.project, id, removed[0][0], user));
    }
    return error{};
  });
  if (problem) return problem;
  return !removed.empty();
}

error delete_findings(const workspace& team, const std::string& project, std::int64_t id,
                      const std::string& user) {
  const auto delete_row = [&](sql_connection& connection, const finding_row& row) {
    if (error held = check_no_legal_hold(connection)) return held;
    connection.execute("DELETE FROM learning_findings WHERE id = $1", {id});
    connection.execute("UPDATE learning_projects SET findings = findings - 1 WHERE project = $1",
                       {row.project});
    audit_change(connection, user, "findings delete", fmt::format("{}: {}", row.project, id));
    return error{};
  };
  if (id != 0) return change_finding(team, id, delete_row);
  error rejection{errc::bad_input, "there is no such project; see `findings projects`"};
  if (!is_project_name(project) || !team.database.exists()) return rejection;
  const error problem = team.database.transaction([&](sql_connection& connection) {
    if (!read_projects(connection, project).empty()) rejection = check_no_legal_hold(connection);
    if (rejection) return;
    connection.execute("DELETE FROM learning_projects WHERE project = $1", {project});
    audit_change(connection, user, "findings delete", fmt::format("{}: all", project));
  });
  return problem ? problem : rejection;
}

result<std::size_t> recompute_project(const workspace& team, const std::string& project) {
  std::size_t wrong = 0;
  error problem;
  for (int attempt = 0; attempt < 4; ++attempt) {
    problem = team.timed("learning", [&] { return repair_project(team, project, wrong); });
    if (problem.code != errc::overloaded) break;
  }
  if (problem) return problem;
  return wrong;
}

}  // namespace troupe::learning
