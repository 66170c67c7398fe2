#include "actors/cluster/entities/key_janitor.hpp"

#include <troupe/resilience/retry_backoff.hpp>

#include <set>

#include "actors/cluster/membership/store_watch.hpp"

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

void key_janitor::tick() {
  if (parts_.context.now < next_run_ || parts_.members.check_writing() ||
      !reaches_shared_store(parts_.members.self(), parts_.members))
    return;
  has_indexes_ ? sweep() : build_indexes();
}

void key_janitor::build_indexes() {
  next_run_ = time_point::max();
  parts_.context.store.execute(
      {.kind = store_request::action::build_indexes},
      [this](const result<store_response>& response) {
        has_indexes_ = response && !response->has_more;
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
  if (parts_.members.check_writing()) return;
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
