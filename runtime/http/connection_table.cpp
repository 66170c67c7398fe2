#include "runtime/http/connection_table.hpp"

namespace troupe::http {
namespace {

// Moves a connection within an index, without allocating. `nullopt` means that it is not listed.
template <class Index, class Key>
void reindex(Index& index, connection_id id, std::optional<Key> before, std::optional<Key> after) {
  if (before == after) return;
  auto node = before ? index.extract({*before, id}) : typename Index::node_type();
  if (!after) return;
  if (node) {
    node.value().first = *after;
    index.insert(index.end(), std::move(node));  // A new time is mostly the latest.
  } else {
    index.emplace_hint(index.end(), *after, id);
  }
}

std::optional<std::uint64_t> evictable_bytes(const connection_table::usage& used) {
  return used.waiting_since && used.bytes > 0 ? std::optional(used.bytes) : std::nullopt;
}

}  // namespace

void connection_table::add(connection_id id, const std::string& address) {
  const auto position = addresses_.try_emplace(address).first;
  ++position->second.connections;
  entries_.emplace(id, entry{position});
}

void connection_table::update(connection_id id, const usage& current) {
  auto& [address, used] = entries_.at(id);
  reindex(waiting_, id, used.waiting_since, current.waiting_since);
  reindex(address->second.waiting, id, used.waiting_since, current.waiting_since);
  reindex(waiting_by_bytes_, id, evictable_bytes(used), evictable_bytes(current));
  reindex(deadlines_, id, std::optional(used.deadline), std::optional(current.deadline));
  bytes_ = bytes_ - used.bytes + current.bytes;
  used = current;
}

void connection_table::remove(connection_id id) {
  update(id, {});
  const auto address = entries_.at(id).address;
  if (--address->second.connections == 0) addresses_.erase(address);
  entries_.erase(id);
  deadlines_.erase({time_point{}, id});
}

std::size_t connection_table::connections_of(const std::string& address) const {
  const auto found = addresses_.find(address);
  return found == addresses_.end() ? 0 : found->second.connections;
}

std::optional<connection_id> connection_table::overdue(time_point now) const {
  if (deadlines_.empty() || deadlines_.begin()->first > now) return std::nullopt;
  return deadlines_.begin()->second;
}

std::optional<connection_id> connection_table::excess_connection(const std::string& address,
                                                                 std::size_t max_per_address,
                                                                 std::size_t max_total) const {
  if (connections_of(address) > max_per_address) {
    const by_time& waiting = addresses_.at(address).waiting;
    if (!waiting.empty()) return waiting.begin()->second;
  }
  if (entries_.size() > max_total && !waiting_.empty()) return waiting_.begin()->second;
  return std::nullopt;
}

std::optional<connection_id> connection_table::largest(std::optional<connection_id> spared) const {
  for (const auto& [size, id] : waiting_by_bytes_) {
    if (id != spared) return id;
  }
  return std::nullopt;
}

}  // namespace troupe::http
