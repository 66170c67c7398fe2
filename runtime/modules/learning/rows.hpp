#pragma once

#include <fmt/core.h>
#include <troupe/learning.hpp>
#include <troupe/sql.hpp>

#include <set>
#include <span>
#include <unordered_set>

#include "actors/modules/learning/thresholds.hpp"

// Rows of the tables as values. All functions throw what the connection throws.

namespace troupe::learning {

using store::sql_connection;
using sql_values = std::vector<store::sql_value>;

inline constexpr std::int64_t ms_per_day = 86'400'000;

/// `candidate::is_reopened` in SQL. The two times are equal if no judgement followed the last repeat.
inline constexpr const char* reopened_condition =
    "severity = 4 AND judgements = 1 AND accepted = 0 AND changed_ms = repeated_ms";

struct project_row {
  std::string name;
  std::int64_t revision = 0;
  std::int64_t generation = 0;
  bool has_tallies = false;        // Otherwise they must be computed anew before they are read.
  std::int64_t thresholds_ms = 0;  // when they were last reviewed
  std::int64_t findings = 0;
  std::int64_t failed_check_ms = 0;
  std::int64_t seconds_saved = 0;
  std::int64_t now_ms = 0;  // when the row was read, by the clock of the database

  [[nodiscard]] unix_seconds now() const { return now_ms / 1000; }
};

struct finding_row {
  std::int64_t id = 0;
  std::string project = {};
  std::string fingerprint = {};
  judged_finding record = {};
  std::string details = {};
  bool is_archived = false;
  bool has_wrong_counts = false;  // The counts in its row differ from its feedback.
  bool is_from_guest = false;     // It is only written, with a new row.
};

/// What guests have of their quota, see `finding::is_from_guest`.
struct guest_usage {
  std::int64_t findings = 0;
  std::set<std::string, std::less<>> projects = {};

  /// How many findings they may still add to this project.
  [[nodiscard]] std::int64_t room_in(std::string_view project,
                                     const learning_settings& settings) const;
};

[[nodiscard]] std::int64_t whole_number(const std::string& cell);
[[nodiscard]] std::int64_t select_number(sql_connection& connection, const std::string& statement,
                                         const sql_values& values = {});
/// Returns the first of `count` numbers that this counter has never given out.
[[nodiscard]] std::int64_t take_numbers(sql_connection& connection, const std::string& counter,
                                        std::int64_t count = 1);

/// An empty name stands for all.
[[nodiscard]] std::vector<project_row> read_projects(sql_connection& connection,
                                                     const std::string& name);
/// Gives it a new revision, and creates it if it is not there.
void touch_project(sql_connection& connection, const std::string& name);

[[nodiscard]] guest_usage read_guest_usage(sql_connection& connection);

/// Returns findings with their judgements. `clauses` is what follows WHERE.
[[nodiscard]] std::vector<finding_row> read_rows(sql_connection& connection,
                                                 const std::string& clauses,
                                                 const sql_values& values);
/// The same for those of a project that have one of `keys` in `column`.
[[nodiscard]] std::vector<finding_row> read_rows_by(sql_connection& connection,
                                                    const std::string& project, const char* column,
                                                    const sql_values& keys);
/// Visits all findings of a project, with a thousand in memory at a time.
void visit_rows(sql_connection& connection, const std::string& project,
                const std::function<void(finding_row&)>& visit);
/// Inserts or updates them, without their feedback. They leave the archive.
void write_rows(sql_connection& connection, std::span<const finding_row> rows);
/// Stores them, and returns those that were not there.
[[nodiscard]] std::unordered_set<std::string> add_receipts(
    sql_connection& connection, const project_row& project,
    const std::vector<std::string_view>& receipts);
/// Sets the counts in the row of a finding from its feedback.
void recount_feedback(sql_connection& connection, std::int64_t id);
[[nodiscard]] std::vector<finding_feedback> read_feedback(sql_connection& connection,
                                                          std::int64_t id);
[[nodiscard]] std::vector<candidate> read_candidates(sql_connection& connection,
                                                     const std::string& project,
                                                     const std::string& condition);

/// Adds those of a project that meet the condition to `sums`. In it, $1 is the project.
void read_tallies(sql_connection& connection, const std::string& project,
                  const std::string& condition, tallies& sums);
[[nodiscard]] std::string in_scope(tally_scope scope);
void add_to_tallies(sql_connection& connection, const std::string& project, const tallies& change);
[[nodiscard]] threshold_table read_thresholds(sql_connection& connection,
                                              const std::string& project);

/// Appends to the audit log, within the transaction of the change.
void audit_change(sql_connection& connection, const std::string& user, const std::string& action,
                  const std::string& detail);

}  // namespace troupe::learning
