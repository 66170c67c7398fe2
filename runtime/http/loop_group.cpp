#include "runtime/http/loop_group.hpp"

#include <new>

namespace troupe::http {

error loop_group::acquire_locked(std::size_t loop, const slot& wanted,
                                 const request_slots::limits& max) {
  request_slots& own = members_[loop].slots[wanted.executor];
  if (!is_shared_) return own.acquire(wanted.client, wanted.body_bytes, max);
  request_slots& all = all_slots_[wanted.executor];
  if (auto problem = all.acquire(wanted.client, wanted.body_bytes, max)) return problem;
  try {
    return own.acquire(wanted.client, wanted.body_bytes, {});
  } catch (const std::bad_alloc&) {
    all.release(wanted.client, wanted.body_bytes);  // `clear` would not know of it.
    throw;
  }
}

void loop_group::release_locked(std::size_t loop, const slot& held) {
  members_[loop].slots.at(held.executor).release(held.client, held.body_bytes);
  if (is_shared_) all_slots_.at(held.executor).release(held.client, held.body_bytes);
}

error loop_group::acquire(std::size_t loop, const slot& wanted, const request_slots::limits& max) {
  const auto hold = lock_if_shared(slots_lock_);
  return acquire_locked(loop, wanted, max);
}

error loop_group::resize(std::size_t loop, const slot& wanted, std::uint64_t held_bytes,
                         const request_slots::limits& max) {
  const slot held{wanted.executor, wanted.client, held_bytes};
  const auto hold = lock_if_shared(slots_lock_);
  release_locked(loop, held);
  error problem = acquire_locked(loop, wanted, max);
  if (problem) static_cast<void>(acquire_locked(loop, held, {}));  // has no limit
  return problem;
}

void loop_group::release(std::size_t loop, const slot& held) {
  const auto hold = lock_if_shared(slots_lock_);
  release_locked(loop, held);
}

void loop_group::clear(std::size_t loop) {
  change_table(loop, [](connection_table& table) { table = {}; });
  slot_map& own = members_[loop].slots;
  const auto hold = lock_if_shared(slots_lock_);
  for (auto& [executor, all] : all_slots_)
    if (own.contains(executor)) all.release(own.at(executor));
  own.clear();
}

// Each table may name a candidate. Returns the one whose usage precedes those of the others.
template <class Candidate, class Order>
std::optional<loop_group::location> loop_group::choose(const Candidate& candidate_of,
                                                       const Order& precedes) {
  std::optional<location> chosen;
  connection_table::usage chosen_usage;
  for (std::size_t loop = 0; loop < members_.size(); ++loop) {
    const auto hold = lock_if_shared(members_[loop].table_lock);
    const std::optional<connection_id> id = candidate_of(loop);
    if (!id) continue;
    const connection_table::usage& used = table_of(loop).usage_of(*id);
    if (chosen && !precedes(used, chosen_usage)) continue;
    chosen = location{loop, *id};
    chosen_usage = used;
  }
  return chosen;
}

std::optional<loop_group::location> loop_group::excess_connection(const std::string& address,
                                                                  std::size_t max_per_address,
                                                                  std::size_t max_total) {
  std::size_t of_address = 0;
  std::size_t total = 0;
  for (member& counted : members_) {
    const auto hold = lock_if_shared(counted.table_lock);
    of_address += counted.table.connections_of(address);
    total += counted.table.size();
  }
  // With a limit of 0, a table names its candidate however few connections it has.
  const auto longest_waiting = [&](std::size_t address_limit, std::size_t total_limit) {
    return choose(
        [&](std::size_t loop) {
          return table_of(loop).excess_connection(address, address_limit, total_limit);
        },
        [](const auto& left, const auto& right) {
          return left.waiting_since < right.waiting_since;
        });
  };
  if (of_address > max_per_address) {
    if (const auto excess = longest_waiting(0, SIZE_MAX)) return excess;
  }
  return total > max_total ? longest_waiting(SIZE_MAX, 0) : std::nullopt;
}

std::optional<loop_group::location> loop_group::largest(std::optional<location> spared) {
  return choose(
      [&](std::size_t loop) {
        return table_of(loop).largest(spared && spared->loop == loop ? std::optional(spared->id)
                                                                     : std::nullopt);
      },
      [](const auto& left, const auto& right) { return left.bytes > right.bytes; });
}

}  // namespace troupe::http
