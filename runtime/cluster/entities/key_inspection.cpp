#include "runtime/cluster/entities/key_inspection.hpp"

#include <troupe/support/text.hpp>

#include "actors/cluster/entities/key_lease.hpp"
#include "runtime/node/simulated_process.hpp"
#include "runtime/service/keys/local_keys.hpp"
#include "runtime/store/key_indexes.hpp"

namespace troupe::cluster {
namespace {

void add_stored_work(const std::string& lease, const wire::KeyTimers& stored, time_point now,
                     detail::background_work& found) {
  const std::string owner = lease.substr(0, lease.find(':'));
  for (const wire::KeyTimers::Send& send : stored.outbox()) {
    found.pending[concat({lease, " ", std::to_string(send.position())})] =
        concat({"sends from ", owner, " to ", send.service()});
  }
  for (const wire::KeyTimers::Backlog& backlog : stored.backlogs()) {
    found.pending[concat({lease, " ", backlog_row(backlog.id(), backlog.first())})] =
        concat({"backlogs of sends from ", owner, " to ", backlog.service()});
  }
  for (const wire::KeyTimers::Timer& timer : stored.timers()) {
    const time_point due(std::chrono::milliseconds(timer.due_ms()) -
                         detail::simulated_store::epoch);
    if (due > now) found.next_timer = std::min(found.next_timer, due);
    if (due > now) continue;
    found.pending[concat({lease, " ", timer.name(), " ", std::to_string(timer.due_ms())})] =
        concat({"due timers of ", owner});
  }
}

void add_timers_in_memory(const std::string& owner, const detail::entity_cell& key, time_point now,
                          detail::background_work& found) {
  if (!key.has_timers() || key.is_stored()) return;
  for (const auto& [name, timer] : key.extras->timers) {
    if (timer.retry == time_point::max()) {
      found.dead_letters.push_back(timer.request);
    } else if (timer.due > now) {
      found.next_timer = std::min(found.next_timer, timer.due);
    } else {
      const std::string due = std::to_string(timer.due.time_since_epoch().count());
      found.pending[concat({lease_of(owner, key.name), " ", name, " ", due})] =
          concat({"due timers of ", owner});
    }
  }
}

error add_dead_letters(const durable_store& shared, detail::background_work& found) {
  const auto rows =
      shared.query(concat({"SELECT value FROM troupe_values WHERE ", store::is_letter_row}), {});
  if (!rows) return rows.error();
  for (const std::vector<std::string>& row : *rows) {
    const auto parked = decode_parked(row.at(0));
    if (!parked) return parked.error();
    found.dead_letters.push_back(parked->has_send() ? parked->send().request()
                                                    : parked->timer().request());
  }
  return {};
}

}  // namespace

result<detail::background_work> inspect_keys(const cluster_hub& hub) {
  detail::background_work found;
  // What is found has the times of the simulation's own clock.
  const duration lead = detail::simulated_store::epoch - hub.host()->parts().simulated_epoch;
  const time_point now = hub.now();
  const auto desired = hub.desired();
  for (const auto& named : desired->services) {
    if (!named.second->keys) continue;
    named.second->keys->inspect([&](const detail::entity_cell& key) {
      add_timers_in_memory(named.first, key, now, found);
    });
  }
  if (found.next_timer != time_point::max()) found.next_timer -= lead;
  const auto rows = hub.store().query(R"(SELECT lease, value FROM troupe_values
      WHERE key = 'timers' AND lease LIKE '%:%' AND length(value) > 0)",
                                      {});
  if (!rows) return rows.error();
  for (const std::vector<std::string>& row : *rows) {
    wire::KeyTimers stored;
    if (!stored.ParseFromString(row.at(1)))
      return error{errc::internal, "the timers of a key are damaged"};
    add_stored_work(row.at(0), stored, now - lead, found);
  }
  if (error problem = add_dead_letters(hub.store(), found)) return problem;
  // Keys stay for the window of their idempotency keys, which is longer than a run.
  const auto dead_rows = hub.store().select<std::uint64_t>(R"(
      SELECT count(*) FROM (SELECT name FROM troupe_leases UNION ALL SELECT lease FROM troupe_values)
      WHERE name LIKE '%:%' AND name NOT IN (
        SELECT lease FROM troupe_values WHERE key = 'state' OR key LIKE 'dead-letter/%'
          OR ((key = 'timers' OR key LIKE 'requests/%') AND length(value) > 0)))",
                                                           {});
  if (!dead_rows) return dead_rows.error();
  found.dead_rows = dead_rows->front();
  return found;
}

}  // namespace troupe::cluster
