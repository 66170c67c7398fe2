#include "actors/cluster/entities/singleton.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster {

void singleton::tick() {
  using action = store_request::action;
  const auto& self = parts_.members.self().record;
  const auto problem = parts_.members.check_writing();
  if (fencing_ != 0 && (problem || !is_active()))
    stop(problem ? problem.text : "it was not renewed in time");
  // Before the stores were compared, each node might be granted the lease by a store of its own.
  if (problem || self.store_id().empty() || self.store_id() != parts_.members.store_id()) return;
  if (should_give_up()) {
    if (fencing_ == 0) return;
    const auto fencing = fencing_;
    stop("this node gives it up");
    return request(action::release, fencing);
  }
  if (open_requests_ > 0 || parts_.context.now < next_request_) return;
  if (fencing_ != 0) return request(action::renew, fencing_);
  if (!hears_owner()) request(action::acquire, 0);
}

// A node that drains keeps the singleton for as long as no other could run it.
bool singleton::should_give_up() const {
  if (parts_.members.self().record.leaving() || parts_.directory.own_offer(service_) == nullptr)
    return true;
  return parts_.members.self().record.draining() &&
         std::ranges::any_of(parts_.directory.find(service_)->providers,
                             [&](const provider& other) {
                               return other.node->is_up() &&
                                      other.node->record.store_id() == parts_.members.store_id() &&
                                      !other.node->record.draining();
                             });
}

bool singleton::hears_owner() const {
  return std::ranges::any_of(parts_.directory.find(service_)->providers, [](const provider& other) {
    return !other.node->is_self && other.node->is_reachable() && !other.offer->standby();
  });
}

void singleton::request(store_request::action kind, std::uint64_t fencing) {
  auto& context = parts_.context;
  const auto lease_time = context.settings.lease_time;
  ++open_requests_;
  next_request_ =
      context.now +
      (fencing != 0 ? lease_time / 5 : context.random.between(lease_time / 20, lease_time / 10));
  context.store.execute(
      {.kind = kind, .lease = service_, .fencing = fencing},
      [this, fencing,
       valid_until = context.now + lease_time * 9 / 10](const result<store_response>& response) {
        --open_requests_;
        if (fencing != fencing_) return;  // The singleton has stopped since.
        if (response && parts_.context.now < valid_until && !parts_.members.check_writing()) {
          activate(response->fencing, valid_until);
        } else if (!response && response.error().code == errc::fenced && fencing_ != 0) {
          stop(response.error().text);
        }
      });
}

void singleton::activate(std::uint64_t fencing, time_point valid_until) {
  auto& context = parts_.context;
  valid_until_ = valid_until;
  context.services.set_lease(service_, fencing, valid_until);
  if (std::exchange(fencing_, fencing) != 0) return;
  context.count(event::lease_acquired);
  context.log.info("lease_acquired", {{"lease", service_}, {"fencing", std::to_string(fencing)}});
  parts_.directory.update_own_offer(service_, [](wire::Offer& offer) { offer.set_standby(false); });
}

void singleton::stop(const std::string& reason) {
  auto& context = parts_.context;
  fencing_ = 0;
  context.services.set_lease(service_, 0, {});
  context.count(event::lease_lost);
  context.log.info("lease_ended", {{"lease", service_}, {"reason", reason}});
  parts_.directory.update_own_offer(service_, [](wire::Offer& offer) { offer.set_standby(true); });
}

}  // namespace troupe::cluster
