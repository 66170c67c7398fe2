#include "runtime/modules/learning/schema.hpp"

#include "runtime/modules/learning/rows.hpp"

namespace troupe::learning {
namespace {

// A project's `revision` changes with each change of it, which ends all that is cached. Its `generation`
// changes when its tallies are dropped or mended. A confidence is in millionths, and -1 if there is none.
constexpr const char* first_tables = R"(
CREATE TABLE learning_counters (name TEXT PRIMARY KEY, value BIGINT NOT NULL);
CREATE TABLE learning_projects (
  project TEXT PRIMARY KEY, revision BIGINT NOT NULL, generation BIGINT NOT NULL,
  tally_version BIGINT NOT NULL, thresholds_ms BIGINT NOT NULL, findings BIGINT NOT NULL DEFAULT 0,
  failed_check_ms BIGINT NOT NULL DEFAULT 0, seconds_saved BIGINT NOT NULL DEFAULT 0);
CREATE TABLE learning_findings (
  id BIGINT PRIMARY KEY, project {project}, fingerprint TEXT NOT NULL, group_key TEXT NOT NULL,
  origin TEXT NOT NULL, rule TEXT NOT NULL, category TEXT NOT NULL,
  severity BIGINT NOT NULL CHECK (severity BETWEEN 0 AND 4), confidence BIGINT NOT NULL,
  summary TEXT NOT NULL, source TEXT NOT NULL, target TEXT NOT NULL, port BIGINT NOT NULL,
  location TEXT NOT NULL, help TEXT NOT NULL, details TEXT NOT NULL,
  count BIGINT NOT NULL, first_seen_ms BIGINT NOT NULL, last_seen_ms BIGINT NOT NULL,
  created_ms BIGINT NOT NULL, repeated_ms BIGINT NOT NULL, changed_ms BIGINT NOT NULL,
  archived BIGINT NOT NULL DEFAULT 0, judgements BIGINT NOT NULL DEFAULT 0,
  accepted BIGINT NOT NULL DEFAULT 0, rejected BIGINT NOT NULL DEFAULT 0,
  UNIQUE (project, fingerprint));
CREATE INDEX learning_findings_by_state ON learning_findings (project, archived, judgements);
CREATE INDEX learning_findings_by_rule ON learning_findings (project, rule, id);
CREATE INDEX learning_findings_by_id ON learning_findings (project, id);
CREATE TABLE learning_feedback (
  finding_id {finding}, person TEXT NOT NULL,
  verdict TEXT NOT NULL CHECK (verdict IN ('right', 'wrong', 'duplicate', 'not_worth_it')),
  corrected_name TEXT NOT NULL, corrected_field TEXT NOT NULL, comment TEXT NOT NULL,
  time_ms BIGINT NOT NULL, PRIMARY KEY (finding_id, person));
CREATE TABLE learning_examples (
  finding_id {finding} PRIMARY KEY, model TEXT NOT NULL, bytes BYTEA NOT NULL,
  created_ms BIGINT NOT NULL);
CREATE TABLE learning_tallies (
  project {project}, scope BIGINT NOT NULL, detail TEXT NOT NULL, period BIGINT NOT NULL,
  rule TEXT NOT NULL, category TEXT NOT NULL, severity BIGINT NOT NULL,
  accepted BIGINT NOT NULL, wrong BIGINT NOT NULL, duplicate BIGINT NOT NULL,
  not_worth_it BIGINT NOT NULL, findings BIGINT NOT NULL, unjudged BIGINT NOT NULL,
  repeats BIGINT NOT NULL, PRIMARY KEY (project, scope, detail, period, rule, category, severity));
CREATE TABLE learning_thresholds (
  project {project}, rule TEXT NOT NULL, percent BIGINT NOT NULL, changed_ms BIGINT NOT NULL,
  PRIMARY KEY (project, rule));
CREATE TABLE learning_receipts (
  project {project}, receipt TEXT NOT NULL, time_ms BIGINT NOT NULL, PRIMARY KEY (project, receipt));
CREATE TABLE learning_documents (
  project {project}, name TEXT NOT NULL, stamp TEXT NOT NULL, content TEXT NOT NULL,
  PRIMARY KEY (project, name));
CREATE TABLE learning_reports (
  project {project}, week_ms BIGINT NOT NULL, content TEXT NOT NULL, PRIMARY KEY (project, week_ms))
)";

// A finding counts against the quota of guests for as long as it is there.
constexpr const char* guest_column = R"(
ALTER TABLE learning_findings ADD COLUMN from_guest BIGINT NOT NULL DEFAULT 0;
CREATE INDEX learning_findings_of_guests ON learning_findings (project) WHERE from_guest = 1
)";

// The next reader computes the tallies anew, outside of the transaction of the erasure.
void drop_derived_rows(sql_connection& connection) {
  connection.execute_script("DELETE FROM learning_tallies; DELETE FROM learning_documents");
  connection.execute(
      "UPDATE learning_projects SET revision = $1, generation = $1, tally_version = 0, findings = "
      "(SELECT count(*) FROM learning_findings f WHERE f.project = learning_projects.project)",
      {take_numbers(connection, "revision")});
}

// The erasure no longer finds these rows, because their keys have changed.
void drop_rows_of_renamed_projects(sql_connection& connection) {
  connection.execute_script(
      "DELETE FROM learning_reports WHERE project LIKE '%erased-%'; "
      "DELETE FROM learning_thresholds WHERE project LIKE '%erased-%'");
  drop_derived_rows(connection);
}

}  // namespace

std::vector<migration> migrations() {
  return {{.sql = fmt::format(
               first_tables,
               fmt::arg("project",
                        "TEXT NOT NULL REFERENCES learning_projects (project) "
                        "ON DELETE CASCADE ON UPDATE CASCADE"),
               fmt::arg("finding",
                        "BIGINT NOT NULL REFERENCES learning_findings (id) ON DELETE CASCADE")),
           .keeps_older_programs = true},
          {.sql = guest_column, .keeps_older_programs = true}};
}

std::vector<data_declaration> table_declarations() {
  const auto about = [](const char* column) {
    return personal_column{column, data_form::text, on_erasure::remove_row};
  };
  const auto drop = [](sql_connection& connection, const data_subject&) {
    drop_derived_rows(connection);
  };
  return {{.name = "learning_counters"},
          {.name = "learning_projects",
           .holds = "the names of projects",
           .kept = "until the Monday after their last finding is gone",
           .key = {"project"},
           .columns = {{"project", data_form::user}},  // only the exact name
           .after_change = drop_rows_of_renamed_projects},
          {.name = "learning_findings",
           .holds = "addresses and what they did",
           .key = {"id"},
           .columns = {about("source"),
                       about("target"),
                       about("summary"),
                       about("location"),
                       about("details"),
                       {"origin"},
                       {"rule"},
                       {"category"},
                       {"help"}},
           .time_column = "changed_ms",
           .retention = std::chrono::days(730),
           .after_change = drop_derived_rows},
          {.name = "learning_feedback",
           .holds = "who has judged what, with comments",
           .kept = "as long as the finding",
           .key = {"finding_id", "person"},
           .columns =
               {{"person", data_form::user}, {"corrected_name"}, {"corrected_field"}, {"comment"}},
           .after_change = drop_derived_rows},
          {.name = "learning_examples",
           .holds = "training data: messages and features of traffic",
           .kept = "as long as the finding",
           .key = {"finding_id"},
           .columns = {{"bytes", data_form::bytes}}},
          {.name = "learning_tallies",
           .holds = "sums of each person's judgements of critical findings",
           .kept = "as long as the feedback",
           .key = {"project", "scope", "detail", "period", "rule", "category", "severity"},
           .columns = {{"detail", data_form::user}},
           .erase = drop},
          {.name = "learning_thresholds",
           .holds = "the names of rules",
           .kept = "until the Monday after their last finding is gone",
           .key = {"project", "rule"},
           .columns = {about("rule")},
           .after_change = drop_derived_rows},
          {.name = "learning_receipts"},
          {.name = "learning_documents",
           .holds = "addresses in cached insights and patterns",
           .kept = "until their job runs again",
           .key = {"project", "name"},
           .columns = {{"content"}},
           .erase = drop},
          {.name = "learning_reports",
           .holds = "addresses in weekly reports",
           .key = {"project", "week_ms"},
           .columns = {{"content"}},
           .time_column = "week_ms",
           .retention = std::chrono::days(365)}};
}

}  // namespace troupe::learning
