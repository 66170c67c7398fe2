#include "runtime/http/connection_table.hpp"

namespace troupe::http {

void connection_table::add(connection_id id, const std::string& address) {
  const auto position = addresses_.try_emplace(address).first;
  ++position->second.connections;
  entries_.emplace(id, entry{position});
}

void connection_table::update(connection_id id, const usage& current) {
  auto& [address, used] = entries_.at(id);
  if (used == current) return;
  if (used.waiting_since) {
    waiting_.erase({*used.waiting_since, id});
    address->second.waiting.erase({*used.waiting_since, id});
    waiting_by_bytes_.erase({used.bytes, id});
  }
  deadlines_.erase({used.deadline, id});
  deadlines_.emplace(current.deadline, id);
  bytes_ = bytes_ - used.bytes + current.bytes;
  used = current;
  if (!used.waiting_since) return;
  waiting_.emplace(*used.waiting_since, id);
  address->second.waiting.emplace(*used.waiting_since, id);
  if (used.bytes > 0) waiting_by_bytes_.emplace(used.bytes, id);
}

void connection_table::remove(connection_id id) {
  update(id, {});
  const auto address = entries_.at(id).address;
  if (--address->second.connections == 0) addresses_.erase(address);
  entries_.erase(id);
  deadlines_.erase({time_point{}, id});
}

std::optional<connection_id> connection_table::overdue(time_point now) const {
  if (deadlines_.empty() || deadlines_.begin()->first > now) return std::nullopt;
  return deadlines_.begin()->second;
}

std::optional<connection_id> connection_table::excess_connection(const std::string& address,
                                                                 std::size_t max_per_address,
                                                                 std::size_t max_total) const {
  const auto& [connections, waiting] = addresses_.at(address);
  if (connections > max_per_address && !waiting.empty()) return waiting.begin()->second;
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
