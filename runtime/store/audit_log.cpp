#include "runtime/store/audit_log.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <limits>
#include <map>
#include <random>

#include "runtime/store/migrations.hpp"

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

void append_to_chain(sql_connection& connection, const audited_write& write) {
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

// The number is the version of the format. `unsealed_audit` knows the size as well.
constexpr std::string_view seal_prefix = "sealed:1:";
constexpr std::size_t seal_bytes = 73;
constexpr const char* redaction_action = "privacy redaction";

std::string random_digits() {
  std::random_device random;
  return join(std::array{random(), random(), random(), random()}, "",
              [](auto part) { return hex_number(part, 8); });
}

std::string seal_of(std::string_view salt, std::string_view text) {
  return concat(
      {seal_prefix, http::sha256_hex(concat({std::to_string(salt.size()), ":", salt, text}))});
}

// Returns an empty text unless the field ends in a seal.
std::string seal_in(const std::string& field) {
  if (field.size() < seal_bytes) return {};
  const std::string end = field.substr(field.size() - seal_bytes);
  return end.starts_with(seal_prefix) ? end : "";
}

std::string add_seal(sql_connection& connection, const std::string& user,
                     const std::string& detail) {
  if (user.empty() && detail.empty()) return {};
  const std::string salt = random_digits();
  std::string seal = seal_of(salt, user + detail);
  connection.execute(
      "INSERT INTO privacy_audit_texts (seal, salt, user_name, detail) VALUES ($1, $2, $3, $4)",
      {seal, salt, user, detail});
  return seal;
}

// All records of a user share a seal, so that an erasure has one text to change.
std::string seal_of_user(sql_connection& connection, const std::string& user) {
  if (user.empty()) return {};
  for (const auto& row : connection.execute(
           "SELECT seal, salt FROM privacy_audit_texts WHERE user_name = $1", {user})) {
    if (row.at(0) == seal_of(row.at(1), user)) return row[0];
  }
  return add_seal(connection, user, {});
}

std::string current_seal(sql_connection& connection, const std::string& seal) {
  const auto row =
      connection
          .execute("SELECT salt, user_name || detail FROM privacy_audit_texts WHERE seal = $1",
                   {seal})
          .at(0);
  return seal_of(row.at(0), row.at(1));
}

audited_write write_of(sql_connection& connection, audit_entry entry) {
  return {.id = random_digits(),
          .time_ms = std::stoll(connection.execute("SELECT troupe_now()").at(0).at(0)),
          .entry = std::move(entry)};
}

struct stored_record {
  audit_record chained;
  audit_entry plain;
  std::string user_salt;
  std::string detail_salt;
};

std::vector<stored_record> read_stored(sql_connection& connection, std::int64_t after) {
  const auto rows = connection.execute(
      concat({"SELECT sequence, time_ms, id, user_name, action, detail, previous_hash, hash, "
              "plain_user, plain_detail, user_salt, detail_salt FROM ",
              unsealed_audit(connection), " WHERE sequence > $1 ORDER BY sequence LIMIT 1000"}),
      {after});
  std::vector<stored_record> records;
  records.reserve(rows.size());
  for (const auto& row : rows) {
    // A number that was replaced by something else no longer fits the hash.
    records.push_back({.chained = {.sequence = parse_number<std::uint64_t>(row[0]).value_or(0),
                                   .time_ms = parse_number<std::int64_t>(row[1]).value_or(0),
                                   .id = row[2],
                                   .entry = {row[3], row[4], row[5]},
                                   .previous_hash = row[6],
                                   .hash = row[7]},
                       .plain = {row[8], row[4], row[9]},
                       .user_salt = row[10],
                       .detail_salt = row[11]});
  }
  return records;
}

/// Finds the texts that neither fit their seal nor have a later record that vouches for them.
/// It can vouch only for a text with the mark of an erasure before it.
class seal_check {
 public:
  void add(const stored_record& record) {
    const audit_entry& chained = record.chained.entry;
    const auto check = [&](const std::string& field, std::string_view plain,
                           const std::string& salt, bool is_user) {
      const std::string seal = seal_in(field);
      if (seal.empty()) return;
      plain = plain.substr(field.size() - seal_bytes);
      const std::string current = seal_of(salt, plain);
      if (current != seal)
        changed_.emplace(detail_for(seal, current),
                         changed_text{record.chained.sequence, std::string(plain), is_user});
    };
    check(chained.user, record.plain.user, record.user_salt, true);
    check(chained.detail, record.plain.detail, record.detail_salt, false);
    if (chained.action == "privacy erase")
      marks_.push_back(concat({"erased-", std::to_string(record.chained.sequence)}));
    if (chained.action != redaction_action) return;
    const auto found = changed_.find(chained.detail);
    if (found != changed_.end() && has_mark(found->second)) changed_.erase(found);
  }

  [[nodiscard]] std::string problem() const {
    if (changed_.empty()) return {};
    return concat({"the user or the detail of record ",
                   std::to_string(changed_.begin()->second.sequence), " was changed or removed"});
  }

  [[nodiscard]] static std::string detail_for(const std::string& seal, const std::string& current) {
    return concat({seal, " has become ", current.substr(seal_prefix.size())});
  }

 private:
  struct changed_text {
    std::uint64_t sequence;
    std::string text;
    bool is_user;
  };

  [[nodiscard]] bool has_mark(const changed_text& changed) const {
    return std::any_of(marks_.rbegin(), marks_.rend(), [&](const std::string& mark) {
      return changed.is_user ? changed.text == mark : changed.text.find(mark) != std::string::npos;
    });
  }

  std::vector<std::string> marks_;
  std::map<std::string, changed_text> changed_;  // by the detail that would vouch for them
};

}  // namespace

void append_record(sql_connection& connection, const audited_write& write) {
  audited_write chained{write.id, write.time_ms, write.entry};
  auto& [user, action, detail] = chained.entry;
  for (std::string* field : {&user, &detail}) {
    if (!seal_in(*field).empty()) field->push_back(' ');  // It only looks like a seal.
  }
  if (has_table(connection, sealed_texts_table)) {
    if (write.seals_user) user = seal_of_user(connection, user);
    detail = concat({detail.substr(0, write.public_bytes),
                     add_seal(connection, {}, detail.substr(write.public_bytes))});
  }
  append_to_chain(connection, chained);
}

std::int64_t append_audit(sql_connection& connection, audit_entry entry,
                          const audit_options& options) {
  audited_write write = write_of(connection, std::move(entry));
  if (!options.id.empty()) write.id = options.id;
  write.public_bytes = std::min(options.public_bytes, write.entry.detail.size());
  write.seals_user = options.seals_user;
  append_record(connection, write);
  return connection.select<std::int64_t>("SELECT sequence FROM troupe_audit_head").at(0);
}

bool is_seal_intact(sql_connection& connection, const std::string& seal) {
  const std::string current = current_seal(connection, seal);
  return current == seal ||
         !connection
              .execute("SELECT 1 FROM troupe_audit WHERE action = $1 AND detail = $2",
                       {redaction_action, seal_check::detail_for(seal, current)})
              .empty();
}

void record_redaction(sql_connection& connection, const std::string& seal) {
  connection.execute("UPDATE privacy_audit_texts SET salt = $1 WHERE seal = $2",
                     {random_digits(), seal});
  const std::string detail = seal_check::detail_for(seal, current_seal(connection, seal));
  append_to_chain(connection, write_of(connection, {"program", redaction_action, detail}));
}

std::string unsealed_audit(sql_connection& connection) {
  if (!has_table(connection, sealed_texts_table)) {
    return R"((SELECT *, user_name AS plain_user, detail AS plain_detail, '' AS user_salt,
                      '' AS detail_salt FROM troupe_audit) AS records)";
  }
  return R"((SELECT a.*, coalesce(u.user_name, a.user_name) AS plain_user,
      CASE WHEN d.seal IS NULL THEN a.detail
           ELSE substr(a.detail, 1, length(a.detail) - 73) || d.detail END AS plain_detail,
      u.salt AS user_salt, d.salt AS detail_salt
    FROM troupe_audit a
    LEFT JOIN privacy_audit_texts u ON u.seal = a.user_name
      AND substr(u.seal, 1, 9) = 'sealed:1:' AND length(u.seal) = 73
    LEFT JOIN privacy_audit_texts d ON d.seal = substr(a.detail, length(a.detail) - 72)
      AND substr(d.seal, 1, 9) = 'sealed:1:' AND length(d.seal) = 73) AS records)";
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
  std::vector<audit_record> records;
  for (stored_record& each : read_stored(connection, after))
    records.emplace_back(std::move(each.chained)).entry = std::move(each.plain);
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
  seal_check seals;
  bool has_known_hash = known_hash.empty();
  for (auto after = std::numeric_limits<std::int64_t>::min();;
       after = static_cast<std::int64_t>(verdict.records)) {
    const auto page =
        source.query([&](sql_connection& connection) { return read_stored(connection, after); });
    if (!page) return page.error();
    if (page->empty()) break;
    for (const stored_record& stored : *page) {
      const audit_record& record = stored.chained;
      if (const auto flaw = flaw_of(record, verdict); !flaw.empty()) {
        verdict.problem = concat({"record ", std::to_string(verdict.records + 1), " ", flaw});
        return verdict;
      }
      seals.add(stored);
      verdict = {record.sequence, record.hash};
      has_known_hash |= record.hash == known_hash;
    }
  }
  verdict.problem = seals.problem();
  if (!has_known_hash)
    verdict.problem = "no record has the known hash: the log was cut or written anew";
  if (heads->size() != 1) verdict.problem = "records at the end were removed, replaced or added";
  return verdict;
}

}  // namespace troupe::store
