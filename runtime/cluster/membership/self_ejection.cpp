#include "runtime/cluster/membership/self_ejection.hpp"

#include <algorithm>

#include "actors/cluster/calls/replies.hpp"
#include "actors/cluster/membership/service_directory.hpp"
#include "actors/cluster/membership/store_watch.hpp"

namespace troupe::cluster {
namespace {

// While an upgrade changes the service, a part of its state may be outside the store.
bool is_being_changed(const wire::Offer& own, const wire::Offer& other) {
  return other.kind() != own.kind() || other.signature() != own.signature() ||
         other.empties_memory();
}

const wire::ServiceLoad* report_of(const member& node, const std::string& service) {
  if (node.is_self || !node.link) return nullptr;
  const auto& reports = node.link->heartbeat.service_loads();
  const auto report = std::ranges::find(reports, service, &wire::ServiceLoad::service);
  return report == reports.end() ? nullptr : &*report;
}

bool can_take_state(const member& node, bool is_in_store, const membership& members) {
  return node.is_reachable() && !node.record.draining() &&
         (is_in_store ? reaches_shared_store(node, members) : node.is_up());
}

}  // namespace

self_ejection::watched_call self_ejection::record_start(const wire::Call& call) {
  ++open_calls_;
  ++last_serial_;
  return {.serial = last_serial_, .counts_failure = !call.repeated() && call.version().empty()};
}

void self_ejection::record_end(const watched_call& call, const wire::Reply& reply) {
  --open_calls_;
  if (call.serial <= last_early_serial_) --open_early_calls_;
  if (reply.error_code().empty()) return record_success();
  if (call.counts_failure && !reply.misrouted() && !reply.passed_on() &&
      evidence_in(error_in(reply)) == call_outcome::failed)
    record_failure(call.serial);
}

void self_ejection::record_success() {
  if (is_ejected_) return;
  failures_.clear();
  report_end_ = {};
}

void self_ejection::record_failure(std::uint64_t subject) {
  if (is_ejected_) return;
  if (context_.now - last_failure_ >= memory_time) failures_.clear();
  last_failure_ = context_.now;
  if (failures_.size() < min_failures) {
    failures_.insert(subject);
    last_early_serial_ = last_serial_;
    open_early_calls_ = is_keyed(offer_) ? UINT64_MAX : open_calls_;
    failing_since_ = alone_since_ = context_.now;
  }
  if (failures_.size() == min_failures) report_end_ = context_.now + memory_time;
}

bool self_ejection::has_failed_alone() const {
  return failures_.size() == min_failures &&
         last_failure_ - alone_since_ >= witness_intervals * context_.interval;
}

std::optional<time_point> self_ejection::ask_for_early_calls() {
  if (is_ejected_ || open_early_calls_ == 0 || context_.now < next_question_ || !has_failed_alone())
    return std::nullopt;
  next_question_ = time_point::max();
  return failing_since_;
}

void self_ejection::set_early_calls(time_point failing_since, std::uint64_t count) {
  next_question_ = context_.now + witness_intervals * context_.interval;
  if (failing_since == failing_since_) open_early_calls_ = count;
}

bool self_ejection::review() {
  const time_point now = context_.now;
  if (is_ejected_) {
    is_ejected_ = now < rest_end_ && has_relief();
    return !is_ejected_;
  }
  if (failures_.size() < min_failures) return false;
  if (!has_relief()) alone_since_ = now;
  if (open_early_calls_ > 0 || !has_failed_alone()) return false;
  if (now - rest_end_ >= memory_time) rest_ = {};
  rest_ = std::clamp(2 * rest_, first_rest, memory_time);
  rest_end_ = now + rest_;
  failures_.clear();
  is_ejected_ = true;
  return true;
}

// Whether another member could take the state, and none fails as well.
bool self_ejection::has_relief() const {
  const bool is_in_store = needs_shared_store(offer_);
  bool is_found = false;
  for (const auto& [name, node] : members_.table().all()) {
    const auto& offers = node.record.offers();
    const auto offer = std::ranges::find(offers, offer_.service(), &wire::Offer::service);
    if (node.is_gone() || offer == offers.end()) continue;
    if (is_being_changed(offer_, *offer)) return false;
    const wire::ServiceLoad* const report = report_of(node, offer_.service());
    if (report == nullptr) continue;
    if (report->failing()) return false;
    is_found |= can_take_state(node, is_in_store, members_);
  }
  return is_found;
}

}  // namespace troupe::cluster
