#include "actors/cluster/entities/watch_search.hpp"

#include <troupe/ids.hpp>
#include <troupe/result.hpp>
#include <troupe/support/mix.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "actors/cluster/cluster_context.hpp"
#include "actors/cluster/entities/key_rows.hpp"
#include "actors/cluster/entities/stored_keys.hpp"
#include "actors/cluster/membership/service_directory.hpp"
#include "messages/cluster.pb.h"

namespace troupe::cluster {
namespace {

constexpr duration short_watch_search_pause = std::chrono::seconds(30);
constexpr duration long_watch_search_pause = std::chrono::minutes(10);
constexpr duration max_page_pause = std::chrono::minutes(1);

}  // namespace

void watch_search::repeat_soon() {
  next_search_ = std::min(next_search_, parts_.context.now + short_watch_search_pause);
}

bool watch_search::review_services() {
  std::uint64_t owners = mix(parts_.context.store_generation, parts_.members.evictions());
  bool has_stored_keys = false;
  for (const wire::Offer& offer : parts_.members.self().record.offers()) {
    stored_keys* const keys = incoming_.keys_in_store(offer.service());
    const service_placement* const placement =
        keys == nullptr ? nullptr : parts_.directory.find(offer.service());
    if (placement == nullptr) continue;
    has_stored_keys = true;
    owners = mix(owners, placement->hash);
    if (keys->take_doubt_of_watches()) repeat_soon();
  }
  if (std::exchange(owners_, owners) != owners) {
    next_search_ = {};
    follows_change_ = true;
  }
  return has_stored_keys;
}

void watch_search::tick() {
  const time_point now = parts_.context.now;
  if (parts_.context.services.actors() == nullptr || !review_services() || now < next_page_ ||
      parts_.members.check_writing())
    return;
  if (!cursor_ && now >= next_search_) {
    next_search_ = now + long_watch_search_pause;
    if (std::exchange(follows_change_, false)) repeat_soon();
    cursor_.emplace();
  }
  if (cursor_) read_page();
}

// The store counts and reports its own failures.
void watch_search::read_page() {
  next_page_ = time_point::max();
  const auto receive = [this](const result<store_response>& page) {
    pause_ = page ? duration{0}
                  : std::clamp<duration>(2 * pause_, std::chrono::seconds(1), max_page_pause);
    next_page_ = parts_.context.now + pause_;
    if (!page) return;
    for (const std::string& row : page->watches) add(row);
    cursor_ = page->value;
    if (cursor_) read_page();
  };
  parts_.context.store.execute(
      {.kind = store_request::action::find_watches, .value = cursor_.value_or("")}, receive);
}

void watch_search::add(const std::string& row) {
  result<wire::Watch> watch = decode_watch(row);
  if (!watch) return parts_.context.log.warn("watch_unreadable", {{"reason", watch.error().text}});
  const stored_keys* const keys = incoming_.keys_in_store(watch->watcher().service());
  if (keys == nullptr || !keys->owns(watch->watcher().key())) return;
  if (!restore_(*std::move(watch))) repeat_soon();
}

}  // namespace troupe::cluster
