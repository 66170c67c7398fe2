#include "runtime/modules/learning/intake.hpp"

#include <troupe/support/sha256.hpp>

#include <cmath>
#include <filesystem>
#include <set>

namespace troupe::learning {
namespace {

constexpr std::int64_t max_stored_projects = 1000;
constexpr std::int64_t max_stored_count = 1'000'000'000'000;  // Sums of them fit into 63 bits.
constexpr unix_seconds time_not_in_file = 1;
constexpr std::size_t max_record_receipts = 1'000'000;  // different records of one file
constexpr std::size_t record_receipt_digits = 16;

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
           .record = {.item = item, .group = group_key(item), .created = now}};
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

void write_examples(sql_connection& connection, const finding_batch& batch) {
  for (const incoming_finding& next : batch.findings) {
    if (!next.example) continue;
    connection.execute(
        "INSERT INTO learning_examples SELECT id, $1, $2, troupe_now() FROM learning_findings "
        "WHERE project = $3 AND fingerprint = $4 ON CONFLICT DO NOTHING",
        {next.example->model, store::blob{next.example->bytes}, batch.project, next.fingerprint});
  }
}

void write_batch(sql_connection& connection, const finding_batch& batch, std::int64_t max_findings,
                 intake_counts& counts) {
  const project_row project = read_projects(connection, batch.project).at(0);
  std::set<std::string> keys;
  for (const incoming_finding& next : batch.findings) keys.insert(next.fingerprint);
  std::vector<finding_row> rows =
      read_rows_by(connection, batch.project, "fingerprint", sql_values(keys.begin(), keys.end()));
  tallies change;
  std::map<std::string, std::size_t> indices;
  for (const finding_row& row : rows) {
    add_tallies(change, row.record, -1);
    indices.emplace(row.fingerprint, indices.size());
  }
  std::int64_t added = 0;
  for (const incoming_finding& next : batch.findings) {
    if (indices.contains(next.fingerprint)) {
      ++counts.repeats;
    } else if (project.findings + added < max_findings) {
      ++added;
      indices.emplace(next.fingerprint, rows.size());
      rows.emplace_back();
    } else {
      ++counts.dropped;
      continue;
    }
    merge_into_row(rows[indices.at(next.fingerprint)], next, project.now());
  }
  counts.added += static_cast<std::size_t>(added);
  std::int64_t id = take_numbers(connection, "finding", added);
  for (finding_row& row : rows) {
    if (row.id == 0) row.id = id++;
    add_tallies(change, row.record);
  }
  write_rows(connection, rows);
  write_examples(connection, batch);
  add_to_tallies(connection, batch.project, change);
  connection.execute("UPDATE learning_projects SET findings = findings + $1 WHERE project = $2",
                     {added, batch.project});
}

finding_batch without_known_records(sql_connection& connection, finding_batch batch,
                                    intake_counts& counts) {
  std::vector<std::string> receipts;
  for (const incoming_finding& next : batch.findings)
    if (!next.receipt.empty()) receipts.push_back(next.receipt);
  const std::set<std::string> added =
      add_receipts(connection, read_projects(connection, batch.project).at(0), receipts);
  counts.known += std::erase_if(batch.findings, [&](const incoming_finding& next) {
    return !next.receipt.empty() && !added.contains(next.receipt);
  });
  return batch;
}

void write_batch_once(sql_connection& connection, const finding_batch& batch,
                      std::int64_t max_findings, intake_counts& counts) {
  if (select_number(connection, "SELECT count(*) FROM learning_projects WHERE project <> $1",
                    {batch.project}) >= max_stored_projects) {
    counts.dropped += batch.findings.size();
    return;
  }
  touch_project(connection, batch.project);
  if (!write_receipt(connection, batch)) {
    counts.known += batch.findings.size();
  } else if (std::ranges::all_of(batch.findings, [](const incoming_finding& next) {
               return next.receipt.empty();
             })) {
    write_batch(connection, batch, max_findings, counts);
  } else {
    write_batch(connection, without_known_records(connection, batch, counts), max_findings, counts);
  }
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
    return batch.findings.size() < max_batch_findings ? error{} : commit();
  }

  // A batch that does not fit gets no receipt, so the import goes on with it once there is room.
  error commit() {
    if (batch.findings.empty()) return {};
    intake_counts after = counts;
    error problem = team.database.transaction([&](sql_connection& connection) {
      team.pseudonyms.record_key(connection);
      write_batch_once(connection, batch, team.settings.max_findings, after);
      if (after.dropped > 0) throw store::sql_error(errc::too_large, project_is_full().text);
    });
    if (problem) return problem;
    counts = after;
    batch.findings.clear();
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
  return next;
}

error store_batch(const workspace& team, const finding_batch& batch, intake_counts& counts) {
  intake_counts after = counts;
  error problem = team.database.transaction([&](sql_connection& connection) {
    team.pseudonyms.record_key(connection);
    write_batch_once(connection, batch, team.settings.max_findings, after);
  });
  if (!problem) counts = after;
  return problem;
}

error project_is_full() {
  return {errc::too_large,
          "a project has at most learning.max_findings findings, and a store 1,000 projects; "
          "raise that key, or see `findings delete`"};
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
      order.path, time_not_in_file, [&](finding item) { return run.add(std::move(item)); });
  if (error problem = report ? run.commit() : error{}) return problem;
  return report;
}

}  // namespace troupe::learning
