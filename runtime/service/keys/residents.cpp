#include "runtime/service/keys/residents.hpp"

#include <atomic>
#include <cstddef>
#include <mutex>
#include <span>
#include <utility>
#include <vector>

#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

void free_evicted(const std::vector<entity_cell*>& cells) {
  for (entity_cell* const cell : cells) {
    cell->lock.lock();
    cell->keys().turns().leave_evicted(*cell);
  }
}

}  // namespace

[[gnu::noinline]] void residence::advance(state later) noexcept {
  const state before = status();
  if (before >= later) return;
  reached.store(later, std::memory_order_relaxed);
  if (before == state::open) owner->note_change(*this);
}

void residents::note_change(residence& home) noexcept {
  home.next = changed_.load(std::memory_order_relaxed);
  while (!changed_.compare_exchange_weak(home.next, &home, std::memory_order_release,
                                         std::memory_order_relaxed)) {
  }
}

[[gnu::noinline]] bool residents::withdraw_last() noexcept {
  const optional_lock hold(lock_, has_siblings_);
  entry& last = queue_[(tail_.load(std::memory_order_relaxed) - 1) % capacity];
  --last.home->messages;
  return std::exchange(last.message, nullptr) != nullptr;
}

residence& residents::prepare(entity_cell& cell, lane& runner) noexcept {
  residence& home = spare_ != nullptr ? *spare_ : homes_[count()];
  home.cell = &cell;
  home.object = static_cast<any_keyed_worker*>(cell.worker.get());
  home.runner = &runner;
  home.owner = this;
  home.messages = 0;
  return home;
}

// `rescue` reads the count first, so it sees either all messages of this residence, or ignores them.
void residents::admit(residence& home) noexcept {
  const bool is_open = home.cell->mailbox.first() == nullptr;
  home.reached.store(is_open ? residence::state::open : residence::state::closed,
                     std::memory_order_relaxed);
  home.cell->lock.set_home(&home, is_open);
  if (spare_ == nullptr) return count_.store(count() + 1, std::memory_order_release);
  spare_ = home.next;
}

void residents::pause() noexcept {
  const optional_lock hold(lock_, has_siblings_);
  current_ = nullptr;
}

template <class Test>
void residents::collect(const Test& leaves) noexcept {
  const std::size_t tail = tail_.load(std::memory_order_acquire);
  for (std::size_t index = head_.load(std::memory_order_relaxed); index != tail; ++index) {
    entry& each = queue_[index % capacity];
    if (!leaves(each.home) || each.message == nullptr) continue;
    each.message->next = each.home->returned;
    each.home->returned = std::exchange(each.message, nullptr);
  }
}

entity_cell& residents::vacate(residence& home, time_point now) noexcept {
  entity_cell& cell = *std::exchange(home.cell, nullptr);
  cell.lock.lock_quietly();
  cell.lock.set_home(nullptr, false);
  cell.used = now;
  while (key_message* const latest = home.returned) {
    home.returned = latest->next;
    cell.keys().turns().put_back(cell, *latest);
  }
  return cell;
}

[[gnu::noinline]] void residents::evict(residence& home, time_point now) {
  entity_cell* cell = nullptr;
  {
    const optional_lock hold(lock_, has_siblings_);
    if (home.cell == nullptr) return;
    if (home.messages > 0) collect([&](const residence* each) { return each == &home; });
    cell = &vacate(home, now);
  }
  cell->keys().turns().leave_evicted(*cell);
}

entity_cell& residents::depart(entry& only, time_point now) noexcept {
  const optional_lock hold(lock_, has_siblings_);
  pop(only);
  entity_cell& cell = *std::exchange(only.home->cell, nullptr);
  cell.lock.lock_quietly();
  cell.lock.set_home(nullptr, false);
  cell.used = now;
  cell.lock.unlock();
  // An open one is in no list. With siblings, `rescue` might read it while it is prepared again.
  if (!has_siblings_ && only.home->status() == residence::state::open)
    only.home->next = std::exchange(spare_, only.home);
  return cell;
}

[[gnu::noinline]] void residents::evict_changed(time_point now) {
  for (residence* home = changed_.exchange(nullptr, std::memory_order_acquire); home != nullptr;
       home = home->next) {
    if (home->messages == 0 || home->status() == residence::state::recalled) evict(*home, now);
  }
}

std::vector<entity_cell*> residents::vacate_all_but(const residence* spared, time_point now) {
  const std::span homes(homes_.data(), count_.load(std::memory_order_acquire));
  std::vector<entity_cell*> cells;
  cells.reserve(homes.size());
  const auto leaves = [&](const residence* home) {
    return home != spared && home < std::to_address(homes.end()) && home->cell != nullptr;
  };
  collect(leaves);
  for (residence& home : homes) {
    if (leaves(&home)) cells.emplace_back(&vacate(home, now))->lock.unlock();
  }
  return cells;
}

[[gnu::noinline]] void residents::evict_all(time_point now) {
  if (count() == 0) return;
  std::vector<entity_cell*> cells;
  {
    const optional_lock hold(lock_, has_siblings_);
    cells = vacate_all_but(nullptr, now);
    head_.store(tail_.load(std::memory_order_relaxed), std::memory_order_relaxed);
    popped_ = 0;
    spare_ = nullptr;
    count_.store(0, std::memory_order_relaxed);
    changed_.store(nullptr, std::memory_order_relaxed);
  }
  free_evicted(cells);
}

void residents::rescue(time_point now) {
  std::unique_lock hold(lock_);
  const std::vector<entity_cell*> cells = vacate_all_but(current_, now);
  hold.unlock();
  free_evicted(cells);
}

}  // namespace troupe::detail
