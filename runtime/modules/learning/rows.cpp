#include "runtime/modules/learning/rows.hpp"

#include <troupe/audit.hpp>
#include <troupe/support/enum_named.hpp>
#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <cmath>

namespace troupe::learning {
namespace {

using row_cells = std::vector<std::string>;

// One statement for many rows saves round trips, but SQLite compiles in the square of its parameters.
constexpr std::size_t rows_per_insert = 25;
constexpr std::size_t keys_per_select = 100;

constexpr const char* finding_columns =
    "id, project, fingerprint, group_key, origin, rule, category, severity, confidence, summary, "
    "source, target, port, location, help, details, count, first_seen_ms, last_seen_ms, "
    "created_ms, repeated_ms";
constexpr const char* tally_key_columns =
    "project, scope, detail, period, rule, category, severity";
constexpr const char* tally_columns =
    "accepted, wrong, duplicate, not_worth_it, findings, unjudged, repeats";

// Returns "($2,$3),($4,$5)" for 2, 4 and 2.
std::string parameter_tuples(std::size_t first, std::size_t count, std::size_t width) {
  std::string text = "(";
  for (std::size_t index = 0; index < count; ++index) {
    if (index > 0) text += index % width == 0 ? "),(" : ",";
    text.append("$").append(std::to_string(first + index));
  }
  return text.append(")");
}

// The tuples take the position of {} in the statement.
void insert_tuples(sql_connection& connection, const std::string& statement, std::size_t width,
                   std::span<const store::sql_value> values, const store::row_visitor& visit) {
  while (!values.empty()) {
    const std::size_t count = std::min(values.size(), rows_per_insert * width);
    const std::string text =
        fmt::format(fmt::runtime(statement), parameter_tuples(1, count, width));
    for (; values.size() >= count; values = values.subspan(count))
      connection.for_each_row(text, values.first(count), visit);
  }
}

// Unlike a list in braces, this copies each text once.
template <class... Values>
void append_values(sql_values& values, Values&&... added) {
  (values.emplace_back(std::forward<Values>(added)), ...);
}

severity severity_in_cell(const std::string& cell) {
  return severities.at(static_cast<std::size_t>(whole_number(cell)));
}

std::optional<double> confidence_in_cell(const std::string& cell) {
  if (cell == "-1") return std::nullopt;
  return static_cast<double>(whole_number(cell)) / 1e6;
}

finding_row finding_in_row(row_cells& cells) {
  const auto seconds = [&](std::size_t index) { return whole_number(cells[index]) / 1000; };
  return {.id = whole_number(cells[0]),
          .project = std::move(cells[1]),
          .fingerprint = std::move(cells[2]),
          .record = {.id = cells[0],
                     .item = {.origin = std::move(cells[4]),
                              .rule = std::move(cells[5]),
                              .category = std::move(cells[6]),
                              .level = severity_in_cell(cells[7]),
                              .confidence = confidence_in_cell(cells[8]),
                              .summary = std::move(cells[9]),
                              .source = std::move(cells[10]),
                              .target = std::move(cells[11]),
                              .port = static_cast<std::uint16_t>(whole_number(cells[12])),
                              .location = std::move(cells[13]),
                              .help = std::move(cells[14]),
                              .first_seen = seconds(17),
                              .last_seen = seconds(18),
                              .count = whole_number(cells[16])},
                     .group = std::move(cells[3]),
                     .created = seconds(19),
                     .updated = seconds(20)},
          .details = std::move(cells[15]),
          .is_archived = cells[21] != "0"};
}

tally tally_in_row(const row_cells& cells) {
  return {.right = whole_number(cells[7]),
          .wrong = whole_number(cells[8]),
          .duplicate = whole_number(cells[9]),
          .not_worth_it = whole_number(cells[10]),
          .findings = whole_number(cells[11]),
          .open = whole_number(cells[12]),
          .repeats = whole_number(cells[13])};
}

}  // namespace

std::int64_t whole_number(const std::string& cell) {
  if (const auto number = parse_number<std::int64_t>(cell)) return *number;
  throw std::runtime_error("a table of learning has text in a column of numbers; restore a backup");
}

std::int64_t select_number(sql_connection& connection, const std::string& statement,
                           const sql_values& values) {
  return whole_number(connection.execute_list(statement, values).at(0).at(0));
}

std::int64_t take_numbers(sql_connection& connection, const std::string& counter,
                          std::int64_t count) {
  const std::int64_t last =
      select_number(connection,
                    "INSERT INTO learning_counters AS c VALUES ($1, $2) ON CONFLICT (name) "
                    "DO UPDATE SET value = c.value + excluded.value RETURNING value",
                    {counter, count});
  return last - count + 1;
}

std::vector<project_row> read_projects(sql_connection& connection, const std::string& name) {
  std::vector<project_row> projects;
  for (const row_cells& cells : connection.execute(
           "SELECT project, revision, generation, tally_version, thresholds_ms, findings, "
           "failed_check_ms, seconds_saved, troupe_now() FROM learning_projects "
           "WHERE project = $1 OR $1 = ''",
           {name})) {
    projects.push_back({.name = cells[0],
                        .revision = whole_number(cells[1]),
                        .generation = whole_number(cells[2]),
                        .has_tallies = whole_number(cells[3]) == tally_version,
                        .thresholds_ms = whole_number(cells[4]),
                        .findings = whole_number(cells[5]),
                        .failed_check_ms = whole_number(cells[6]),
                        .seconds_saved = whole_number(cells[7]),
                        .now_ms = whole_number(cells[8])});
  }
  std::ranges::sort(projects, {}, &project_row::name);
  return projects;
}

void touch_project(sql_connection& connection, const std::string& name) {
  connection.execute(
      "INSERT INTO learning_projects (project, revision, generation, tally_version, thresholds_ms) "
      "VALUES ($1, $2, $2, $3, troupe_now()) ON CONFLICT (project) DO UPDATE SET revision = $2",
      {name, take_numbers(connection, "revision"), tally_version});
}

std::int64_t guest_usage::room_in(std::string_view project,
                                  const learning_settings& settings) const {
  if (!projects.contains(project) && projects.size() >= settings.max_guest_projects) return 0;
  return std::max<std::int64_t>(0, settings.max_guest_findings - findings);
}

guest_usage read_guest_usage(sql_connection& connection) {
  guest_usage usage;
  for (const row_cells& cells :
       connection.execute("SELECT project, count(*) FROM learning_findings WHERE from_guest = 1 "
                          "GROUP BY project")) {
    usage.projects.insert(cells[0]);
    usage.findings += whole_number(cells[1]);
  }
  return usage;
}

std::vector<finding_row> read_rows(sql_connection& connection, const std::string& clauses,
                                   const sql_values& values) {
  store::sql_rows found = connection.execute_list(
      fmt::format(
          "SELECT {}, archived, judgements, accepted, rejected FROM learning_findings WHERE {}",
          finding_columns, clauses),
      values);
  if (found.empty()) return {};
  std::unordered_map<std::string, std::vector<judgement>> feedback;
  connection.for_each_row(
      fmt::format("SELECT finding_id, person, verdict, time_ms FROM learning_feedback WHERE "
                  "finding_id IN (SELECT id FROM learning_findings WHERE {})",
                  clauses),
      values, [&](row_cells& cells) {
        feedback[cells[0]].push_back({std::move(cells[1]), enum_named(cells[2], verdicts).value(),
                                      whole_number(cells[3]) / 1000});
      });
  std::vector<finding_row> rows;
  for (row_cells& cells : found) {
    finding_row& row = rows.emplace_back(finding_in_row(cells));
    row.record.judgements = std::move(feedback[row.record.id]);
    const candidate counts = candidate::of(row.record);
    row.has_wrong_counts = whole_number(cells[22]) != std::ssize(row.record.judgements) ||
                           whole_number(cells[23]) != counts.accepted ||
                           whole_number(cells[24]) != counts.rejected;
  }
  return rows;
}

std::vector<finding_row> read_rows_by(sql_connection& connection, const std::string& project,
                                      const char* column, const sql_values& keys) {
  std::vector<finding_row> rows;
  for (std::size_t offset = 0; offset < keys.size(); offset += keys_per_select) {
    const std::size_t count = std::min(keys_per_select, keys.size() - offset);
    sql_values values{project};
    std::ranges::copy(std::span(keys).subspan(offset, count), std::back_inserter(values));
    const std::string clauses =
        fmt::format("project = $1 AND {} IN {}", column, parameter_tuples(2, count, count));
    std::ranges::move(read_rows(connection, clauses, values), std::back_inserter(rows));
  }
  return rows;
}

void visit_rows(sql_connection& connection, const std::string& project,
                const std::function<void(finding_row&)>& visit) {
  for (std::int64_t last = 0;;) {
    std::vector<finding_row> rows =
        read_rows(connection, "project = $1 AND id > $2 ORDER BY id LIMIT 1000", {project, last});
    if (rows.empty()) return;
    last = rows.back().id;
    for (finding_row& row : rows) visit(row);
  }
}

void write_rows(sql_connection& connection, std::span<const finding_row> rows) {
  if (rows.empty()) return;
  sql_values values;
  values.reserve(rows.size() * 23);
  for (const finding_row& row : rows) {
    const finding& item = row.record.item;
    const std::int64_t confidence = item.confidence ? std::llround(*item.confidence * 1e6) : -1;
    append_values(values, row.id, row.project, row.fingerprint, row.record.group, item.origin,
                  item.rule, item.category, static_cast<std::int64_t>(item.level), confidence,
                  item.summary, item.source, item.target, std::int64_t{item.port}, item.location,
                  item.help, row.details, item.count, item.first_seen * 1000, item.last_seen * 1000,
                  row.record.created * 1000, row.record.updated * 1000, row.record.updated * 1000,
                  static_cast<std::int64_t>(row.is_from_guest));
  }
  std::string statement = fmt::format(
      "INSERT INTO learning_findings ({}, changed_ms, from_guest) VALUES {{}} "
      "ON CONFLICT (id) DO UPDATE SET archived = 0",
      finding_columns);
  for (const char* column :
       {"rule", "category", "confidence", "summary", "location", "help", "details", "count",
        "first_seen_ms", "last_seen_ms", "repeated_ms", "changed_ms"}) {
    statement += fmt::format(", {0} = excluded.{0}", column);
  }
  insert_tuples(connection, statement, values.size() / rows.size(), values, [](row_cells&) {});
}

std::unordered_set<std::string> add_receipts(sql_connection& connection, const project_row& project,
                                             const std::vector<std::string_view>& receipts) {
  sql_values values;
  values.reserve(3 * receipts.size());
  for (const std::string_view each : receipts)
    append_values(values, project.name, std::string(each), project.now_ms);
  std::unordered_set<std::string> added(receipts.size());
  insert_tuples(connection,
                "INSERT INTO learning_receipts VALUES {} ON CONFLICT DO NOTHING RETURNING receipt",
                3, values, [&](row_cells& cells) { added.insert(std::move(cells[0])); });
  return added;
}

void recount_feedback(sql_connection& connection, std::int64_t id) {
  connection.execute(
      "UPDATE learning_findings SET (judgements, accepted, rejected) = (SELECT count(*), "
      "count(*) FILTER (WHERE verdict = 'right'), "
      "count(*) FILTER (WHERE verdict IN ('wrong', 'not_worth_it')) "
      "FROM learning_feedback WHERE finding_id = $1) WHERE id = $1",
      {id});
}

std::vector<finding_feedback> read_feedback(sql_connection& connection, std::int64_t id) {
  std::vector<finding_feedback> all;
  for (const row_cells& cells : connection.execute(
           "SELECT person, verdict, corrected_name, corrected_field, comment, time_ms "
           "FROM learning_feedback WHERE finding_id = $1 ORDER BY time_ms, person",
           {id})) {
    all.push_back({.finding_id = id,
                   .user = cells[0],
                   .verdict = static_cast<feedback_verdict>(enum_named(cells[1], verdicts).value()),
                   .corrected_name = cells[2],
                   .corrected_field = cells[3],
                   .comment = cells[4],
                   .time_ms = whole_number(cells[5])});
  }
  return all;
}

std::vector<candidate> read_candidates(sql_connection& connection, const std::string& project,
                                       const std::string& condition) {
  std::vector<candidate> all;
  connection.for_each_row(
      fmt::format(
          "SELECT id, rule, category, severity, confidence, group_key, created_ms, "
          "accepted, rejected, judgements - accepted - rejected, CASE WHEN {} THEN 1 ELSE 0 END "
          "FROM learning_findings WHERE project = $1 AND {}",
          reopened_condition, condition),
      sql_values{project}, [&](row_cells& cells) {
        all.push_back({.id = std::move(cells[0]),
                       .rule = std::move(cells[1]),
                       .category = std::move(cells[2]),
                       .level = severity_in_cell(cells[3]),
                       .confidence = confidence_in_cell(cells[4]),
                       .group = std::move(cells[5]),
                       .created = whole_number(cells[6]) / 1000,
                       .accepted = static_cast<int>(whole_number(cells[7])),
                       .rejected = static_cast<int>(whole_number(cells[8])),
                       .duplicate = static_cast<int>(whole_number(cells[9])),
                       .is_reopened = cells[10] == "1"});
      });
  return all;
}

void read_tallies(sql_connection& connection, const std::string& project,
                  const std::string& condition, tallies& sums) {
  connection.for_each_row(
      fmt::format("SELECT {}, {} FROM learning_tallies WHERE project = $1 AND {}",
                  tally_key_columns, tally_columns, condition),
      sql_values{project}, [&](row_cells& cells) {
        tally_key key{.scope = static_cast<tally_scope>(whole_number(cells[1])),
                      .period = whole_number(cells[3]),
                      .rule = std::move(cells[4]),
                      .category = std::move(cells[5]),
                      .level = severity_in_cell(cells[6]),
                      .detail = std::move(cells[2])};
        sums.try_emplace(sums.end(), std::move(key))->second.add(tally_in_row(cells));
      });
}

std::string in_scope(tally_scope scope) {
  return fmt::format("scope = {}", static_cast<int>(scope));
}

void add_to_tallies(sql_connection& connection, const std::string& project, const tallies& change) {
  if (change.empty()) return;
  sql_values values;
  for (const auto& [key, sum] : change) {
    values.insert(values.end(),
                  {project, static_cast<std::int64_t>(key.scope), key.detail, key.period, key.rule,
                   key.category, static_cast<std::int64_t>(key.level), sum.right, sum.wrong,
                   sum.duplicate, sum.not_worth_it, sum.findings, sum.open, sum.repeats});
  }
  const std::string statement = fmt::format(
      "INSERT INTO learning_tallies AS t ({0}, {1}) VALUES {{}} ON CONFLICT ({0}) DO UPDATE SET "
      "({1}) = (t.accepted + excluded.accepted, t.wrong + excluded.wrong, "
      "t.duplicate + excluded.duplicate, t.not_worth_it + excluded.not_worth_it, "
      "t.findings + excluded.findings, t.unjudged + excluded.unjudged, "
      "t.repeats + excluded.repeats) RETURNING {0}, {1}",
      tally_key_columns, tally_columns);
  std::vector<sql_values> emptied;
  insert_tuples(connection, statement, values.size() / change.size(), values,
                [&](row_cells& cells) {
                  if (tally_in_row(cells) == tally{})
                    emptied.emplace_back(cells.begin(), cells.begin() + 7);
                });
  for (const sql_values& key : emptied) {
    connection.execute_list(fmt::format("DELETE FROM learning_tallies WHERE ({}) = {}",
                                        tally_key_columns, parameter_tuples(1, 7, 7)),
                            key);
  }
}

threshold_table read_thresholds(sql_connection& connection, const std::string& project) {
  threshold_table all;
  for (const row_cells& cells : connection.execute(
           "SELECT rule, percent, changed_ms FROM learning_thresholds WHERE project = $1",
           {project})) {
    all[cells[0]] = {static_cast<int>(whole_number(cells[1])), whole_number(cells[2]) / 1000};
  }
  return all;
}

void audit_change(sql_connection& connection, const std::string& user, const std::string& action,
                  const std::string& detail) {
  const std::int64_t now_ms = select_number(connection, "SELECT troupe_now()");
  store::append_audit(
      connection, {user, action, detail},
      {.id = fmt::format("{:016x}{:016x}", now_ms, take_numbers(connection, "audit"))});
}

}  // namespace troupe::learning
