#include "runtime/modules/privacy/row_changes.hpp"

#include <troupe/audit.hpp>
#include <troupe/support/awaited_value.hpp>
#include <troupe/support/text.hpp>

#include <fmt/format.h>

#include "runtime/modules/privacy/cells.hpp"
#include "runtime/shared/store_log.hpp"

namespace troupe::privacy {
namespace {

/// Returns how many of the rows it has changed.
using batch_change =
    std::function<std::size_t(sql_connection&, const data_declaration&, std::span<const row_key>)>;

error in_batches(const std::set<row_key>& selected, const thread_clock& clock,
                 const std::function<error(std::span<const row_key>)>& apply) {
  constexpr std::size_t batch_rows = 500;
  const std::vector<row_key> keys(selected.begin(), selected.end());
  for (std::size_t done = 0; done < keys.size(); done += batch_rows) {
    // SQLite has no queue of writers: the others poll.
    if (done > 0) pause_for(clock, std::chrono::milliseconds(20));
    const std::size_t count = std::min(batch_rows, keys.size() - done);
    if (auto problem = apply(std::span(keys).subspan(done, count))) return problem;
  }
  return {};
}

changed_rows change_rows(const durable_store& database, const catalog& data,
                         const thread_clock& clock,
                         const std::function<selection(sql_connection&)>& select,
                         const batch_change& change) {
  changed_rows out;
  selection rows;
  std::vector<std::string> holds;
  throw_if(database.read([&](sql_connection& connection) {
    holds = held_subjects(connection);
    rows = select(connection);
    out.held = withhold(connection, data, rows);
  }));
  const auto apply = [&](const data_declaration& table, std::span<const row_key> batch) {
    std::size_t count = 0;
    error problem = database.transaction([&](sql_connection& connection) {
      if (held_subjects(connection) != holds)
        throw_if({errc::cancelled, "the legal holds have changed"});
      count = change(connection, table, batch);
      if (table.after_change) table.after_change(connection);
    });
    if (!problem && count > 0) out.counts[table.name] += count;
    if (!problem && count < batch.size()) out.has_missed_rows = true;
    return problem;
  };
  for (const auto& [name, selected] : rows) {
    const error problem =
        in_batches(selected, clock, std::bind_front(apply, std::cref(*data.find(name))));
    if (problem) out.problems.push_back(concat({name, ": ", problem.text}));
  }
  return out;
}

// The row is read again, since it may have changed after the search.
bool erase_row(sql_connection& connection, const data_declaration& table, const row_key& key,
               const subject_matcher& subject) {
  const std::string columns =
      join(table.columns, ", ", [](const personal_column& each) { return each.name; });
  const store::sql_rows rows =
      execute_on_row(connection, concat({"SELECT ", columns, " FROM ", table.name}), table, key);
  if (rows.empty()) return false;
  if (rows.size() > 1)
    throw_if({errc::bad_input, "the key that its module declares is not unique"});
  std::vector<std::string> assignments;
  std::vector<store::sql_value> values;
  for (std::size_t index = 0; index < table.columns.size(); ++index) {
    const personal_column& column = table.columns[index];
    if (!names_subject(column.form, rows[0][index], subject)) continue;
    if (removes_row(column, subject)) {
      execute_on_row(connection, concat({"DELETE FROM ", table.name}), table, key);
      return true;
    }
    // The audit log verifies only if nothing else is left of a user.
    const bool is_whole = table.name == audit_texts_table && column.form == data_form::user;
    values.emplace_back(is_whole ? subject.replacement()
                                 : redacted(column.form, rows[0][index], subject));
    assignments.push_back(fmt::format("{} = ${}", column.name, values.size()));
  }
  if (values.empty()) return false;
  // An erasure must not vouch for a text that was tampered with.
  const bool is_vouched =
      table.name == audit_texts_table && store::is_seal_intact(connection, key.at(0));
  execute_on_row(connection, concat({"UPDATE ", table.name, " SET ", join(assignments, ", ")}),
                 table, key, values);
  if (is_vouched) store::record_redaction(connection, key[0]);
  return true;
}

std::size_t erase_batch(const subject_matcher& subject, sql_connection& connection,
                        const data_declaration& table, std::span<const row_key> keys) {
  if (table.medium == data_medium::packed) return table.remove_packed(connection, keys);
  if (table.erase) table.erase(connection, subject);
  std::size_t count = 0;
  for (const row_key& key : keys) {
    if (table.erase || erase_row(connection, table, key, subject)) ++count;
  }
  return count;
}

selection erasable_rows(sql_connection& connection, const catalog& data,
                        const subject_matcher& subject) {
  selection rows = rows_naming(connection, data, {subject.text()});
  std::erase_if(rows, [&](const auto& named) { return outlasts_erasure(*data.find(named.first)); });
  return rows;
}

// A node may copy a row between the search and its change, as when an alert ends and enters the history.
// A cascade may change its key, and so does a node that encrypts it.
changed_rows in_passes(const catalog& data, const std::function<changed_rows()>& erase_once) {
  constexpr int max_passes = 4;
  changed_rows total = erase_once();
  bool has_changed = !total.counts.empty() || total.has_missed_rows;
  for (int pass = 1; pass < max_passes && has_changed; ++pass) {
    changed_rows next = erase_once();
    // A module that erases by itself may rightly leave a row that the search finds again.
    std::erase_if(next.counts,
                  [&](const auto& each) { return data.find(each.first)->erase != nullptr; });
    has_changed = !next.counts.empty() || next.has_missed_rows;
    for (const auto& [table, count] : total.counts) next.counts[table] += count;
    total = std::move(next);
  }
  return total;
}

}  // namespace

changed_rows erase_rows(const durable_store& database, const catalog& data,
                        const thread_clock& clock, const subject_matcher& subject) {
  const auto select = [&](sql_connection& connection) {
    return erasable_rows(connection, data, subject);
  };
  return in_passes(data, [&] {
    return change_rows(database, data, clock, select,
                       std::bind_front(erase_batch, std::cref(subject)));
  });
}

changed_rows erase_rows_within(sql_connection& connection, const catalog& data,
                               const subject_matcher& subject, const std::string& spared_table) {
  return in_passes(data, [&] {
    selection rows = erasable_rows(connection, data, subject);
    rows.erase(spared_table);
    changed_rows out;
    out.held = withhold(connection, data, rows);
    for (const auto& [name, keys] : rows) {
      if (keys.empty()) continue;
      const data_declaration& table = *data.find(name);
      const std::size_t count =
          erase_batch(subject, connection, table, std::vector<row_key>(keys.begin(), keys.end()));
      if (count > 0) out.counts[name] = count;
      if (table.after_change) table.after_change(connection);
    }
    return out;
  });
}

changed_rows expire_rows(const durable_store& database, const catalog& data,
                         const thread_clock& clock, const std::function<bool()>& should_stop) {
  const auto select = [&](sql_connection& connection) { return expired_rows(connection, data); };
  const auto expire = [&](sql_connection& connection, const data_declaration& table,
                          std::span<const row_key> keys) {
    if (should_stop()) throw_if({errc::cancelled, "the job was stopped"});
    const std::string age_query =
        fmt::format("SELECT troupe_now() - {} FROM {}", table.time_column, table.name);
    std::size_t count = 0;
    for (const row_key& key : keys) {
      const store::sql_rows age = execute_on_row(connection, age_query, table, key);
      if (age.size() != 1 ||
          std::chrono::milliseconds(std::stoll(age[0].at(0))) < data.retention(table))
        continue;
      execute_on_row(connection, concat({"DELETE FROM ", table.name}), table, key);
      ++count;
    }
    return count;
  };
  return change_rows(database, data, clock, select, expire);
}

// Each attempt holds up the writers, so it is short.
error scrub_files(const durable_store& database, const thread_clock& clock) {
  constexpr std::chrono::milliseconds attempt_time(250);
  if (!database.settings().postgresql.empty()) return {};
  if (const auto rewritten = database.query("VACUUM"); !rewritten) return rewritten.error();
  constexpr int max_attempts = 40;
  const durable_store hasty = database.with_timeout(attempt_time);
  for (int attempt = 1; attempt <= max_attempts; ++attempt) {
    const result<bool> is_empty = store::empty_log(hasty);
    if (is_empty && *is_empty) return {};
    if (!is_empty && attempt == max_attempts) return is_empty.error();
    pause_for(clock, attempt_time);
  }
  return {errc::overloaded, "a long read, such as a backup, keeps the old pages in use"};
}

bool pause_for(const thread_clock& clock, duration time) {
  const time_point start = clock.now();
  static_cast<void>(
      awaited_value<bool>().wait_until(clock.prepare_wait([] { return false; }, start + time)));
  return clock.now() > start;
}

}  // namespace troupe::privacy
