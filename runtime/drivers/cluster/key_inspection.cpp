#include "runtime/drivers/cluster/key_inspection.hpp"

#include <troupe/support/text.hpp>

#include "actors/cluster/key_lease.hpp"
#include "actors/cluster/key_shards.hpp"
#include "runtime/node/simulated_process.hpp"

namespace troupe::cluster {
namespace {

void add_stored_work(const std::string& lease, const wire::KeyTimers& stored, time_point now,
                     detail::background_work& found) {
  const std::string owner = lease.substr(0, lease.find(':'));
  for (const wire::KeyTimers::Send& send : stored.outbox()) {
    found.pending[concat({lease, " ", std::to_string(send.position())})] =
        concat({"sends from ", owner, " to ", send.service()});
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

// A timer that has failed is due again later, so its attempts tell that it is pending.
void add_timers_in_memory(const std::string& owner, const key_entry& key, time_point now,
                          detail::background_work& found) {
  for (const auto& [name, timer] : key.state.timers) {
    if (timer.due > now) found.next_timer = std::min(found.next_timer, timer.due);
    if (timer.attempts == 0 && timer.due > now) continue;
    const duration due = timer.attempts > 1 ? duration{0} : timer.due.time_since_epoch();
    found
        .pending[concat({lease_of(owner, key.name), " ", name, " ", std::to_string(due.count())})] =
        concat({"due timers of ", owner});
  }
}

}  // namespace

result<detail::background_work> inspect_keys(const cluster_hub& hub) {
  detail::background_work found;
  const time_point now = hub.host->now();
  const auto desired = hub.desired.get();
  for (const auto& named : desired->services) {
    if (!named.second->limits.shards) continue;
    named.second->limits.shards->for_each([&](const key_shards::access& shard) {
      for (const auto& key : shard->by_use) add_timers_in_memory(named.first, *key, now, found);
    });
  }
  const auto rows = hub.store.query(R"(SELECT lease, value FROM troupe_values
      WHERE key = 'timers' AND lease LIKE '%:%' AND length(value) > 0)",
                                    {});
  if (!rows) return rows.error();
  for (const std::vector<std::string>& row : *rows) {
    wire::KeyTimers stored;
    if (!stored.ParseFromString(row.at(1)))
      return error{errc::internal, "the timers of a key are damaged"};
    add_stored_work(row.at(0), stored, now, found);
  }
  const auto dead_rows = hub.store.select<std::uint64_t>(R"(
      SELECT count(*) FROM (SELECT name FROM troupe_leases UNION ALL SELECT lease FROM troupe_values)
      WHERE name LIKE '%:%' AND name NOT IN (
        SELECT lease FROM troupe_values WHERE key = 'state' OR (key = 'timers' AND length(value) > 0)))",
                                                         {});
  if (!dead_rows) return dead_rows.error();
  found.dead_rows = dead_rows->front();
  return found;
}

}  // namespace troupe::cluster
