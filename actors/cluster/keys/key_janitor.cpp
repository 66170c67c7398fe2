#include "actors/cluster/keys/key_janitor.hpp"

#include <troupe/resilience/retry_backoff.hpp>

#include <set>
#include <utility>

#include "actors/cluster/store_watch.hpp"

namespace troupe::cluster {
namespace {

std::set<std::string> stored_services_of(const wire::Member& record) {
  std::set<std::string> names;
  for (const wire::Offer& offer : record.offers()) {
    if (offer.kind() == wire::Offer::KEYED_IN_STORE) names.insert(offer.service());
  }
  return names;
}

}  // namespace

bool key_janitor::has_older_member() {
  member_table& table = parts_.members.table();
  if (std::exchange(members_version_, table.version()) == table.version() && !has_older_member_)
    return false;
  return has_older_member_ = has_member_without(&wire::Offer::knows_backlogs);
}

bool key_janitor::has_member_without(bool (wire::Offer::*ability)() const) const {
  const auto lacks_it = [ability](const wire::Offer& offer) {
    return offer.kind() == wire::Offer::KEYED_IN_STORE && !(offer.*ability)();
  };
  return std::ranges::any_of(parts_.members.table().all(), [&](const auto& named) {
    return std::ranges::any_of(named.second.record.offers(), lacks_it);
  });
}

void key_janitor::tick() {
  if (parts_.context.now < next_run_ || parts_.members.check_writing() ||
      !reaches_shared_store(parts_.members.self(), parts_.members))
    return;
  const bool needs_value_indexes = has_member_without(&wire::Offer::knows_tag_column);
  if (has_value_indexes_ != needs_value_indexes) return build_indexes(needs_value_indexes);
  sweep();
}

void key_janitor::build_indexes(bool keeps_value_indexes) {
  next_run_ = time_point::max();
  parts_.context.store.execute(
      {.kind = store_request::action::build_indexes, .keeps_value_indexes = keeps_value_indexes},
      [this, keeps_value_indexes](const result<store_response>& response) {
        if (response && !response->has_more) has_value_indexes_ = keeps_value_indexes;
        if (response && response->value)
          parts_.context.log.info("key_indexes_outdated", {{"remedy", *response->value}});
        if (!response && ++failed_builds_ > 1)
          parts_.context.log.warn(
              "key_indexes_missing",
              {{"reason", response.error().text}, {"remedy", "run `troupe store migrate`"}});
        next_run_ = parts_.context.now +
                    resilience::exponential_backoff(sweep_period, std::chrono::hours(1),
                                                    response ? 1 : failed_builds_);
      });
}

void key_janitor::sweep() {
  next_run_ = parts_.context.now + sweep_period;
  if (parts_.members.check_writing() || has_older_member()) return;
  std::set<std::string> services;
  for (const auto& [name, node] : parts_.members.table().all()) {
    if (!reaches_shared_store(node, parts_.members)) continue;
    std::set<std::string> offered = stored_services_of(node.record);
    if (!offered.empty() && name < parts_.members.self().name()) return;
    services.merge(offered);
  }
  next_run_ = time_point::max();
  const auto swept = [this](const result<store_response>& response) {
    next_run_ = parts_.context.now + sweep_period;
    if (!response)
      return parts_.context.log.warn("key_sweep_failed", {{"reason", response.error().text}});
    cursor_ = response->value.value_or("");
    if (response->has_more) sweep();
  };
  parts_.context.store.execute(
      {.kind = store_request::action::sweep_keys,
       .value = cursor_,
       .names = {services.begin(), services.end()},
       .time_ms = (parts_.context.now.time_since_epoch() + parts_.context.clock.cautious_offset()) /
                  std::chrono::milliseconds(1)},
      swept);
}

}  // namespace troupe::cluster
