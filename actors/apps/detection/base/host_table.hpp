#pragma once

#include "actors/apps/detection/base/recent_table.hpp"

namespace troupe::detection {

/// A `recent_table` whose entries can be found by their hosts, for an export or an erasure. It keeps 32
/// bits of each host's `table_key`, and no address.
template <class Value>
class host_table {
 public:
  explicit host_table(std::size_t capacity) : entries_(capacity) {}

  Value& touch(std::uint64_t key, std::uint64_t host_key, std::uint64_t peer_key) {
    entry& found = entries_.touch(key);
    found.hosts = {static_cast<std::uint32_t>(host_key), static_cast<std::uint32_t>(peer_key)};
    return found.value;
  }
  Value& touch(std::uint64_t key, std::uint64_t host_key) { return touch(key, host_key, host_key); }
  [[nodiscard]] Value* find(std::uint64_t key) {
    entry* found = entries_.find(key);
    return found == nullptr ? nullptr : &found->value;
  }

  void prefetch(std::uint64_t key) const { entries_.prefetch(key); }

  /// Goes from the oldest entry to the newest.
  template <class Visitor>
  void for_each(const Visitor& visit) const {
    entries_.for_each([&](std::uint64_t, const entry& each) { visit(each.value); });
  }
  [[nodiscard]] float count(const address& host) const {
    float sum = 0;
    entries_.for_each(
        [&](std::uint64_t, const entry& each) { sum += each.has(host) ? 1.0F : 0.0F; });
    return sum;
  }
  void forget(const host_filter& filter) {
    entries_.erase_if([&](const entry& each) {
      return filter.is_everyone || (filter.host && each.has(*filter.host));
    });
  }
  [[nodiscard]] std::uint64_t evicted() const { return entries_.evicted(); }

 private:
  struct entry {
    [[nodiscard]] bool has(const address& host) const {
      const auto tag = static_cast<std::uint32_t>(table_key(host));
      return hosts[0] == tag || hosts[1] == tag;
    }

    std::array<std::uint32_t, 2> hosts{};
    Value value = {};
  };

  recent_table<entry> entries_;
};

}  // namespace troupe::detection
