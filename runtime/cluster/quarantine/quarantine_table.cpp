#include "runtime/cluster/quarantine/quarantine_table.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::cluster {
namespace {

bool fits_quarantine(const quarantine_entry& entry) {
  return wire::Quarantine::State_IsValid(entry.state()) && entry.ByteSizeLong() <= 1024 &&
         (entry.state() == wire::Quarantine::SUSPECTED) == (entry.fingerprint() == 0) &&
         entry.changed_ms() >= 0 && entry.changed_ms() < INT64_MAX / 2;
}

auto quarantine_rank(const quarantine_entry& entry) {
  return std::tuple(entry.changed_ms(), entry.state(), entry.fingerprint(),
                    std::string_view(entry.service()));
}

}  // namespace

bool quarantine_table::merge(const quarantine_entry& entry) {
  if (!fits_quarantine(entry)) return false;
  const auto is_older = [&](const quarantine_entry& other) {
    return quarantine_rank(other) < quarantine_rank(entry);
  };
  auto replaced = std::ranges::find_if(entries_, [&](const quarantine_entry& other) {
    return other.fingerprint() == entry.fingerprint() && other.service() == entry.service();
  });
  if (replaced == entries_.end() && entries_.size() == max_entries) --replaced;
  if (replaced != entries_.end()) {
    if (!is_older(*replaced)) return false;
    entries_.erase(replaced);
  }
  entries_.insert(std::ranges::find_if(entries_, is_older), entry);
  return true;
}

bool quarantine_table::suspects(const std::string& service, std::int64_t now_ms) const {
  return std::ranges::any_of(entries_, [&](const quarantine_entry& entry) {
    return now_ms < entry.changed_ms() + suspicion_ms &&
           entry.state() != wire::Quarantine::DROPPED && entry.service() == service;
  });
}

bool quarantine_table::holds_requests_of(const std::string& service) const {
  return std::ranges::any_of(entries_, [&](const quarantine_entry& entry) {
    return is_held(entry) && entry.service() == service;
  });
}

const quarantine_entry* quarantine_table::find(std::uint64_t fingerprint,
                                               std::uint64_t identity) const {
  const auto found = std::ranges::find_if(entries_, [&](const quarantine_entry& entry) {
    return (fingerprint != 0 && entry.fingerprint() == fingerprint) ||
           (identity != 0 && entry.identity() == identity);
  });
  return found == entries_.end() ? nullptr : &*found;
}

}  // namespace troupe::cluster
