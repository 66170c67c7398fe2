#include "runtime/modules/privacy/row_export.hpp"

#include <troupe/audit.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include "runtime/modules/privacy/row_search.hpp"

namespace troupe::privacy {
namespace {

json exported_value(const std::string& value) {
  for (std::size_t offset = 0; offset < value.size(); offset += utf8_size(value, offset)) {
    if (value[offset] == '\0' || utf8_size(value, offset) == 0) return {{"hex", to_hex(value)}};
  }
  return value;
}

struct exported_tables {
  json tables = json::object();
  std::size_t bytes = 0;

  const json& add(const std::string& table, const std::vector<std::string>& columns,
                  const row_key& row) {
    json& added = tables[table].emplace_back();
    for (std::size_t index = 0; index < row.size(); ++index) {
      added[columns.at(index)] = exported_value(row[index]);
      bytes += row[index].size() + columns[index].size();
    }
    if (bytes > (256U << 20U))
      throw_if({errc::too_large, "an export has 256 MiB at most; query the database itself"});
    return added;
  }
};

void export_audit(sql_connection& connection, const subject_matcher& subject,
                  const std::set<std::string>& aliases, exported_tables& out) {
  connection.for_each_row(
      concat({"SELECT sequence, time_ms, plain_user, action, plain_detail FROM ",
              store::unsealed_audit(connection), " ORDER BY sequence"}),
      {}, [&](const row_key& row) {
        if (subject.is_user(row.at(2)) || aliases.contains(row[2]) || subject.occurs_in(row.at(4)))
          out.add("audit log", {"sequence", "time_ms", "user", "action", "detail"}, row);
      });
}

void export_packed(sql_connection& connection, const data_declaration& place,
                   const std::set<row_key>& keys, exported_tables& out) {
  if (!place.read_packed || keys.empty()) return;
  place.read_packed(connection, [&](const packed_record& record) {
    if (!keys.contains(record.key)) return;
    std::vector<std::string> columns = place.key;
    row_key row = record.key;
    for (const packed_record::value& value : record.values) {
      row.push_back(value.content);
      columns.push_back(concat({"value ", std::to_string(row.size() - record.key.size())}));
    }
    out.add(place.name, columns, row);
  });
}

// It may hold personal data, and nobody has said in which columns.
bool is_opaque(const catalog& data, const std::string& name) {
  const data_declaration* table = data.find(name);
  if (table == nullptr) return std::ranges::count(data.undeclared(), name) > 0;
  return !table->holds.empty() && table->columns.empty() && table->key.empty() &&
         name != "troupe_audit";
}

}  // namespace

json export_rows(sql_connection& connection, const catalog& data, const std::string& subject) {
  const subject_matcher matcher = data.matcher(subject);
  selection rows = rows_naming(connection, data, {subject});
  add_dependents(connection, data, rows);
  rows.erase(audit_texts_table);
  exported_tables out;
  std::set<std::string> aliases;
  for (const auto& stored : stored_tables(connection)) {
    const std::string& name = stored.first;
    const data_declaration* table = data.find(name);
    const auto add = [&](const row_key& row) {
      const json& added = out.add(name, stored.second, row);
      if (table != nullptr && !table->audit_alias.empty())
        aliases.insert(added.at(table->audit_alias).get<std::string>());
    };
    if (is_opaque(data, name)) search_table(connection, name, matcher, add);
    for (const row_key& key : rows[name])
      std::ranges::for_each(
          execute_on_row(connection, concat({"SELECT * FROM ", name}), *table, key), add);
  }
  for (const data_declaration* place : data.all())
    export_packed(connection, *place, rows[place->name], out);
  export_audit(connection, matcher, aliases, out);
  return std::move(out.tables);
}

}  // namespace troupe::privacy
