#include "runtime/cluster/calls/member_outliers.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::cluster {
namespace {

using routing::outlier_detector;
using rank = outlier_detector::rank;

// A slow call takes five times the usual time. So distance alone, below 100 ms, ejects nobody.
constexpr duration min_counted_time = std::chrono::milliseconds(20);

outlier_detector::outcome for_detector(call_outcome evidence) {
  using enum outlier_detector::outcome;
  if (evidence == call_outcome::ignored) return neutral;
  return evidence == call_outcome::failed ? failure : success;
}

}  // namespace

std::string ejection_text(const std::string& name, const std::string& service) {
  return concat({name, " is ejected from '", service, "'"});
}

std::optional<routing::worker_index> member_outliers::siblings::index_of(
    const std::string& name) const {
  const auto found = std::ranges::lower_bound(names, name);
  if (found == names.end() || *found != name) return std::nullopt;
  return static_cast<routing::worker_index>(found - names.begin());
}

member_outliers::siblings member_outliers::siblings_of(const std::string& service) const {
  std::vector<std::string> names;
  std::uint64_t hash = 0;
  for (const provider& candidate : directory_.find(service)->providers) {
    if (!candidate.node->is_reachable()) continue;
    names.push_back(candidate.node->name());
    hash = mix(hash, candidate.node->record.node_id());
  }
  outlier_detector detector(hash);
  for (routing::worker_index index = 0; index < names.size(); ++index) detector.reset(index);
  return {std::move(names), hash, std::move(detector)};
}

void member_outliers::review_members() {
  std::erase_if(services_, [this](const auto& named) {
    return directory_.find(named.first) == nullptr ||
           siblings_of(named.first).hash != named.second.hash;
  });
}

void member_outliers::record_start(const wire::Call& call) {
  auto found = services_.find(call.service());
  if (found == services_.end())
    found = services_.emplace(call.service(), siblings_of(call.service())).first;
  if (const auto index = found->second.index_of(call.target()))
    found->second.detector.record_start({.worker = *index, .sequence = call.id()}, context_.now);
}

void member_outliers::record_end(const wire::Call& call, const std::string& target,
                                 call_outcome evidence, duration elapsed) {
  const auto found = services_.find(call.service());
  if (found == services_.end()) return;
  const auto index = found->second.index_of(target);
  if (!index) return;
  outlier_detector& detector = found->second.detector;
  if (!detector.record_end({.worker = *index, .sequence = call.id()}, for_detector(evidence),
                           std::max(elapsed, min_counted_time), context_.now))
    return;
  if (detector.is_ejected(*index)) {
    context_.log.warn("member_ejected", {{"service", call.service()}, {"member", target}});
  } else {
    context_.log.info("member_readmitted", {{"service", call.service()}, {"member", target}});
  }
}

// A suspect and its siblings both need calls to be compared, but not so many that they queue up.
void member_outliers::narrow(std::vector<provider>& candidates, const service_loads& loads) const {
  const auto found = services_.find(candidates.front().offer->service());
  if (found == services_.end() || found->second.detector.are_all_healthy()) return;
  const auto rank_of = [&](const provider& candidate) {
    const auto index = found->second.index_of(candidate.node->name());
    return index ? found->second.detector.rank_of(*index, context_.now) : rank::healthy;
  };
  const auto prefer_rank = [&](rank wanted, std::uint64_t max_calls_per_worker) {
    prefer(candidates, [&](const provider& candidate) {
      const service_loads::estimate load = loads.of(candidate);
      return rank_of(candidate) == wanted &&
             load.own_calls < max_calls_per_worker * std::max(load.workers, 1U);
    });
  };
  prefer(candidates,
         [&](const provider& candidate) { return rank_of(candidate) < rank::last_resort; });
  prefer_rank(rank::on_trial, 2);
  prefer_rank(rank::healthy, 1);
}

bool member_outliers::is_ejected(const provider& candidate) const {
  const auto found = services_.find(candidate.offer->service());
  if (found == services_.end()) return false;
  const outlier_detector& detector = found->second.detector;
  const auto index = found->second.index_of(candidate.node->name());
  return index && detector.is_ejected(*index) &&
         detector.rank_of(*index, context_.now) != rank::on_trial;
}

std::vector<std::string> member_outliers::ejections() const {
  std::vector<std::string> texts;
  for (const auto& [service, compared] : services_) {
    const service_placement* placement = directory_.find(service);
    if (placement == nullptr || compared.detector.are_all_healthy()) continue;
    for (const provider& candidate : placement->providers) {
      if (is_ejected(candidate)) texts.push_back(ejection_text(candidate.node->name(), service));
    }
  }
  return texts;
}

}  // namespace troupe::cluster
