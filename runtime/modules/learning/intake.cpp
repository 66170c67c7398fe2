#include "runtime/modules/learning/intake.hpp"

#include <troupe/support/sha256.hpp>
#include <troupe/support/unicode.hpp>

#include <algorithm>
#include <cmath>
#include <deque>
#include <filesystem>
#include <set>
#include <utility>

namespace troupe::learning {
namespace {

constexpr std::int64_t max_stored_projects = 1000;
constexpr std::int64_t max_stored_count = 1'000'000'000'000;  // Sums of them fit into 63 bits.
constexpr unix_seconds time_not_in_file = 1;
constexpr std::size_t max_record_receipts = 1'000'000;  // different records of one file
constexpr std::size_t record_receipt_digits = 16;
// Fingerprints are random, so each finding changes a page of its own in a large index, and SQLite writes
// each changed page at each commit. Other writers wait for a transaction, which limits its size.
constexpr std::size_t max_joined_batches = 20;
constexpr std::size_t max_joined_text_bytes = std::size_t{4} << 20U;
// The indexes and the journal of a statement stay in memory.
constexpr const char* sqlite_import_settings =
    "PRAGMA cache_size = -65536; PRAGMA temp_store = MEMORY";

// Pseudonyms come first, because a text may be cut in the middle of an address.
incoming_finding with_fingerprint(const workspace& team, std::string project, finding item) {
  if (team.pseudonyms.is_enabled()) {
    for (std::string* text : {&item.origin, &item.rule, &item.category, &item.summary, &item.source,
                              &item.target, &item.location, &item.identity, &item.help}) {
      *text = team.pseudonyms.apply(*text);
    }
  }
  normalize(item);
  if (item.confidence) item.confidence = std::round(*item.confidence * 1e6) / 1e6;
  std::string key = fingerprint(item);
  return {.project = std::move(project), .fingerprint = std::move(key), .item = std::move(item)};
}

void merge_into_row(finding_row& row, const incoming_finding& next, unix_seconds now) {
  finding item = next.item;
  if (item.last_seen == 0) item.last_seen = now;
  if (item.first_seen == 0) item.first_seen = item.last_seen;
  if (row.fingerprint.empty()) {
    row = {.project = next.project,
           .fingerprint = next.fingerprint,
           .record = {.group = group_key(item), .created = now},
           .is_from_guest = next.is_from_guest};
    row.record.item = std::move(item);
  } else {
    merge(row.record.item, item);
  }
  row.record.item.count = std::min(row.record.item.count, max_stored_count);
  row.record.updated = now;
  if (!next.details.empty()) row.details = next.details;
}

bool write_receipt(sql_connection& connection, const finding_batch& batch) {
  if (batch.receipt.empty()) return true;
  connection.execute("DELETE FROM learning_receipts WHERE project = $1 AND receipt = $2",
                     {batch.project, batch.obsolete_receipt});
  const store::sql_rows written = connection.execute(
      "INSERT INTO learning_receipts VALUES ($1, $2, troupe_now()) ON CONFLICT DO NOTHING "
      "RETURNING 1",
      {batch.project, batch.receipt});
  return !written.empty();
}

// The findings of one transaction, all of one project.
using finding_list = std::vector<const incoming_finding*>;

void write_examples(sql_connection& connection, const finding_list& findings) {
  for (const incoming_finding* next : findings) {
    if (!next->example) continue;
    connection.execute(
        "INSERT INTO learning_examples SELECT id, $1, $2, troupe_now() FROM learning_findings "
        "WHERE project = $3 AND fingerprint = $4 ON CONFLICT DO NOTHING",
        {next->example->model, store::blob{next->example->bytes}, next->project,
         next->fingerprint});
  }
}

// In this order, one search of an index follows the path of the one before.
std::vector<std::string_view> sorted_keys(const finding_list& findings,
                                          std::string incoming_finding::* member) {
  std::vector<std::string_view> keys;
  for (const incoming_finding* next : findings)
    if (!(next->*member).empty()) keys.emplace_back(next->*member);
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

void write_findings(sql_connection& connection, const project_row& project,
                    const finding_list& findings, std::int64_t max_findings,
                    std::int64_t guest_room, intake_counts& counts) {
  sql_values keys;
  for (const std::string_view key : sorted_keys(findings, &incoming_finding::fingerprint))
    keys.emplace_back(std::string(key));
  std::vector<finding_row> rows = read_rows_by(connection, project.name, "fingerprint", keys);
  rows.reserve(keys.size());
  tallies change;
  std::unordered_map<std::string, std::size_t> indices(keys.size());
  for (const finding_row& row : rows) {
    add_tallies(change, row.record, -1);
    indices.emplace(row.fingerprint, indices.size());
  }
  std::int64_t added = 0;
  for (const incoming_finding* next : findings) {
    const bool has_room =
        project.findings + added < max_findings && (!next->is_from_guest || guest_room > 0);
    if (const auto known = indices.find(next->fingerprint); known != indices.end()) {
      ++counts.repeats;
      merge_into_row(rows[known->second], *next, project.now());
    } else if (has_room) {
      ++added;
      guest_room -= static_cast<std::int64_t>(next->is_from_guest);
      counts.of_guests += static_cast<std::size_t>(next->is_from_guest);
      indices.emplace(next->fingerprint, rows.size());
      merge_into_row(rows.emplace_back(), *next, project.now());
    } else {
      ++counts.dropped;
    }
  }
  counts.added += static_cast<std::size_t>(added);
  std::int64_t id = take_numbers(connection, "finding", added);
  for (finding_row& row : rows) {
    if (row.id == 0) row.id = id++;
    add_tallies(change, row.record);
  }
  write_rows(connection, rows);
  write_examples(connection, findings);
  add_to_tallies(connection, project.name, change);
  connection.execute("UPDATE learning_projects SET findings = findings + $1 WHERE project = $2",
                     {added, project.name});
}

// Writes the receipts, and returns the findings that had none yet.
finding_list unknown_findings(sql_connection& connection, const project_row& project,
                              std::span<const finding_batch> batches) {
  finding_list findings;
  for (const finding_batch& batch : batches) {
    if (!write_receipt(connection, batch)) continue;
    for (const incoming_finding& next : batch.findings) findings.push_back(&next);
  }
  const std::unordered_set<std::string> added =
      add_receipts(connection, project, sorted_keys(findings, &incoming_finding::receipt));
  std::erase_if(findings, [&](const incoming_finding* next) {
    return !next->receipt.empty() && !added.contains(next->receipt);
  });
  return findings;
}

// New names are stored in Unicode's form NFC, so that both spellings are one finding. A store may have a finding or
// its rule in another form. That spelling stays, because the fingerprint and the feedback depend on it.
std::optional<incoming_finding> with_composed_names(sql_connection& connection,
                                                    const incoming_finding& next) {
  constexpr std::array names{&finding::origin, &finding::rule, &finding::category, &finding::source,
                             &finding::target};
  const auto is_composed = [&](std::string finding::* name) {
    return composed(next.item.*name) == next.item.*name;
  };
  // The repeat key of an exported finding was made of its names as they are.
  if (std::ranges::all_of(names, is_composed) || !next.item.repeat_key.empty()) return std::nullopt;
  const bool is_by_rule = !is_composed(&finding::rule);
  const store::sql_rows stored = connection.execute(
      fmt::format("SELECT 1 FROM learning_findings WHERE project = $1 AND {} = $2 LIMIT 1",
                  is_by_rule ? "rule" : "fingerprint"),
      {next.project, is_by_rule ? next.item.rule : next.fingerprint});
  if (!stored.empty()) return std::nullopt;
  incoming_finding renamed = next;
  for (std::string finding::* name : names) renamed.item.*name = composed(next.item.*name);
  normalize(renamed.item);
  renamed.fingerprint = fingerprint(renamed.item);
  return renamed;
}

// The batches are of one project.
void write_batches_once(sql_connection& connection, std::span<const finding_batch> batches,
                        const learning_settings& settings, intake_counts& counts) {
  const std::string& name = batches.front().project;
  std::size_t total = 0;
  std::size_t of_guests = 0;
  for (const finding_batch& batch : batches) {
    total += batch.findings.size();
    of_guests += static_cast<std::size_t>(
        std::ranges::count_if(batch.findings, &incoming_finding::is_from_guest));
  }
  const std::int64_t guest_room =
      of_guests == 0 ? 0 : read_guest_usage(connection).room_in(name, settings);
  // Guests without room leave no empty project behind.
  const bool is_beyond_quota = of_guests > 0 && of_guests == total && guest_room == 0 &&
                               read_projects(connection, name).empty();
  if (is_beyond_quota ||
      select_number(connection, "SELECT count(*) FROM learning_projects WHERE project <> $1",
                    {name}) >= max_stored_projects) {
    counts.dropped += total;
    return;
  }
  touch_project(connection, name);
  const project_row project = read_projects(connection, name).at(0);
  finding_list findings = unknown_findings(connection, project, batches);
  std::deque<incoming_finding> renamed;
  for (const incoming_finding*& next : findings)
    if (auto other = with_composed_names(connection, *next))
      next = &renamed.emplace_back(*std::move(other));
  counts.known += total - findings.size();
  write_findings(connection, project, findings, settings.max_findings, guest_room, counts);
}

// Tells two scans with equal reports apart. What comes through a pipe is always a new one.
std::int64_t time_of_writing(const workspace& team, const std::string& path) {
  std::error_code problem;
  const auto written = std::filesystem::last_write_time(path, problem);
  const bool is_file = path != "-" && std::filesystem::is_regular_file(path, problem);
  return (is_file ? written : std::chrono::file_clock::from_sys(team.wall_time()))
      .time_since_epoch()
      .count();
}

// One run of `import_findings`.
struct running_import {
  const workspace& team;
  const import_order& order;
  intake_counts& counts;
  std::set<std::string> receipts = {};
  finding_batch batch{order.project};
  std::vector<finding_batch> sealed = {};  // They wait for their transaction.
  std::size_t waiting_bytes = 0;
  std::size_t stored_batches = 0;
  std::int64_t written = time_of_writing(team, order.path);
  std::unordered_map<std::uint64_t, std::uint64_t> occurrences = {};  // by the hash of a record

  // Equal records of one file are numbered, since an event can happen twice in a second.
  void set_receipts(incoming_finding& next) {
    const finding& item = next.item;
    const std::string record =
        fmt::format("{} {} {} {}", next.fingerprint,
                    item.is_of_undated_scan ? written : item.last_seen, item.count, item.summary);
    batch.receipt = http::sha256_hex(fmt::format("{} {}", batch.receipt, record));
    if (item.last_seen == 0 || occurrences.size() >= max_record_receipts) return;
    const std::string hash = http::sha256_hex(record).substr(0, record_receipt_digits);
    next.receipt = fmt::format("{}#{}", hash, ++occurrences[std::stoull(hash, nullptr, 16)]);
  }

  error add(finding item) {
    if (item.first_seen == time_not_in_file) item.first_seen = 0;
    if (item.last_seen == time_not_in_file) item.last_seen = 0;
    incoming_finding& next =
        batch.findings.emplace_back(with_fingerprint(team, order.project, std::move(item)));
    if (!order.counts_again) set_receipts(next);
    if (receipts.contains(batch.receipt)) {
      counts.known += batch.findings.size();
      batch.findings.clear();
    }
    if (batch.findings.size() < max_batch_findings) return {};
    seal();
    const bool is_sqlite = team.database.settings().postgresql.empty();
    const bool has_room = is_sqlite && waiting_bytes < max_joined_text_bytes &&
                          sealed.size() < std::min(stored_batches, max_joined_batches);
    return has_room ? error{} : commit();
  }

  void seal() {
    if (batch.findings.empty()) return;
    for (const incoming_finding& next : batch.findings)
      waiting_bytes += next.item.summary.size() + next.item.location.size() + next.item.help.size();
    sealed.push_back({batch.project, std::exchange(batch.findings, {}), batch.receipt});
    batch.findings.reserve(max_batch_findings);
  }

  error commit() {
    const std::vector<finding_batch> batches = std::exchange(sealed, {});
    waiting_bytes = 0;
    error problem = batches.empty() ? error{} : write(batches);
    if (problem.code != errc::too_large || batches.size() == 1) return problem;
    for (const finding_batch& single : batches) {
      if (error full = write({&single, 1})) return full;
    }
    return {};
  }

  // A batch that does not fit gets no receipt, so the import goes on with it once there is room.
  error write(std::span<const finding_batch> batches) {
    intake_counts after = counts;
    error problem = team.database.transaction([&](sql_connection& connection) {
      if (connection.language() == store::dialect::sqlite)
        connection.execute_script(sqlite_import_settings);
      team.pseudonyms.record_key(connection);
      write_batches_once(connection, batches, team.settings, after);
      if (after.dropped > 0) throw store::sql_error(errc::too_large, project_is_full().text);
    });
    if (problem) return problem;
    counts = after;
    stored_batches += batches.size();
    order.after_batch();
    return {};
  }
};

}  // namespace

void incoming_finding::add_repeat(incoming_finding repeat) {
  merge(item, repeat.item);
  item.count = std::min(item.count, max_stored_count);
  if (!repeat.details.empty()) details = std::move(repeat.details);
  if (!example) example = std::move(repeat.example);
  is_from_guest = is_from_guest && repeat.is_from_guest;
}

result<incoming_finding> prepare_finding(const workspace& team, troupe::finding found) {
  if (found.project.empty()) found.project = team.settings.project;
  if (error problem = check_project_name(found.project)) return problem;
  const double confidence = found.confidence.value_or(0);
  if (std::isnan(confidence) || confidence < 0 || confidence > 1) {
    return error{errc::bad_input, "the confidence of a finding is 0 to 1"};
  }
  if (found.count < 1 || found.count > max_stored_count || found.time_ms < 0 ||
      found.severity > finding_severity::critical) {
    return error{
        errc::bad_input,
        "a finding has a count of 1 to 10^12, a time since 1970 and one of five severities"};
  }
  if (found.example &&
      (found.example->bytes.size() > max_example_bytes || !is_project_name(found.example->model))) {
    return error{errc::bad_input, "a training example has the name of a model and up to 256 KiB"};
  }
  incoming_finding next = with_fingerprint(team, std::move(found.project),
                                           {.origin = std::move(found.origin),
                                            .rule = std::move(found.rule),
                                            .category = std::move(found.category),
                                            .level = static_cast<severity>(found.severity),
                                            .confidence = found.confidence,
                                            .summary = std::move(found.summary),
                                            .source = std::move(found.source),
                                            .target = std::move(found.target),
                                            .port = found.port,
                                            .location = std::move(found.location),
                                            .identity = std::move(found.identity),
                                            .help = std::move(found.help),
                                            .first_seen = found.time_ms / 1000,
                                            .last_seen = found.time_ms / 1000,
                                            .count = found.count});
  if (next.item.rule.empty()) return error{errc::bad_input, "a finding needs a rule"};
  finding details{.summary = team.pseudonyms.apply(found.details)};
  normalize(details);
  next.details = std::move(details.summary);
  next.example = std::move(found.example);
  next.is_from_guest = found.is_from_guest;
  return next;
}

error store_batch(const workspace& team, const finding_batch& batch, intake_counts& counts) {
  intake_counts after = counts;
  error problem = team.database.transaction([&](sql_connection& connection) {
    team.pseudonyms.record_key(connection);
    write_batches_once(connection, {&batch, 1}, team.settings, after);
  });
  if (!problem) counts = after;
  return problem;
}

error project_is_full() {
  return {errc::too_large,
          "a project has at most learning.max_findings findings, a store 1,000 projects, and "
          "guests their quota (learning.max_guest_*); raise the key, or see `findings delete`"};
}

result<import_report> import_findings(const workspace& team, const import_order& order,
                                      intake_counts& counts) {
  if (error problem = check_project_name(order.project)) return problem;
  if (error problem = team.check_open(learning_part::findings, order.project)) return problem;
  running_import run{team, order, counts};
  if (team.database.exists()) {
    const result<store::sql_rows> rows = team.database.query(
        "SELECT receipt FROM learning_receipts WHERE project = $1 AND receipt NOT LIKE '%#%'",
        {order.project});
    if (!rows) return rows.error();
    for (const auto& cells : *rows) run.receipts.insert(cells[0]);
  }
  result<import_report> report = read_finding_file(
      order.path, time_not_in_file, [&](finding item) { return run.add(std::move(item)); },
      order.date_order);
  if (report) run.seal();
  if (error problem = run.commit()) return problem;
  return report;
}

}  // namespace troupe::learning
