#include "actors/cluster/entities/due_key_search.hpp"

#include <algorithm>
#include <utility>

#include "actors/cluster/entities/key_lease.hpp"
#include "actors/cluster/entities/stored_keys.hpp"

namespace troupe::cluster {

void due_key_search::tick() {
  const time_point now = parts_.context.now;
  if (now < next_page_ || parts_.members.check_writing()) return;
  if (!cursor_ && now >= next_search_) {
    next_search_ = now + deliveries::search_period;
    cursor_.emplace();
    upkeeps_ = 0;
    reads_all_timers_ = std::exchange(expects_outdated_, false);
  }
  if (cursor_) read_page();
}

void due_key_search::read_page() {
  next_page_ = time_point::max();
  const auto receive = [this](const result<store_response>& page) {
    next_page_ = parts_.context.now + std::chrono::seconds(page ? 0 : 1);
    if (!page) return;
    for (const due_key& found : page->due_keys) add(found);
    keys_.work().begin_waiting();
    cursor_ = page->value;
    if (cursor_) read_page();
  };
  constexpr std::int64_t horizon_ms = 2 * deliveries::search_period / std::chrono::milliseconds(1);
  parts_.context.store.execute(
      {.kind = store_request::action::find_due_keys,
       .lease = lease_of(keys_.service(), ""),
       .value = cursor_.value_or(""),
       .time_ms = reads_all_timers_ ? INT64_MAX : parts_.context.wall_clock_ms() + horizon_ms},
      receive);
}

void due_key_search::add(due_key found) {
  const std::string name = key_of(keys_.service(), found.lease);
  if (!keys_.owns(name)) return;
  const auto is_outdated = [this](const auto& timer) {
    return parts_.context.clock.is_outdated(timer.first);
  };
  if (std::ranges::any_of(found.timers_ms, is_outdated))
    expects_outdated_ = found.needs_upkeep = true;
  if (const auto key = keys_.find(name); key && key->is_serving()) {
    if (key->claim->fencing >= found.fencing) return;
    key->claim->trusted_until = {};  // Another node has had the key since.
    found.needs_upkeep = true;
  }
  constexpr std::size_t max_upkeeps =
      2000;  // So the rows of an older release get their tags by and by.
  found.needs_upkeep = found.needs_upkeep && ++upkeeps_ <= max_upkeeps;
  keys_.work().add(name, found);
}

}  // namespace troupe::cluster
