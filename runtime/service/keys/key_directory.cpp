#include "runtime/service/keys/key_directory.hpp"

#include "runtime/service/keys/key_names.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

constexpr std::size_t min_buckets = 8;

}  // namespace

// A cell without references is about to remove itself, and may have a successor of its name already.
inline std::shared_ptr<entity_cell> key_directory::shard::find(const std::string& name,
                                                               std::uint32_t hash) {
  for (entity_cell* cell = size == 0 ? nullptr : bucket(hash); cell != nullptr;
       cell = cell->next_in_bucket) {
    if (cell->hash != hash || cell->name != name) continue;
    if (std::shared_ptr<entity_cell> alive = cell->weak_from_this().lock()) return alive;
  }
  return nullptr;
}

[[gnu::noinline]] void key_directory::shard::resize(std::size_t count) {
  for (entity_cell* cell : std::exchange(buckets, std::vector<entity_cell*>(count))) {
    while (cell != nullptr) {
      entity_cell& moved = *std::exchange(cell, cell->next_in_bucket);
      moved.next_in_bucket = std::exchange(bucket(moved.hash), &moved);
    }
  }
}

inline void key_directory::link(shard& part, entity_cell& cell) {
  if (part.size == 0) part.owner = keys_.shared_from_this();
  if (part.size == part.buckets.size()) part.resize(std::max(min_buckets, 2 * part.size));
  ++part.size;
  cell.next_in_bucket = std::exchange(part.bucket(cell.hash), &cell);
}

std::shared_ptr<entity_cell> key_directory::find(const std::string& name) const {
  const std::uint32_t hash = hash_of_key(name);
  shard& part = shard_of(hash);
  const std::lock_guard hold(part.lock);
  return part.find(name, hash);
}

std::shared_ptr<entity_cell> key_directory::find_or_add(std::string&& name) {
  const std::uint32_t hash = hash_of_key(name);
  shard& part = shard_of(hash);
  std::shared_ptr<entity_cell> cell;
  const std::lock_guard hold(part.lock);
  cell = part.find(name, hash);
  if (cell) return cell;
  cell = keys_.supervisor().closed_cell(name, hash);
  if (!cell) cell = std::make_shared<entity_cell>(keys_, std::move(name), hash);
  link(part, *cell);
  return cell;
}

std::shared_ptr<entity_cell> key_directory::add_new(std::string&& name) {
  const std::uint32_t hash = hash_of_key(name);
  if (!keys_.setup().runners.make) return find_or_add(std::move(name));
  auto cell = std::make_shared<entity_cell>(keys_, std::move(name), hash);
  cell->is_new = true;
  add(*cell);
  return cell;
}

void key_directory::add(entity_cell& cell) {
  shard& part = shard_of(cell.hash);
  const std::lock_guard hold(part.lock);
  link(part, cell);
}

void key_directory::forget(entity_cell& cell) {
  constexpr std::size_t max_sparse_buckets = 1024;
  shard& part = shard_of(cell.hash);
  std::shared_ptr<local_keys> owner;
  const std::lock_guard hold(part.lock);
  entity_cell** position = part.size == 0 ? nullptr : &part.bucket(cell.hash);
  while (position != nullptr && *position != &cell)
    position = *position == nullptr ? nullptr : &(*position)->next_in_bucket;
  if (position == nullptr) return;  // There was no memory to link it.
  *position = cell.next_in_bucket;
  if (--part.size == 0) owner.swap(part.owner);
  if (part.buckets.size() > std::max(max_sparse_buckets, 16 * part.size))
    part.resize(part.buckets.size() / 4);
}

void key_directory::for_each(std::uint32_t slice, std::uint32_t slices,
                             const std::function<void(entity_cell&)>& visit) const {
  for (std::size_t index = slice % shards_.size(); index < shards_.size(); index += slices) {
    shard& part = shards_[index];
    std::vector<std::shared_ptr<entity_cell>> cells;
    std::unique_lock hold(part.lock);
    const std::size_t step =
        std::max<std::size_t>(std::min<std::size_t>(slices >> shard_bits, part.buckets.size()), 1);
    cells.reserve(part.size / step);
    for (std::size_t bucket = (slice >> shard_bits) % step; bucket < part.buckets.size();
         bucket += step) {
      for (entity_cell* cell = part.buckets[bucket]; cell != nullptr; cell = cell->next_in_bucket) {
        if ((cell->hash & (slices - 1)) == slice) cells.push_back(cell->weak_from_this().lock());
      }
    }
    hold.unlock();
    for (const std::shared_ptr<entity_cell>& cell : cells) {
      if (cell) visit(*cell);
    }
  }
}

}  // namespace troupe::detail
