#pragma once

#include <troupe/store.hpp>

#include <list>
#include <map>
#include <mutex>

namespace troupe::store {

/// The values that this process has read or written last, for reads while the database is down. When it
/// is full, it forgets those that it has not seen for the longest time. Thread-safe.
class snapshot {
 public:
  /// The name of the lease and the key. Settings have no lease.
  using key = std::pair<std::optional<std::string>, std::string>;

  explicit snapshot(std::uint64_t max_bytes) : max_bytes_(max_bytes) {}

  void remember(const key& name, std::optional<std::string> value, time_point now) {
    constexpr std::size_t overhead_bytes = 256;
    const auto bytes = overhead_bytes + 2 * (name.first.value_or("").size() + name.second.size()) +
                       (value ? value->size() : 0);
    const std::lock_guard hold(lock_);
    if (const auto found = index_.find(name); found != index_.end()) forget(found->second);
    if (bytes > max_bytes_) return;
    index_[name] = entries_.insert(
        entries_.end(), {.name = name, .value = std::move(value), .seen = now, .bytes = bytes});
    bytes_ += bytes;
    while (bytes_ > max_bytes_) forget(entries_.begin());
  }

  [[nodiscard]] std::optional<stored_value> find(const key& name, time_point now) const {
    const std::lock_guard hold(lock_);
    const auto found = index_.find(name);
    if (found == index_.end()) return std::nullopt;
    return stored_value{
        .value = found->second->value, .stale = true, .age = now - found->second->seen};
  }

 private:
  struct entry {
    key name;
    std::optional<std::string> value;
    time_point seen;
    std::uint64_t bytes = 0;
  };

  void forget(std::list<entry>::iterator position) {
    bytes_ -= position->bytes;
    index_.erase(position->name);
    entries_.erase(position);
  }

  const std::uint64_t max_bytes_;
  mutable std::mutex lock_;  // because each read and write of the store passes it, on its own thread
  std::list<entry> entries_;  // the oldest first
  std::map<key, std::list<entry>::iterator> index_;
  std::uint64_t bytes_ = 0;
};

}  // namespace troupe::store
