#pragma once

#include <array>
#include <functional>

#include "runtime/service/keys/key_cell.hpp"

namespace troupe::detail {

/// Finds the cells of one service by their names. It owns none: each removes itself when its last reference goes.
/// While it has any, it keeps their `local_keys` alive, so that cells share no count of references.
///
/// Thread-safe. It has shards, whose locks are taken before no other.
class key_directory {
 public:
  explicit key_directory(local_keys& keys) noexcept : keys_(keys) {}

  /// Null if nothing refers to this key.
  [[nodiscard]] std::shared_ptr<entity_cell> find(const std::string& name) const;
  [[nodiscard]] std::shared_ptr<entity_cell> find_or_add(std::string&& name);
  /// For a name that was never used.
  [[nodiscard]] std::shared_ptr<entity_cell> add_new(std::string&& name);
  void add(entity_cell& cell);
  /// For the destructor of a cell. The keys may be gone when it returns.
  void forget(entity_cell& cell);

  /// Visits each cell that is there all the time, and holds no lock meanwhile.
  void for_each(const std::function<void(entity_cell&)>& visit) const { for_each(0, 1, visit); }
  /// The same for those whose hash leaves the remainder `slice`. `slices` is a power of two.
  void for_each(std::uint32_t slice, std::uint32_t slices,
                const std::function<void(entity_cell&)>& visit) const;

 private:
  static constexpr unsigned shard_bits = 6;

  struct alignas(cache_line_bytes) shard {
    [[nodiscard]] entity_cell*& bucket(std::uint32_t hash) noexcept {
      return buckets[(hash >> shard_bits) & (buckets.size() - 1)];
    }
    [[nodiscard]] std::shared_ptr<entity_cell> find(const std::string& name, std::uint32_t hash);
    void resize(std::size_t count);

    spin_lock lock;
    std::size_t size = 0;
    std::vector<entity_cell*> buckets;  // empty, or a power of two
    std::shared_ptr<local_keys> owner;
  };

  [[nodiscard]] shard& shard_of(std::uint32_t hash) const noexcept {
    return shards_[hash % shards_.size()];
  }
  /// Needs the lock of the shard.
  void link(shard& part, entity_cell& cell);

  local_keys& keys_;
  mutable std::array<shard, 1U << shard_bits> shards_;
};

}  // namespace troupe::detail
