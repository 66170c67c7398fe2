#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

namespace troupe::http {

/// Names a connection. Numbers are never used again.
using connection_id = std::uint64_t;

/// Counts what the connections of a server hold, and chooses which one has to give way at a limit.
///
/// A server that rejected new connections at its limit could be locked by idle ones, and would reject
/// the health probe. So it is always a connection that waits for its client that gives way: one that
/// is idle, sends slowly or reads slowly. Those that wait for a handler are never chosen.
class connection_table {
 public:
  struct usage {
    std::optional<time_point> waiting_since;  // for its client; `nullopt` while a handler works
    std::uint64_t bytes = 0;                  // of requests and responses in memory
    time_point deadline = {};

    friend bool operator==(const usage&, const usage&) = default;
  };

  void add(connection_id id, const std::string& address);
  void update(connection_id id, const usage& current);
  void remove(connection_id id);

  [[nodiscard]] std::uint64_t bytes() const noexcept { return bytes_; }
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  [[nodiscard]] std::size_t addresses() const noexcept { return addresses_.size(); }
  [[nodiscard]] std::size_t connections_of(const std::string& address) const;
  [[nodiscard]] const usage& usage_of(connection_id id) const { return entries_.at(id).used; }

  /// The connection whose deadline came first, if one has come.
  [[nodiscard]] std::optional<connection_id> overdue(time_point now) const;
  /// If the address or the server has more connections than it may, returns that of its connections
  /// which has waited longest.
  [[nodiscard]] std::optional<connection_id> excess_connection(const std::string& address,
                                                               std::size_t max_per_address,
                                                               std::size_t max_total) const;
  /// The waiting connection that holds the most bytes, except for `spared`.
  [[nodiscard]] std::optional<connection_id> largest(std::optional<connection_id> spared) const;

 private:
  using by_time = std::set<std::pair<time_point, connection_id>>;
  struct address_entry {
    std::size_t connections = 0;
    by_time waiting;
  };
  using address_map = std::map<std::string, address_entry>;
  struct entry {
    address_map::iterator address;
    usage used = {};
  };

  std::unordered_map<connection_id, entry> entries_;
  address_map addresses_;
  by_time waiting_;
  by_time deadlines_;
  std::set<std::pair<std::uint64_t, connection_id>, std::greater<>> waiting_by_bytes_;
  std::uint64_t bytes_ = 0;
};

}  // namespace troupe::http
