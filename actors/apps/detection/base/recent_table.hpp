#pragma once

#include <cstring>
#include <utility>
#include <vector>

#include <troupe/support/mix.hpp>
#include "actors/apps/detection/base/address.hpp"
#include "actors/apps/detection/base/table_memory.hpp"

namespace troupe::detection {

[[nodiscard]] inline std::uint64_t fold_key(std::uint64_t key, std::uint64_t part) {
  return mix(key ^ part);
}
[[nodiscard]] inline std::uint64_t fold_key(std::uint64_t key, const address& host) {
  std::array<std::uint64_t, 2> words{};
  std::memcpy(words.data(), host.bytes.data(), sizeof words);
  return mix(mix(key ^ words[0]) ^ words[1]);
}

/// Hashes addresses and numbers into the key of a table. The salt is an address in memory, which the
/// loader chooses at random, so that senders cannot aim at one bucket. No result depends on it.
template <class... Parts>
[[nodiscard]] std::uint64_t table_key(const Parts&... parts) {
  static constexpr char salt = 0;
  std::uint64_t key = mix(reinterpret_cast<std::uintptr_t>(&salt));
  ((key = fold_key(key, parts)), ...);
  return key;
}

/// A bounded hash table that keeps its entries in the order of their last `touch`, and drops the oldest
/// when it is full. Its links are indices, since a million flows must fit into little memory.
/// References stay valid until their entry is dropped.
template <class Value>
class recent_table {
 public:
  explicit recent_table(std::size_t capacity) : capacity_(std::max<std::size_t>(capacity, 1)) {}

  [[nodiscard]] Value* find(std::uint64_t key) {
    const std::uint32_t index = slots_[place_of(key)].index;
    return index == 0 ? nullptr : &nodes_[index].value;
  }

  /// Begins to fetch from memory what a look-up of `key` reads first.
  void prefetch(std::uint64_t key) const { __builtin_prefetch(&slots_[wrapped(tag_of(key))]); }

  /// Finds or adds an entry, and makes it the newest.
  Value& touch(std::uint64_t key) {
    std::uint32_t index = slots_[place_of(key)].index;
    if (index != 0) unlink(index);
    if (index == 0) index = insert(key);
    node& entry = nodes_[index];
    entry.older = nodes_[0].older;
    entry.newer = 0;
    nodes_[entry.older].newer = index;
    nodes_[0].older = index;
    return entry.value;
  }

  void erase(std::uint64_t key) {
    const std::size_t place = place_of(key);
    const std::uint32_t index = slots_[place].index;
    if (index == 0) return;
    vacate(place);
    unlink(index);
    nodes_[index] = {.newer = free_};
    free_ = index;
    --size_;
  }

  template <class Predicate>
  void erase_if(const Predicate& is_unwanted) {
    for (std::uint32_t index = nodes_[0].newer; index != 0;) {
      node& entry = nodes_[index];
      index = entry.newer;
      if (is_unwanted(entry.value)) erase(entry.key);
    }
  }

  /// Returns null if the table is empty.
  [[nodiscard]] Value* oldest() { return size_ == 0 ? nullptr : &nodes_[nodes_[0].newer].value; }
  [[nodiscard]] std::uint64_t oldest_key() { return nodes_[nodes_[0].newer].key; }
  [[nodiscard]] bool is_full() const { return size_ == capacity_; }
  [[nodiscard]] std::uint64_t evicted() const { return evicted_; }

  /// Calls `visit(key, value)` from the oldest entry to the newest.
  template <class Visitor>
  void for_each(const Visitor& visit) const {
    for (std::uint32_t index = nodes_[0].newer; index != 0; index = nodes_[index].newer)
      visit(nodes_[index].key, nodes_[index].value);
  }

 private:
  struct node {
    std::uint64_t key = 0;
    std::uint32_t older = 0;
    std::uint32_t newer = 0;  // or the next among the free nodes
    Value value = {};
  };
  // Slots are probed in a row, and at most half are used. The tag spares the visits to other keys' nodes.
  struct slot {
    std::uint32_t tag = 0;
    std::uint32_t index = 0;  // 0 means empty
  };

  // Not every key is a hash.
  [[nodiscard]] static std::uint32_t tag_of(std::uint64_t key) {
    return static_cast<std::uint32_t>(key * 0x9e3779b97f4a7c15U >> 32U);
  }
  [[nodiscard]] std::size_t wrapped(std::size_t place) const { return place & (slots_.size() - 1); }

  /// Returns the place of the key's slot, or else of an empty one.
  [[nodiscard]] std::size_t place_of(std::uint64_t key) const {
    const std::uint32_t tag = tag_of(key);
    for (std::size_t place = wrapped(tag);; place = wrapped(place + 1)) {
      const slot& each = slots_[place];
      if (each.index == 0 || (each.tag == tag && nodes_[each.index].key == key)) return place;
    }
  }

  void occupy(slot added) {
    std::size_t place = wrapped(added.tag);
    while (slots_[place].index != 0) place = wrapped(place + 1);
    slots_[place] = added;
  }

  /// Moves later slots into the gap if their probes pass it.
  void vacate(std::size_t gap) {
    for (std::size_t next = wrapped(gap + 1); slots_[next].index != 0; next = wrapped(next + 1)) {
      if (wrapped(next - slots_[next].tag) < wrapped(next - gap)) continue;
      slots_[gap] = slots_[next];
      gap = next;
    }
    slots_[gap] = {};
  }

  void unlink(std::uint32_t index) {
    const node& entry = nodes_[index];
    nodes_[entry.older].newer = entry.newer;
    nodes_[entry.newer].older = entry.older;
  }

  void evict() {
    erase(oldest_key());
    ++evicted_;
    // A table that is full stays so, and the next eviction needs these.
    const node& next = nodes_[nodes_[0].newer];
    prefetch(next.key);
    __builtin_prefetch(&nodes_[next.newer]);
  }

  std::uint32_t insert(std::uint64_t key) {
    if (is_full()) evict();
    if (2 * ++size_ > slots_.size()) {
      const auto earlier = std::exchange(slots_, table_vector<slot>(2 * slots_.size()));
      for (const slot& each : earlier)
        if (each.index != 0) occupy(each);
    }
    if (free_ == 0) free_ = nodes_.grow();
    const std::uint32_t index = std::exchange(free_, nodes_[free_].newer);
    nodes_[index].key = key;
    occupy({tag_of(key), index});
    return index;
  }

  std::size_t capacity_;
  std::size_t size_ = 0;
  std::uint64_t evicted_ = 0;
  std::uint32_t free_ = 0;
  stable_array<node> nodes_;  // Node 0 joins both ends of the order.
  table_vector<slot> slots_ = table_vector<slot>(16);
};

}  // namespace troupe::detection
