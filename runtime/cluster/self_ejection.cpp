#include "runtime/cluster/self_ejection.hpp"

#include <algorithm>

#include "actors/cluster/replies.hpp"
#include "actors/cluster/service_directory.hpp"
#include "actors/cluster/store_watch.hpp"

namespace troupe::cluster {

self_ejection::watched_call self_ejection::record_start(const wire::Call& call) {
  ++open_calls_;
  ++last_serial_;
  return {.subject = is_keyed(offer_) ? stable_hash(call.key()) : last_serial_,
          .serial = last_serial_,
          .counts_failure = !call.repeated() && call.version().empty()};
}

void self_ejection::record_end(const watched_call& call, const wire::Reply& reply) {
  --open_calls_;
  if (call.serial <= last_early_serial_) --open_early_calls_;
  if (is_ejected_) return;
  if (reply.error_code().empty()) {
    failures_.clear();
    report_end_ = {};
    return;
  }
  if (!call.counts_failure || reply.misrouted() || reply.passed_on() ||
      evidence_in(error_in(reply)) != call_outcome::failed)
    return;
  if (context_.now - last_failure_ >= memory_time) failures_.clear();
  last_failure_ = context_.now;
  if (failures_.size() < min_failures) {
    failures_.insert(call.subject);
    last_early_serial_ = last_serial_;
    open_early_calls_ = open_calls_;
    alone_since_ = context_.now;
  }
  if (failures_.size() == min_failures) report_end_ = context_.now + memory_time;
}

bool self_ejection::review() {
  const time_point now = context_.now;
  if (is_ejected_) {
    is_ejected_ = now < rest_end_ && has_relief();
    return !is_ejected_;
  }
  if (failures_.size() < min_failures) return false;
  if (!has_relief()) alone_since_ = now;
  if (open_early_calls_ > 0 || last_failure_ - alone_since_ < witness_intervals * context_.interval)
    return false;
  if (now - rest_end_ >= memory_time) rest_ = {};
  rest_ = std::clamp(2 * rest_, first_rest, memory_time);
  rest_end_ = now + rest_;
  failures_.clear();
  is_ejected_ = true;
  return true;
}

// Whether another member could take the state, and none fails as well. Older releases send no report.
bool self_ejection::has_relief() const {
  bool is_found = false;
  for (const auto& [name, node] : members_.table().all()) {
    const auto& offers = node.record.offers();
    const auto offer = std::ranges::find(offers, offer_.service(), &wire::Offer::service);
    if (node.is_gone() || offer == offers.end()) continue;
    // While an upgrade changes the service, a part of its state may be outside the store.
    if (offer->kind() != offer_.kind() || offer->signature() != offer_.signature() ||
        offer->empties_memory())
      return false;
    if (node.is_self || !node.link) continue;
    const auto& reports = node.link->heartbeat.service_loads();
    const auto report = std::ranges::find(reports, offer_.service(), &wire::ServiceLoad::service);
    if (report == reports.end()) continue;
    if (report->failing()) return false;
    is_found |=
        node.is_reachable() && !node.record.draining() && reaches_shared_store(node, members_);
  }
  return is_found;
}

}  // namespace troupe::cluster
