#include "runtime/modules/privacy/after_restore.hpp"

#include <troupe/support/text.hpp>

#include <fmt/format.h>

#include <limits>

#include "runtime/modules/privacy/erasure_marks.hpp"
#include "runtime/modules/privacy/key_fingerprints.hpp"
#include "runtime/modules/privacy/row_changes.hpp"

// Holds and erasures have the numbers of their audit records, which a restore may change. So a row of the database
// and one of the backup count as the same if they have the same time and subject.

namespace troupe::privacy {
namespace {

constexpr std::int64_t after_all_records = std::numeric_limits<std::int64_t>::max();

// A hold that is only missing from the database comes back.
std::size_t drop_released_holds(const restore_context& restore) {
  return restore.connection
      .execute(R"(
          DELETE FROM privacy_holds WHERE id <= $1
            AND 'privacy release ' || id IN (SELECT action FROM troupe_later_records)
            AND (time_ms, pseudonym) NOT IN (SELECT time_ms, pseudonym FROM troupe_kept_privacy_holds)
          RETURNING 1)",
               {restore.last_common_record})
      .size();
}

// Of the holds that both logs know, the backup lacks those that were released in its own history.
std::size_t add_holds_before(const restore_context& restore, std::int64_t record) {
  return restore.connection
      .execute(R"(
          INSERT INTO privacy_holds
          SELECT coalesce(sequence, id), subject, user_name, reason, time_ms, pseudonym
          FROM troupe_kept_privacy_holds LEFT JOIN troupe_later_records ON former = id
          WHERE coalesce(sequence, id) < $1
            AND (time_ms, pseudonym) NOT IN (SELECT time_ms, pseudonym FROM privacy_holds)
            AND (id > $2 OR 'privacy release ' || id NOT IN (
              SELECT action FROM troupe_audit WHERE action LIKE 'privacy release %'))
          ON CONFLICT DO NOTHING RETURNING 1)",
               {record, restore.last_common_record})
      .size();
}

// These are the erasures that began after the backup, or ended after it. The complete ones come first.
std::vector<erasure_mark> marks_to_repeat(const restore_context& restore) {
  return restore.connection.select<erasure_mark>(R"(
      SELECT coalesce(sequence, k.erasure), k.time_ms, k.salt, k.digest, k.name_bytes, k.address_bytes, k.capitals,
             k.fingerprint, k.is_complete
      FROM troupe_kept_privacy_erasures k LEFT JOIN troupe_later_records ON former = k.erasure
        LEFT JOIN privacy_erasures b ON b.time_ms = k.time_ms AND b.digest = k.digest
      WHERE b.is_complete < k.is_complete OR (b.erasure IS NULL AND (sequence IS NOT NULL OR k.time_ms > $1))
      ORDER BY k.is_complete DESC, 1)",
                                                 {restore.backup_time_ms});
}

void warn_of_unmarked(sql_connection& connection, restore_outcome& out) {
  const auto numbers = connection.select<std::int64_t>(R"(
      SELECT sequence FROM troupe_later_records WHERE action = 'privacy erase'
        AND former NOT IN (SELECT erasure FROM troupe_kept_privacy_erasures) ORDER BY 1)");
  if (numbers.empty()) return;
  out.warnings.push_back(
      fmt::format("these erasures are undone, because an earlier release made them or their mark "
                  "has expired; find their reasons with `audit show`, and erase again: {}",
                  fmt::join(numbers, ", ")));
  out.notes.push_back(fmt::format("Erasures that could not be repeated: {}.", numbers.size()));
}

void warn_of_other_keys(const catalog& data, const std::vector<erasure_mark>& marks,
                        restore_outcome& out) {
  std::map<std::string, std::vector<std::int64_t>> by_key;
  for (const erasure_mark& mark : marks) by_key[mark.fingerprint].push_back(mark.erasure);
  by_key.erase("");
  if (data.pseudonyms().is_enabled()) by_key.erase(key_fingerprint(data.pseudonyms()));
  for (const auto& [fingerprint, numbers] : by_key) {
    out.warnings.push_back(fmt::format(
        "these erasures were repeated for the pseudonym, but not for the plain address: {}; "
        "restore or erase again with the privacy.pseudonym_key_file of the fingerprint {}",
        fmt::join(numbers, ", "), fingerprint));
  }
}

void warn_of_other_modules(const restore_context& restore, restore_outcome& out) {
  for (const std::string& name : restore.connection.select<std::string>(
           "SELECT DISTINCT module FROM troupe_module_migrations ORDER BY 1")) {
    if (name == "store" || std::ranges::count(restore.modules, name, &module_declaration::name) > 0)
      continue;
    out.warnings.push_back(
        fmt::format("no erasure was repeated in the tables of the module '{}'; restore with a "
                    "program that has it",
                    name));
  }
}

// A continued log has its texts as the erasure left them, and later ones may rightly name the subject.
void repeat_erasure(const restore_context& restore, const catalog& data, std::int64_t erasure,
                    const std::string& subject, restore_outcome& out) try {
  const changed_rows changed =
      erase_rows_within(restore.connection, data, data.matcher(subject, erasure),
                        restore.is_log_continued ? audit_texts_table : "");
  out.has_erased = out.has_erased || !changed.counts.empty();
  if (changed.held.empty()) return;
  restore.connection.execute("INSERT INTO privacy_blocked VALUES ($1, $2) ON CONFLICT DO NOTHING",
                             {erasure, data.pseudonyms().apply(subject)});
  out.warnings.push_back(fmt::format(
      "a legal hold covers rows of erasure {}; erase again after its release", erasure));
} catch (const store::sql_error& failure) {
  throw store::sql_error(failure.code,
                         fmt::format("erasure {} cannot be repeated, so nothing was restored: {}",
                                     erasure, failure.what()));
}

// A hold does not bring back what was erased before it, but it covers what an incomplete erasure had left.
// Returns how many holds it has added.
std::size_t repeat_erasures(const restore_context& restore, const std::vector<erasure_mark>& marks,
                            restore_outcome& out) {
  sql_connection& connection = restore.connection;
  restore.upgrade_tables();
  const catalog data(restore.settings, restore.modules);
  const std::vector<std::string> subjects =
      find_marked_subjects(connection, data, marks, restore.progress);
  std::size_t holds = 0;
  for (std::size_t index = 0; index < marks.size(); ++index) {
    const erasure_mark& mark = marks[index];
    restore.progress("privacy_erasures");
    holds += add_holds_before(restore, mark.is_complete == 1 ? mark.erasure : after_all_records);
    write_mark(connection, mark);
    if (!subjects[index].empty()) repeat_erasure(restore, data, mark.erasure, subjects[index], out);
  }
  // By the new order, a node that was down during an erasure still empties its caches.
  connection.execute_script(R"(
      INSERT INTO privacy_blocked SELECT sequence, subject
        FROM troupe_kept_privacy_blocked JOIN troupe_later_records ON former = erasure WHERE true
        ON CONFLICT DO NOTHING;
      UPDATE privacy_orders SET subject = '';
      DELETE FROM privacy_replies;
      INSERT INTO privacy_orders SELECT max(number) + 1, 'erase', '', 0, troupe_now() FROM privacy_orders)");
  out.notes.push_back(fmt::format("Erasures repeated: {}.", marks.size()));
  warn_of_other_keys(data, marks, out);
  warn_of_other_modules(restore, out);
  return holds;
}

restore_outcome keep_holds_and_erasures(const restore_context& restore) {
  restore_outcome out;
  const std::size_t released = drop_released_holds(restore);
  const std::vector<erasure_mark> marks = marks_to_repeat(restore);
  std::size_t added = marks.empty() ? 0 : repeat_erasures(restore, marks, out);
  added += add_holds_before(restore, after_all_records);
  if (added + released > 0) {
    out.notes.push_back(
        fmt::format("Legal holds since the backup: {} kept, {} left released.", added, released));
  }
  warn_of_unmarked(restore.connection, out);
  return out;
}

}  // namespace

restore_rules privacy_restore_rules() {
  return {{"privacy_holds", "privacy_blocked", "privacy_erasures"}, keep_holds_and_erasures};
}

}  // namespace troupe::privacy
