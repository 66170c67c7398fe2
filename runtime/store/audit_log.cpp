#include "runtime/store/audit_log.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <limits>

#include "runtime/http/tokens.hpp"

namespace troupe::store {
namespace {

// Each field has its size before it, so that no text can move from one field to the next.
std::string hash_of(const audit_record& record) {
  std::string bytes;
  for (const auto& field :
       {std::to_string(record.sequence), std::to_string(record.time_ms), record.id,
        record.entry.user, record.entry.action, record.entry.detail, record.previous_hash}) {
    bytes += concat({std::to_string(field.size()), ":", field});
  }
  return http::sha256_hex(bytes);
}

// Returns an empty text if the record may follow those that were verified.
std::string_view flaw_of(const audit_record& record, const audit_verdict& verified) {
  if (record.sequence != verified.records + 1)
    return "is missing, or another one was put before it";
  if (record.hash != hash_of(record)) return "was changed or moved";
  if (record.previous_hash != verified.last_hash)
    return "does not follow the record before it, which was replaced";
  return {};
}

}  // namespace

void append_record(sql_connection& connection, const audited_write& write) {
  const auto head = connection.execute("SELECT sequence, hash FROM troupe_audit_head").at(0);
  const std::int64_t sequence = std::stoll(head.at(0)) + 1;
  const auto& [user, action, detail] = write.entry;
  const auto hash = hash_of({.sequence = static_cast<std::uint64_t>(sequence),
                             .time_ms = write.time_ms,
                             .id = write.id,
                             .entry = write.entry,
                             .previous_hash = head.at(1)});
  connection.execute(
      "INSERT INTO troupe_audit (sequence, time_ms, id, user_name, action, detail, "
      "previous_hash, hash) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
      {sequence, write.time_ms, write.id, user, action, detail, head.at(1), hash});
  connection.execute("UPDATE troupe_audit_head SET sequence = $1, hash = $2", {sequence, hash});
}

void apply_write(sql_connection& connection, const audited_write& write) {
  connection.exclusive_transaction([&] {
    if (!connection.execute("SELECT 1 FROM troupe_audit WHERE id = $1", {write.id}).empty()) return;
    append_record(connection, write);
    if (!write.setting_value) return;
    connection.execute(
        "INSERT INTO troupe_settings (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE "
        "SET value = excluded.value",
        {write.entry.detail, blob{*write.setting_value}});
  });
}

std::optional<std::string> read_setting(sql_connection& connection, const std::string& name) {
  auto rows = connection.execute("SELECT value FROM troupe_settings WHERE name = $1", {name});
  if (rows.empty()) return std::nullopt;
  return std::move(rows[0].at(0));
}

std::vector<audit_record> read_audit(sql_connection& connection, std::int64_t after) {
  const auto rows = connection.execute(
      "SELECT sequence, time_ms, id, user_name, action, detail, previous_hash, hash FROM "
      "troupe_audit WHERE sequence > $1 ORDER BY sequence LIMIT 1000",
      {after});
  std::vector<audit_record> records;
  records.reserve(rows.size());
  for (const auto& row : rows) {
    // A number that was replaced by something else no longer fits the hash.
    records.push_back({.sequence = parse_number<std::uint64_t>(row[0]).value_or(0),
                       .time_ms = parse_number<std::int64_t>(row[1]).value_or(0),
                       .id = row[2],
                       .entry = {row[3], row[4], row[5]},
                       .previous_hash = row[6],
                       .hash = row[7]});
  }
  return records;
}

result<audit_verdict> verify_audit(database& source, const std::string& known_hash) {
  // One statement sees one moment, also while others append.
  const auto heads = source.query([](sql_connection& connection) {
    return connection.execute(
        "SELECT 1 FROM troupe_audit_head WHERE sequence = (SELECT coalesce(max(sequence), 0) FROM "
        "troupe_audit) AND "
        "hash = "
        "coalesce((SELECT hash FROM troupe_audit ORDER BY sequence DESC LIMIT 1), '')");
  });
  if (!heads) return heads.error();
  audit_verdict verdict;
  bool has_known_hash = known_hash.empty();
  for (auto after = std::numeric_limits<std::int64_t>::min();;
       after = static_cast<std::int64_t>(verdict.records)) {
    const auto page =
        source.query([&](sql_connection& connection) { return read_audit(connection, after); });
    if (!page) return page.error();
    if (page->empty()) break;
    for (const auto& record : *page) {
      if (const auto flaw = flaw_of(record, verdict); !flaw.empty()) {
        verdict.problem = concat({"record ", std::to_string(verdict.records + 1), " ", flaw});
        return verdict;
      }
      verdict = {record.sequence, record.hash};
      has_known_hash |= record.hash == known_hash;
    }
  }
  if (!has_known_hash)
    verdict.problem = "no record has the known hash: the log was cut or written anew";
  if (heads->size() != 1) verdict.problem = "records at the end were removed, replaced or added";
  return verdict;
}

}  // namespace troupe::store
