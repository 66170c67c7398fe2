#include "actors/cluster/entities/recorded_watches.hpp"

#include <troupe/error.hpp>

#include <cstddef>
#include <string>
#include <utility>

#include "actors/cluster/cluster_context.hpp"
#include "actors/cluster/entities/key_rows.hpp"
#include "messages/cluster.pb.h"
#include "messages/failure_rules.hpp"

namespace troupe::cluster {

recorded_watches::recorded_watches(const key_rows& rows) {
  for (const auto& [name, row] : rows) {
    if (name.starts_with(watch_prefix)) names_.insert(names_.end(), name);
  }
}

void recorded_watches::apply(const wire::Watch& change) {
  if (change.cancels()) return remove(watch_row(change));
  names_.insert(watch_row(change));
  update(change);
}

void recorded_watches::update(const wire::Watch& watch) {
  std::string name = watch_row(watch);
  if (names_.contains(name)) written_.insert_or_assign(std::move(name), encode_watch(watch));
}

void recorded_watches::remove(const std::string& row) {
  if (row.empty()) return;
  for (auto next = names_.lower_bound(row); next != names_.end() && next->starts_with(row);) {
    written_.erase(*next);
    deleted_.push_back(std::move(names_.extract(next++).value()));
  }
}

void recorded_watches::clear() { remove(std::string(watch_prefix)); }

void recorded_watches::save(store_request& write) {
  constexpr std::size_t max_deleted_rows = 8192;  // Each is a parameter of one statement.
  write.rows.merge(std::exchange(written_, {}));
  for (std::size_t count = 0; count < max_deleted_rows && !deleted_.empty(); ++count) {
    write.names.push_back(std::move(deleted_.back()));
    deleted_.pop_back();
  }
}

std::size_t recorded_watches::bytes() const noexcept {
  constexpr std::size_t bytes_per_name = 144;
  return bytes_per_name * names_.size();
}

// A notice that crashes its handler would do so again, and no operator can drop it.
bool ends_watch(const error& outcome) {
  const failure_verdict verdict = verdict_on(outcome);
  return !outcome || verdict.is_final || verdict.is_poison || outcome.code == errc::crashed;
}

}  // namespace troupe::cluster
