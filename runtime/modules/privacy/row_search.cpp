#include "runtime/modules/privacy/row_search.hpp"

#include <troupe/support/text.hpp>

#include <fmt/format.h>

#include <deque>
#include <iomanip>
#include <sstream>

#include "runtime/modules/privacy/cells.hpp"
#include "runtime/modules/privacy/key_fingerprints.hpp"

namespace troupe::privacy {
namespace {

struct reference {
  const data_declaration* child;
  std::string column;
  const data_declaration* parent;
  std::string parent_column;
};

bool has_personal_rows(const data_declaration* table) {
  return table != nullptr && !table->holds.empty() && !table->key.empty();
}

std::vector<reference> references_in(sql_connection& connection, const catalog& data) {
  const char* query = connection.language() == store::dialect::sqlite ? R"(
      SELECT t.name, f."from", f."table", f."to" FROM sqlite_master t, pragma_foreign_key_list(t.name) f
      WHERE t.type = 'table' GROUP BY t.name, f.id HAVING count(*) = 1)"
                                                                      : R"(
      SELECT conrelid::regclass, c.attname, confrelid::regclass, p.attname FROM pg_constraint
      JOIN pg_attribute c ON c.attrelid = conrelid AND c.attnum = conkey[1]
      JOIN pg_attribute p ON p.attrelid = confrelid AND p.attnum = confkey[1]
      WHERE contype = 'f' AND cardinality(conkey) = 1)";
  std::vector<reference> found;
  for (const auto& row : connection.execute(query)) {
    const data_declaration* child = data.find(row.at(0));
    const data_declaration* parent = data.find(row.at(2));
    if (has_personal_rows(child) && has_personal_rows(parent))
      found.push_back({child, row[1], parent, row.at(3).empty() ? parent->key.front() : row[3]});
  }
  return found;
}

// Adds the children of the selected parents, and so on. Returns when there are no more.
void follow(sql_connection& connection, const std::vector<reference>& references, selection& rows) {
  for (selection fresh = rows; !fresh.empty();) {
    selection parents = std::exchange(fresh, {});
    for (const reference& link : references) {
      const std::set<row_key>& wanted = parents[link.parent->name];
      if (wanted.empty()) continue;
      const auto add = [&](const row_key& row) {
        const auto middle = row.begin() + std::ssize(link.parent->key);
        if (wanted.contains(row_key(row.begin(), middle)) &&
            rows[link.child->name].emplace(middle, row.end()).second)
          fresh[link.child->name].emplace(middle, row.end());
      };
      connection.for_each_row(
          fmt::format("SELECT p.{}, c.{} FROM {} p JOIN {} c ON p.{} = c.{}",
                      join(link.parent->key, ", p."), join(link.child->key, ", c."),
                      link.parent->name, link.child->name, link.parent_column, link.column),
          {}, add);
    }
  }
}

bool row_names(const data_declaration& table, const row_key& row, const subject_matcher& subject) {
  std::size_t index = table.key.size();
  for (const personal_column& column : table.columns) {
    if (names_subject(column.form, row.at(index++), subject)) return true;
  }
  return false;
}

bool record_names(const packed_record& record, const subject_matcher& subject) {
  return std::ranges::any_of(record.values, [&](const packed_record::value& value) {
    return names_subject(value.form, value.content, subject);
  });
}

bool stores_pseudonyms(sql_connection& connection, const catalog& data,
                       const std::function<bool(std::string_view)>& is_match = has_pseudonym) {
  bool found = false;
  for (const data_declaration* table : data.all()) {
    if (found || table->columns.empty()) continue;
    const std::string columns =
        join(table->columns, ", ", [](const personal_column& each) { return each.name; });
    connection.for_each_row(
        concat({"SELECT ", columns, " FROM ", table->name}), {},
        [&](const row_key& row) { found = found || std::ranges::any_of(row, is_match); });
  }
  return found;
}

// A hold that is older than the key has no pseudonym.
void require_key_for_holds(sql_connection& connection, const catalog& data) {
  for (const auto& row :
       connection.execute("SELECT subject FROM privacy_holds WHERE pseudonym = subject")) {
    if (data.matcher(row.at(0)).address_bytes().empty()) continue;
    require_pseudonym_key(connection, data, row[0]);
    return;
  }
}

// The rows of a held address are known only under the keys of its holds, and under the present key.
void require_holds_for_all_keys(sql_connection& connection, const catalog& data) {
  std::vector<std::string> other_keys = read_recorded_keys(connection).fingerprints;
  if (data.pseudonyms().is_enabled()) std::erase(other_keys, key_fingerprint(data.pseudonyms()));
  for (const auto& hold : connection.execute("SELECT subject, id FROM privacy_holds")) {
    const std::string& subject = hold.at(0);
    if (data.matcher(subject).address_bytes().empty()) continue;
    const store::sql_rows covered = connection.execute(
        "SELECT DISTINCT pseudonym FROM privacy_holds WHERE subject = $1 AND pseudonym NOT IN ($1, "
        "$2)",
        {subject, data.pseudonyms().apply(subject)});
    if (covered.size() >= other_keys.size()) continue;
    throw_if(
        {errc::bad_input,
         fmt::format("legal hold {} does not cover all keys of pseudonyms, so nothing is deleted; "
                     "place it again with each of these: {}",
                     hold.at(1), join(other_keys, ", "))});
  }
}

}  // namespace

key_coverage require_pseudonym_key(sql_connection& connection, const catalog& data,
                                   const std::string& subject) {
  if (data.matcher(subject).address_bytes().empty()) return {};
  if (!data.pseudonyms().is_enabled()) {
    if (!stores_pseudonyms(connection, data)) return {};
    throw_if({errc::bad_input,
              "the store has pseudonyms, so the rows of an address cannot be found without their "
              "key; set privacy.pseudonym_key_file"});
  }
  const recorded_keys keys = read_recorded_keys(connection);
  const std::string fingerprint = key_fingerprint(data.pseudonyms());
  key_coverage coverage{keys.fingerprints};
  const bool is_recorded = std::erase(coverage.other_keys, fingerprint) > 0;
  if (keys.has_older_rows || (keys.fingerprints.empty() && stores_pseudonyms(connection, data))) {
    coverage.other_keys.emplace_back("unknown");
    return coverage;
  }
  // A node of an earlier release, or a program's own module, writes without recording its key.
  coverage.needs_record = !is_recorded && !keys.fingerprints.empty();
  // A real address fits its pseudonym under any key, so only the pseudonym itself is proof.
  const subject_matcher proof(data.pseudonyms().apply(subject));
  const auto is_proof = [&](std::string_view value) { return proof.occurs_in(value); };
  if (coverage.needs_record && !stores_pseudonyms(connection, data, is_proof)) {
    throw_if({errc::bad_input,
              fmt::format("the store was written with another key of pseudonyms, so the rows of an "
                          "address cannot be found; privacy.pseudonym_key_file has the fingerprint "
                          "{}, and the store knows {}",
                          fingerprint, join(keys.fingerprints, ", "))});
  }
  return coverage;
}

store::sql_rows execute_on_row(sql_connection& connection, std::string statement,
                               const data_declaration& table, const row_key& key,
                               std::vector<store::sql_value> values) {
  for (std::size_t index = 0; index < key.size(); ++index) {
    values.emplace_back(key[index]);
    statement += fmt::format(" {} {} = ${}", index == 0 ? "WHERE" : "AND", table.key.at(index),
                             values.size());
  }
  return connection.execute_list(statement, values);
}

selection rows_naming(sql_connection& connection, const catalog& data,
                      const std::vector<std::string>& subjects) {
  // Each of a hundred holds asks for the pseudonyms of the same row.
  std::map<std::string, std::string> row_pseudonyms;
  const auto pseudonym_of = [&](const std::string& address) {
    std::string& pseudonym = row_pseudonyms[address];
    if (pseudonym.empty()) pseudonym = data.pseudonyms().apply(address);
    return pseudonym;
  };
  std::deque<subject_matcher> matchers;
  for (const std::string& subject : subjects)
    matchers.emplace_back(subject, data.pseudonyms().apply(subject), 0, pseudonym_of);
  selection found;
  for (const data_declaration* table : data.all()) {
    const auto check_packed = [&](const packed_record& record) {
      row_pseudonyms.clear();
      if (std::ranges::any_of(matchers, std::bind_front(record_names, std::cref(record))))
        found[table->name].insert(record.key);
    };
    if (table->read_packed) table->read_packed(connection, check_packed);
    if (table->columns.empty()) continue;
    std::vector<std::string> columns = table->key;
    std::ranges::transform(table->columns, std::back_inserter(columns), &personal_column::name);
    const auto check = [&](const row_key& row) {
      row_pseudonyms.clear();
      if (std::ranges::any_of(matchers,
                              [&](const auto& each) { return row_names(*table, row, each); }))
        found[table->name].emplace(row.begin(), row.begin() + std::ssize(table->key));
    };
    connection.for_each_row(concat({"SELECT ", join(columns, ", "), " FROM ", table->name}), {},
                            check);
  }
  return found;
}

std::size_t count_records_naming(sql_connection& connection, const data_declaration& place,
                                 const subject_matcher& subject) {
  std::size_t count = 0;
  place.read_packed(connection, [&](const packed_record& record) {
    if (record_names(record, subject)) ++count;
  });
  return count;
}

selection expired_rows(sql_connection& connection, const catalog& data, duration delay) {
  selection found;
  for (const data_declaration* table : data.all()) {
    const duration retention = data.retention(*table);
    if (retention == duration{0}) continue;
    connection.for_each_row(fmt::format("SELECT {} FROM {} WHERE {} < (SELECT troupe_now()) - {}",
                                        join(table->key, ", "), table->name, table->time_column,
                                        (retention + delay) / std::chrono::milliseconds(1)),
                            {}, [&](const row_key& key) { found[table->name].insert(key); });
  }
  return found;
}

void add_dependents(sql_connection& connection, const catalog& data, selection& rows) {
  follow(connection, references_in(connection, data), rows);
}

std::vector<std::string> held_subjects(sql_connection& connection) {
  std::vector<std::string> subjects;
  for (const auto& row : connection.execute("SELECT subject FROM privacy_holds UNION SELECT "
                                            "pseudonym FROM privacy_holds ORDER BY 1"))
    subjects.push_back(row.at(0));
  return subjects;
}

selection withhold(sql_connection& connection, const catalog& data, selection& rows) {
  const std::vector<std::string> subjects = held_subjects(connection);
  if (subjects.empty() || rows.empty()) return {};
  if (subjects.front().empty()) return std::exchange(rows, {});
  require_key_for_holds(connection, data);
  require_holds_for_all_keys(connection, data);
  selection held = rows_naming(connection, data, subjects);
  std::vector<reference> references = references_in(connection, data);
  follow(connection, references, held);
  for (reference& link : references)
    link = {link.parent, link.parent_column, link.child, link.column};
  follow(connection, references, held);
  selection kept;
  for (auto& [table, keys] : rows) {
    if (held[table].empty()) continue;
    // A module that erases by itself cannot be told to spare a row.
    if (data.find(table)->erase && std::ranges::find_first_of(keys, held[table]) != keys.end())
      held[table] = keys;
    for (const row_key& key : held[table]) {
      if (keys.erase(key) > 0) kept[table].insert(key);
    }
  }
  return kept;
}

std::map<std::string, std::vector<std::string>> stored_tables(sql_connection& connection) {
  const char* query = connection.language() == store::dialect::sqlite ? R"(
      SELECT t.name, c.name FROM sqlite_master t, pragma_table_xinfo(t.name) c
      WHERE t.type = 'table' AND substr(t.name, 1, 7) <> 'sqlite_' ORDER BY c.cid)"
                                                                      : R"(
      SELECT relname, attname FROM pg_class t JOIN pg_attribute ON attrelid = t.oid
      JOIN pg_namespace n ON n.oid = relnamespace
      WHERE relkind = 'r' AND nspname = current_schema() AND attnum > 0 AND NOT attisdropped
        AND has_table_privilege(t.oid, 'SELECT') ORDER BY attnum)";
  std::map<std::string, std::vector<std::string>> tables;
  for (const auto& row : connection.execute(query)) tables[row.at(0)].push_back(row.at(1));
  return tables;
}

void search_table(sql_connection& connection, const std::string& table,
                  const subject_matcher& subject, const store::row_visitor& visit) {
  std::ostringstream query;
  query << "SELECT * FROM " << std::quoted(table, '"', '"');
  connection.for_each_row(query.str(), {}, [&](std::vector<std::string>& row) {
    if (std::ranges::any_of(row,
                            [&](const std::string& value) { return subject.occurs_in(value); }))
      visit(row);
  });
}

}  // namespace troupe::privacy
