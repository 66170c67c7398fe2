#include "runtime/store/restore_history.hpp"

#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <algorithm>

#include "runtime/store/audit_log.hpp"
#include "runtime/store/sqlite.hpp"

namespace troupe::store {
namespace {

constexpr const char* log_table = "troupe_audit";
constexpr const char* head_table = "troupe_audit_head";

std::int64_t single_number(sql_connection& connection, const std::string& statement) {
  return connection.select<std::int64_t>(statement).at(0);
}

std::int64_t last_record(sql_connection& connection) {
  return single_number(connection, "SELECT coalesce(max(sequence), 0) FROM troupe_audit");
}

void copy_to_kept(sql_connection& connection, const std::string& table, const std::string& source) {
  connection.execute_script(fmt::format("CREATE TEMP TABLE {} AS SELECT * FROM {}",
                                        quoted_name("troupe_kept_" + table), source));
}

// The row has the sequence, time, id and action; the user and detail as they were chained; and both in plain.
audited_write write_of_kept(const std::vector<std::string>& row) {
  constexpr std::size_t seal_size = 73;
  return {.id = row[2],
          .time_ms = std::stoll(row[1]),
          .entry = {row[6], row[3], row[7]},
          .public_bytes = row[5].size() - (row[5] == row[7] ? 0 : seal_size),
          .seals_user = row[4] != row[6]};
}

}  // namespace

restore_history::restore_history(sql_connection& connection, const restore_request& request)
    : connection_(connection), request_(request) {
  if (has_table(connection, log_table)) {
    copy_to_kept(connection, log_table, unsealed_audit(connection));
    connection.execute_script(
        "CREATE INDEX troupe_kept_order ON troupe_kept_troupe_audit (sequence)");
    kept_.insert(log_table);
  }
  keep(head_table);
  keep(sealed_texts_table);
  for (const module_declaration* module : request.declarations) {
    if (!module->restore) continue;
    for (const std::string& table : module->restore->kept_tables) keep(table);
  }
}

void restore_history::keep(const std::string& table) {
  if (has_table(connection_, table) && kept_.insert(table).second)
    copy_to_kept(connection_, table, quoted_name(table));
}

void restore_history::upgrade_tables(bool of_all_modules) {
  module_versions versions = read_module_versions(connection_);
  for (const module_declaration* module : request_.declarations) {
    if (!of_all_modules && !module->restore) continue;
    const module_tables tables{module->name, module->migrations};
    for (std::int64_t version = versions[module->name]; version < std::ssize(tables.migrations);)
      apply_step(connection_, tables, ++version);
  }
}

// Either of the two records at the seam proves it, so a restore still mends a log that has lost older ones.
bool restore_history::is_log_continued() const {
  if (!kept_.contains(log_table)) return false;
  return last_record(connection_) == 0 || single_number(connection_, R"(
      SELECT count(*) FROM troupe_audit b, troupe_kept_troupe_audit k
      WHERE b.sequence = (SELECT max(sequence) FROM troupe_audit) AND k.sequence IN (b.sequence, b.sequence + 1)
        AND b.hash IN (k.hash, k.previous_hash))") > 0;
}

// A text of the backup gives way only to one that a later record vouches for.
void restore_history::continue_log(std::int64_t last_common) {
  connection_.execute(R"(
      INSERT INTO troupe_audit SELECT sequence, time_ms, id, user_name, action, detail, previous_hash, hash
      FROM troupe_kept_troupe_audit WHERE sequence > $1)",
                      {last_common});
  connection_.execute(
      "INSERT INTO troupe_later_records SELECT sequence, sequence, action FROM troupe_audit WHERE "
      "sequence > $1",
      {last_common});
  mend_head(kept_.contains(head_table));
  if (!kept_.contains(sealed_texts_table)) return;
  if (!has_table(connection_, sealed_texts_table)) {
    throw sql_error(errc::bad_input,
                    "the audit log has sealed texts, and the backup has no table for them; restore "
                    "with a program that has the module privacy");
  }
  connection_.execute(R"(
      DELETE FROM privacy_audit_texts WHERE seal IN (
        SELECT substr(detail, 1, 73) FROM troupe_audit WHERE sequence > $1 AND action = 'privacy redaction'))",
                      {last_common});
  connection_.execute_script(R"(
      INSERT INTO privacy_audit_texts SELECT * FROM troupe_kept_privacy_audit_texts WHERE true
      ON CONFLICT DO NOTHING)");
}

// The texts are sealed anew as they are now, so the records that vouched for their redaction have no use.
void restore_history::append_parted_log(std::int64_t last_common) {
  mend_head(false);
  if (!kept_.contains(log_table)) return;
  for (std::int64_t after = last_common;;) {
    const sql_rows page = connection_.execute(R"(
        SELECT sequence, time_ms, id, action, user_name, detail, plain_user, plain_detail
        FROM troupe_kept_troupe_audit k WHERE sequence > $1 AND action <> 'privacy redaction'
          AND NOT EXISTS (SELECT 1 FROM troupe_audit WHERE id = k.id) ORDER BY sequence LIMIT 1000)",
                                              {after});
    if (page.empty()) return;
    for (const auto& row : page) {
      after = std::stoll(row.at(0));
      append_record(connection_, write_of_kept(row));
      connection_.execute(
          "INSERT INTO troupe_later_records SELECT $1, sequence, $2 FROM troupe_audit_head",
          {after, row[3]});
    }
    request_.progress(log_table);
  }
}

// A head beyond the last record shows that records were removed, which a restore must not hide.
void restore_history::mend_head(bool prefers_kept) {
  const sql_rows heads = connection_.execute(fmt::format(
      R"(SELECT sequence, hash FROM (SELECT sequence, hash, 0 AS origin FROM troupe_audit
           UNION ALL SELECT sequence, hash, 1 FROM {}troupe_audit_head UNION ALL SELECT 0, '', 0) AS ends
         ORDER BY sequence DESC, origin LIMIT 1)",
      prefers_kept ? "troupe_kept_" : ""));
  connection_.execute_script("DELETE FROM troupe_audit_head");
  connection_.execute("INSERT INTO troupe_audit_head VALUES ($1, $2)",
                      {std::int64_t{std::stoll(heads.at(0).at(0))}, heads[0].at(1)});
}

void restore_history::apply_rules(const restore_context& context, restore_outcome& out) {
  for (const module_declaration* module : request_.declarations) {
    if (!module->restore) continue;
    for (const std::string& table : module->restore->kept_tables) {
      if (kept_.insert(table).second)
        copy_to_kept(connection_, table, quoted_name(table) + " WHERE false");
    }
    const restore_outcome own = module->restore->apply(context);
    out.notes.insert(out.notes.end(), own.notes.begin(), own.notes.end());
    out.warnings.insert(out.warnings.end(), own.warnings.begin(), own.warnings.end());
    out.has_erased = out.has_erased || own.has_erased;
  }
  if (std::ranges::count(request_.declarations, "privacy", &module_declaration::name) == 0 &&
      single_number(connection_,
                    "SELECT count(*) FROM troupe_later_records WHERE action IN ('privacy erase', "
                    "'privacy hold')") > 0) {
    out.warnings.emplace_back(
        "this program lacks the module privacy; repeat the erasures and legal holds that came "
        "after the backup");
  }
}

restore_outcome restore_history::carry_over(const backup_summary& backup, bool is_same_store,
                                            const std::string& log_damage) {
  if (uses_sqlite(connection_)) enforce_foreign_keys(connection_);
  if (backup.version < latest_schema) set_version(connection_, latest_schema);
  upgrade_tables(false);
  connection_.execute_script(
      "CREATE TEMP TABLE troupe_later_records (former BIGINT PRIMARY KEY, sequence BIGINT, action "
      "TEXT)");
  const bool is_continued = is_log_continued();
  std::int64_t last_common = is_continued ? last_record(connection_) : 0;
  if (!is_continued && kept_.contains(log_table)) {
    last_common = single_number(connection_, R"(
        SELECT coalesce(max(sequence), 0) FROM troupe_audit JOIN troupe_kept_troupe_audit USING (sequence, hash))");
  }
  is_continued ? continue_log(last_common) : append_parted_log(last_common);

  restore_outcome out;
  if (const std::int64_t later =
          single_number(connection_, "SELECT count(*) FROM troupe_later_records");
      later > 0) {
    out.notes.push_back(fmt::format("Audit records that the backup lacks: {} kept{}.", later,
                                    is_continued ? "" : ", with new numbers and hashes"));
  }
  const bool is_history_known = is_continued && is_same_store;
  if (!is_history_known) {
    out.warnings.emplace_back(
        "the database was empty or had another history, so the restore cannot know the erasures, "
        "legal holds and audit records that came after the backup; repeat the erasures and holds");
  }
  apply_rules({.connection = connection_,
               .settings = request_.settings,
               .modules = request_.declarations,
               .backup_time_ms = backup.time_ms,
               .last_common_record = last_common,
               .is_log_continued = is_continued,
               .upgrade_tables = [this] { upgrade_tables(true); },
               .progress = request_.progress},
              out);
  std::vector<std::string> sentences = out.notes;
  sentences.insert(sentences.begin(), fmt::format("Backup of {} ms since 1970.", backup.time_ms));
  if (!is_history_known) sentences.emplace_back("What came after it is unknown.");
  if (!log_damage.empty()) {
    out.warnings.push_back(concat({"the audit log was damaged before the restore: ", log_damage}));
    sentences.push_back(concat({"The log was damaged before: ", log_damage, "."}));
  }
  const std::string detail = join(sentences, " ");
  append_audit(connection_, {request_.user, "store restore", detail},
               {.public_bytes = detail.size()});
  return out;
}

}  // namespace troupe::store
