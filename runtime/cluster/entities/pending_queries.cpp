#include "runtime/cluster/entities/pending_queries.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>

#include "actors/cluster/entities/key_lease.hpp"
#include "actors/cluster/entities/key_outbox.hpp"
#include "runtime/store/key_indexes.hpp"
#include "runtime/store/leases.hpp"

namespace troupe::cluster {
namespace {

using store::blob;
using store::sql_connection;

constexpr std::int64_t pending_page_rows = 256;
constexpr std::size_t pending_page_bytes = 4U << 20U;
constexpr std::string_view has_lease_prefix = "substr(lease, 1, length(CAST($1 AS TEXT))) = $1";

/// The last row that was read.
struct work_cursor {
  std::string tag = {};
  std::string lease = {};
  std::string row = {};  // of a backlog or a dead letter, or the id of an entry in the row `timers`

  [[nodiscard]] std::string encode() const { return to_hex(concat({lease, "\n", row, "\n", tag})); }

  [[nodiscard]] static work_cursor decode(const std::string& text) {
    std::size_t error_offset = 0;
    const std::string bytes = text.empty() ? "\n\n" : from_hex(text, error_offset).value_or("");
    const std::size_t first = bytes.find('\n');
    const std::size_t second = bytes.find('\n', first + 1);
    if (second == std::string::npos)
      throw store::sql_error(errc::bad_input, "this is no cursor of a page", true);
    return {bytes.substr(second + 1), bytes.substr(0, first),
            bytes.substr(first + 1, second - first - 1)};
  }
};

struct work_row {
  work_cursor position;
  std::uint64_t fencing = 0;
  wire::KeyTimers work = {};  // empty if this release cannot read it
};

struct work_scan {
  work_cursor after;
  std::string end;  // the first tag that is left out
  std::int64_t limit = 0;
  std::string prefix = {};  // of the leases
};

std::string service_in_lease(const std::string& lease) { return lease.substr(0, lease.find(':')); }

wire::KeyTimers readable_work(const std::string& row) {
  auto work = decode_work(row);
  return work ? *std::move(work) : wire::KeyTimers();
}

/// Returns whether it has reached its limit.
bool scan_work(sql_connection& connection, work_scan scan,
               const std::function<void(const work_row&)>& visit) {
  const store::tag_terms terms = store::tag_terms_of(connection);
  const std::string_view tag = terms.tag;
  const auto read = [&](const std::string& range, const std::string& order) {
    const std::array<store::sql_value, 5> values{scan.prefix, blob{scan.after.tag},
                                                 scan.after.lease, blob{scan.end}, scan.limit};
    connection.for_each_row(
        concat({"SELECT ", tag, ", lease, fencing, value FROM troupe_values WHERE ",
                terms.is_work_row, " AND ", range, " AND ", tag, " < $4 AND lease LIKE '%:%' AND ",
                has_lease_prefix, " ORDER BY ", order, " LIMIT $5"}),
        values, [&](const std::vector<std::string>& row) {
          --scan.limit;
          visit({{row.at(0), row.at(1)}, std::stoull(row.at(2)), readable_work(row.at(3))});
        });
  };
  if (connection.language() == store::dialect::postgresql) {
    read(concat({"(", tag, ", lease) > ($2, $3)"}), "1, 2");
  } else {  // SQLite does not seek to such a pair.
    read(concat({tag, " = $2 AND lease > $3"}), "2");
    read(concat({tag, " > $2"}), "1, 2");
  }
  return scan.limit == 0;
}

due_key summarize_work(const work_row& row) {
  due_key found{.lease = row.position.lease, .fencing = row.fencing};
  found.needs_upkeep = row.work.version() != 0 && row.work.index_tag().empty();
  for (const auto& timer : row.work.timers()) {
    std::int64_t& first_ms = found.timers_ms.try_emplace(timer.scale(), INT64_MAX).first->second;
    first_ms = std::min(first_ms, timer.due_ms());
  }
  for (const auto& send : row.work.outbox())
    found.receivers[send.service()] |= !send.reason().empty();
  for (const auto& backlog : row.work.backlogs()) found.receivers[backlog.service()] = false;
  return found;
}

class page_builder {
 public:
  explicit page_builder(std::size_t limit) : limit_(limit) {}

  template <class Work>
  pending_entry& add(const std::string& lease, const Work& work) {
    const std::string service = service_in_lease(lease);
    bytes_ += work.request().size();
    return page_.entries.emplace_back(entry_of(service, key_of(service, lease), work));
  }
  /// Begins behind the entry `after`, if that is still there. Returns the id of its last one if it leaves some out.
  [[nodiscard]] std::string add_row(const std::string& lease, const wire::KeyTimers& work,
                                    const std::string& after) {
    std::vector<pending_entry>& entries = page_.entries;
    const std::ptrdiff_t start = std::ssize(entries);
    for (const auto& send : work.outbox()) add(lease, send);
    for (const auto& timer : work.timers()) add(lease, timer);
    const auto shown =
        std::ranges::find(entries.begin() + start, entries.end(), after, &pending_entry::id);
    if (shown != entries.end()) entries.erase(entries.begin() + start, shown + 1);
    if (entries.size() <= limit_) return {};
    entries.resize(limit_);
    return entries.back().id;
  }
  [[nodiscard]] bool is_full() const {
    return std::ssize(page_.entries) >= pending_page_rows || page_.entries.size() >= limit_ ||
           bytes_ >= pending_page_bytes;
  }
  [[nodiscard]] pending_page finish(const work_cursor& last, bool has_more) {
    if (has_more) page_.next = last.encode();
    return std::move(page_);
  }

 private:
  std::size_t limit_;
  pending_page page_;
  std::size_t bytes_ = 0;
};

wire::KeyTimers read_work_of(sql_connection& connection, const std::string& lease) {
  return readable_work(store::read_value(connection, lease, "timers").value_or(""));
}

pending_page list_backlog(sql_connection& connection, work_cursor last,
                          const pending_filter& filter) {
  const wire::KeyTimers work = read_work_of(connection, last.lease);
  const std::array<store::sql_value, 4> values{last.lease, last.row, backlog_row(UINT64_MAX, 0),
                                               pending_page_rows};
  page_builder page(filter.limit);
  last.row.clear();
  connection.for_each_row(
      "SELECT key, value FROM troupe_values WHERE lease = $1 AND key > $2 AND key < $3 ORDER BY "
      "key LIMIT $4",
      values, [&](const std::vector<std::string>& row) {
        if (page.is_full()) return;
        last.row = row.at(0);
        const auto parked = decode_parked(row.at(1));
        const auto has_it = [&](const auto& backlog) {
          return is_in_backlog(backlog, last.row, parked->send());
        };
        if (parked && std::ranges::any_of(work.backlogs(), has_it))
          page.add(last.lease, parked->send()).id = last.row;
      });
  return page.finish(last, !last.row.empty() || !filter.key);
}

std::string lease_prefix_of(const pending_filter& filter) {
  return filter.service.empty() ? "" : lease_of(filter.service, filter.key.value_or(""));
}

using pending_counts = std::map<std::pair<std::string, std::string>, pending_count>;

void count_work_row(const work_row& row, std::int64_t now_ms, const wall_clock& clock,
                    pending_counts& counts) {
  const std::string service = service_in_lease(row.position.lease);
  const auto count_for = [&](const std::string& receiver) -> pending_count& {
    return counts
        .try_emplace({service, receiver},
                     pending_count{.service = service, .receiver = receiver, .oldest_ms = now_ms})
        .first->second;
  };
  const auto add = [&](const std::string& receiver, std::int64_t since_ms,
                       const std::string& reason) {
    pending_count& total = count_for(receiver);
    ++total.count;
    if (since_ms != 0) total.oldest_ms = std::min(total.oldest_ms, since_ms);
    if (total.reason.empty()) total.reason = reason;
  };
  for (const auto& send : row.work.outbox())
    add(send.service(), send.sent_ms() == 0 ? 0 : clock.convert(send.sent_ms(), send.scale()),
        send.reason());
  for (const auto& timer : row.work.timers()) {
    const std::int64_t due_ms = clock.convert(timer.due_ms(), timer.scale());
    if (due_ms <= now_ms) add("", due_ms, timer.reason());
  }
  for (const auto& backlog : row.work.backlogs()) {
    if (backlog.kind() == wire::KeyTimers::Backlog::DISCARDED) continue;
    count_for(backlog.service()).count += backlog.size();
    count_for(backlog.service()).in_backlog += backlog.size();
  }
}

/// The ranges of tags with work until that time: that of older releases, and one for each service and kind.
std::vector<work_scan> ranges_of_due_work(sql_connection& connection, std::int64_t now_ms) {
  std::vector<work_scan> ranges{{{}, first_index_tag(tag_kind::sends), pending_census::max_keys}};
  std::string from = first_index_tag(tag_kind::sends);
  const auto add_range = [&](const work_row& first) {
    const std::string& tag = first.position.tag;
    const std::string service = service_in_lease(first.position.lease);
    const tag_kind kind =
        tag < first_index_tag(tag_kind::timers) ? tag_kind::sends : tag_kind::timers;
    from = std::max(index_tag(kind, service, INT64_MAX), tag + '\0');
    ranges.push_back({{tag},
                      kind == tag_kind::sends ? from : index_tag(kind, service, now_ms + 1),
                      pending_census::max_keys});
  };
  for (bool has_more = true; has_more;)
    has_more = scan_work(connection, {{from}, first_index_tag(tag_kind::vacancy), 1}, add_range);
  return ranges;
}

}  // namespace

store_response find_due_keys(sql_connection& connection, const store_request& search) {
  const std::string service = service_in_lease(search.lease);
  const std::array<std::pair<std::string, std::string>, 3> ranges{
      {{"", first_index_tag(tag_kind::sends)},
       {index_tag(tag_kind::sends, service, 0), index_tag(tag_kind::sends, service, INT64_MAX)},
       {index_tag(tag_kind::timers, service, 0),
        index_tag(tag_kind::timers, service, search.time_ms)}}};
  store::prefer_index_order(connection);
  store_response page;
  work_cursor last = work_cursor::decode(search.value);
  const auto add = [&](const work_row& row) {
    last = row.position;
    page.due_keys.push_back(summarize_work(row));
  };
  for (const auto& [from, end] : ranges) {
    if (last.tag >= end) continue;
    if (last.tag < from) last = {from};
    if (!scan_work(connection, {last, end, pending_page_rows, search.lease}, add)) continue;
    page.value = last.encode();
    break;
  }
  return page;
}

store_response find_watches(sql_connection& connection, const store_request& search) {
  work_cursor last = work_cursor::decode(search.value);
  store::prefer_index_order(connection);
  const std::array<store::sql_value, 3> values{last.row, last.lease, pending_page_rows};
  store_response page;
  connection.for_each_row(
      concat({"SELECT key, lease, value FROM troupe_values WHERE ", store::is_watch_row,
              " AND (key, lease) > ($1, $2) AND key >= $1 AND lease LIKE '%:%'",
              " ORDER BY key, lease LIMIT $3"}),
      values, [&](const std::vector<std::string>& row) {
        last = {"", row.at(1), row.at(0)};
        page.watches.push_back(row.at(2));
      });
  if (std::ssize(page.watches) == pending_page_rows) page.value = last.encode();
  return page;
}

// Only a send in the row of its key can have left.
std::set<std::string> find_addressed_keys(sql_connection& connection,
                                          const std::set<std::string>& leases) {
  constexpr std::int64_t max_senders = 20'000;
  store::prefer_index_order(connection);
  std::set<std::string> found;
  bool is_unsure = false;
  const auto add = [&](const work_row& row) {
    is_unsure |= row.work.version() == 0 && row.position.tag >= first_index_tag(tag_kind::sends);
    for (const auto& send : row.work.outbox()) {
      std::string lease = lease_of(send.service(), send.key());
      if (leases.contains(lease)) found.insert(std::move(lease));
    }
  };
  const bool is_partial =
      scan_work(connection, {{}, first_index_tag(tag_kind::timers), max_senders}, add);
  return is_partial || is_unsure ? leases : found;
}

pending_page list_pending_work(sql_connection& connection, const pending_filter& filter,
                               const std::string& cursor) {
  work_cursor last = work_cursor::decode(cursor);
  store::prefer_index_order(connection);
  if (last.row.starts_with(backlog_prefix)) return list_backlog(connection, last, filter);
  const std::string after = std::exchange(last.row, {});
  page_builder page(filter.limit);
  const auto add = [&](const work_row& row) {
    if (page.is_full() || !last.row.empty()) return;
    last = row.position;
    last.row = page.add_row(last.lease, row.work, after);
    if (last.row.empty() && !row.work.backlogs().empty()) last.row = backlog_row(0, 0);
  };
  const std::string prefix = lease_prefix_of(filter);
  if (filter.key) last = {"", prefix};
  if (filter.key || !after.empty()) {
    add({last, 0, read_work_of(connection, last.lease)});
    return page.finish(last, !last.row.empty() || !filter.key);
  }
  const bool has_more = scan_work(
      connection, {last, first_index_tag(tag_kind::vacancy), pending_page_rows, prefix}, add);
  return page.finish(last, has_more || page.is_full() || !last.row.empty());
}

pending_page list_dead_letters(sql_connection& connection, const pending_filter& filter,
                               const std::string& cursor) {
  work_cursor last = work_cursor::decode(cursor);
  store::prefer_index_order(connection);
  last.row = std::max(last.row, dead_letter_row(filter.from_ms, 0));
  const std::array<store::sql_value, 5> values{lease_prefix_of(filter), last.row, last.lease,
                                               dead_letter_row(filter.to_ms, UINT64_MAX),
                                               pending_page_rows};
  page_builder page(filter.limit);
  std::int64_t rows = 0;
  connection.for_each_row(
      concat({"SELECT key, lease, value FROM troupe_values WHERE ", store::is_letter_row, " AND ",
              filter.key ? "lease = $1" : has_lease_prefix,
              " AND (key, lease) > ($2, $3) AND key >= $2 AND key <= $4",
              " ORDER BY key, lease LIMIT $5"}),
      values, [&](const std::vector<std::string>& row) {
        if (page.is_full()) return;
        ++rows;
        last = {"", row.at(1), row.at(0)};
        const auto parked = decode_parked(row.at(2));
        if (!parked) return;
        pending_entry& entry = parked->has_send() ? page.add(last.lease, parked->send())
                                                  : page.add(last.lease, parked->timer());
        entry.id = last.row;
        entry.is_dead = true;
        entry.since_ms = time_of_dead_letter(last.row);
      });
  return page.finish(last, page.is_full() || rows == pending_page_rows);
}

pending_census count_pending_work(sql_connection& connection, std::int64_t now_ms,
                                  const wall_clock& clock) {
  store::prefer_index_order(connection);
  pending_census census;
  pending_counts counts;
  for (const work_scan& range : ranges_of_due_work(connection, now_ms))
    census.is_partial |= scan_work(connection, range, [&](const work_row& row) {
      count_work_row(row, now_ms, clock, counts);
    });
  for (auto& [names, total] : counts) census.pending.push_back(std::move(total));
  std::int64_t letters = 0;
  connection.for_each_row(concat({"SELECT lease FROM troupe_values WHERE ", store::is_letter_row,
                                  " AND key > 'd' ORDER BY key DESC LIMIT $1"}),
                          std::array<store::sql_value, 1>{pending_census::max_letters},
                          [&](const std::vector<std::string>& row) {
                            ++letters;
                            ++census.dead_letters[service_in_lease(row.at(0))];
                          });
  census.is_partial |= letters == pending_census::max_letters;
  return census;
}

bool drop_without_owner(sql_connection& connection, const pending_entry& entry) {
  const std::string lease = lease_of(entry.service, entry.key);
  const auto fencing = connection.select<std::uint64_t>(
      "UPDATE troupe_leases SET fencing = fencing + 1 WHERE name = $1 RETURNING fencing", {lease});
  store_request write;
  bool is_found = false;
  if (entry.id.starts_with(dead_letter_prefix)) {
    write.names = {entry.id};
    is_found = store::read_value(connection, lease, entry.id).has_value();
  } else if (const wire::KeyTimers stored = read_work_of(connection, lease);
             stored.version() != 0) {
    key_outbox outbox(stored, fencing.at(0), 0);
    const auto parked = decode_parked(store::read_value(connection, lease, entry.id).value_or(""));
    is_found = outbox.drop(entry.id, parked ? &parked->send() : nullptr);
    wire::KeyTimers rest;
    for (const auto& timer : stored.timers()) {
      if (id_of_timer(timer.name()) != entry.id) *rest.add_timers() = timer;
    }
    is_found |= rest.timers_size() < stored.timers_size();
    store::write_value(connection, {lease, fencing.at(0)}, "timers",
                       outbox.save(entry.service, std::move(rest), write));
  }
  for (const std::string& name : write.names)
    connection.execute("DELETE FROM troupe_values WHERE lease = $1 AND key = $2", {lease, name});
  return is_found;
}

}  // namespace troupe::cluster
