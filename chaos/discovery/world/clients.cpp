#include "chaos/discovery/world/clients.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

#include "chaos/discovery/world/lasting_damage.hpp"

namespace troupe::chaos {

namespace {

/// Counts end with their node, and those on their way end with the ingress or the deadline monitor.
bool may_lose_counts(const event_record& event) {
  using kind = event_record::event_kind;
  const bool counts = event.path == "gateway/entrance" || event.path == "sla/deadlines";
  return event.kind == kind::node_down ||
         (counts && (event.kind == kind::ended || event.kind == kind::fault));
}

/// Compares what the metrics of the nodes count with what the clients saw.
std::vector<std::string> find_wrong_counts(const run_history& history,
                                           const std::map<std::string, double>& counted) {
  std::map<std::string, double> seen;
  for (const auto& request : history.requests) {
    if (request.answer_count == 0) continue;
    ++seen[request.code != errc::none ? "failed"
           : request.cached           ? "cached"
           : request.partial          ? "partial"
                                      : "whole"];
    if (request.code != errc::rate_limited) ++seen[request.claims_in_time ? "in time" : "missed"];
  }
  std::vector<std::string> out;
  double outcome_excess = 0;
  double timeliness_excess = 0;
  for (const auto& [name, count] : counted) {
    // Each request of a visitor adds to one outcome at most, and to the answers in time.
    const auto excess = count - seen[name];
    auto& explained = name == "in time" || name == "missed" ? timeliness_excess : outcome_excess;
    explained += excess;
    if (excess == 0 || (excess > 0 && explained <= static_cast<double>(history.other_requests)))
      continue;
    std::ostringstream text;
    text << "the metrics count " << count << " answers as " << name << ", and clients got "
         << seen[name];
    out.push_back(std::move(text).str());
  }
  return out;
}

}  // namespace

void clients::start_load() {
  const auto total =
      std::chrono::duration<double>(scenario_.before + scenario_.during + scenario_.after);
  world_.history().requests.reserve(
      static_cast<std::size_t>(scenario_.load.rate * total.count() * 1.1));
  next_request_ = world_.clock().now();
  schedule_next();
}

void clients::schedule_next(double rate_factor) {
  const duration mean{static_cast<duration::rep>(1e9 / (scenario_.load.rate * rate_factor))};
  next_request_ += rng_.exponential(mean);
  world_.clock().call_at(next_request_, [this] {
    if (stopped_) return;
    if (options_.last_request > 0 && world_.history().requests.size() >= options_.last_request)
      return;
    request_record next = random_request();
    const planned_request planned =
        world_.faults().plan_request(next.node, scenario_.load.deadline);
    next.deadline = next.intended + planned.deadline;
    next.impatient = planned.is_impatient;
    send_request(std::move(next));
    schedule_next(planned.rate_factor);
  });
}

// The order of the random numbers must not change, because it defines what a seed means.
request_record clients::random_request() {
  request_record out;
  out.number = world_.history().requests.size() + 1;
  out.node = static_cast<std::uint32_t>(rng_.below(world_.nodes())) + 1;
  // The square of a uniform random number makes the first inputs the most popular.
  const auto popularity = rng_.uniform();
  out.content_index =
      static_cast<std::size_t>(popularity * popularity * static_cast<double>(contents_.size()));
  out.intended = next_request_;  // even if this function is called late
  out.mode = rng_.chance(load_.other_modes) ? static_cast<std::uint8_t>(rng_.below(3))
                                            : static_cast<std::uint8_t>(load_.mode);
  out.fresh = rng_.chance(load_.fresh);
  out.strict = load_.strict > 0 && rng_.chance(load_.strict);
  return out;
}

void clients::vary(discovery_request& request, bool is_strict) {
  auto& rng = variation_rng_;
  // At least one, so that no other request asks for the same.
  request.only_stages = {all_stages[rng.below(all_stages.size())]};
  if (rng.chance(0.3)) request.only_stages.push_back(all_stages[rng.below(all_stages.size())]);
  request.level = static_cast<validation_level>(rng.below(3));
  request.priority = static_cast<request_priority>(rng.below(3));
  request.client = {1 + rng.below(5)};
  if (is_strict) return;
  std::rotate(request.fallbacks.begin(), request.fallbacks.begin() + rng.below(3),
              request.fallbacks.end());
  request.fallbacks[rng.below(3)] = fallback::none;
}

void clients::send_request(request_record next) {
  auto& records = world_.history().requests;
  auto& sent = records.emplace_back(std::move(next));
  sent.sent = world_.clock().now();
  answer_check_.note_sent(sent, sent.sent);
  discovery_request request;
  request.id = {sent.number};
  request.trace = {options_.seed, sent.number};
  request.input = contents_[sent.content_index];
  request.mode = static_cast<quality_mode>(sent.mode);
  request.budget = std::max<duration>(sent.deadline - sent.sent, duration{1});
  request.use_cache = !sent.fresh;
  if (sent.strict) request.fallbacks = {};
  if (load_.varied > 0 && variation_rng_.chance(load_.varied)) {
    sent.varied = true;
    vary(request, sent.strict);
  }
  nodes_.submit(sent.node, request,
                [this, alive = std::weak_ptr<bool>(alive_), index = records.size() - 1, request](
                    const discovery_outcome& outcome, time_point time) {
                  if (!alive.expired()) on_outcome(index, request, outcome, time);
                });
}

void clients::on_outcome(std::size_t index, const discovery_request& request,
                         const discovery_outcome& outcome, time_point time) {
  auto& record = world_.history().requests[index];
  ++record.answer_count;
  record.answered = time;
  if (!outcome) {
    record.code = outcome.error().code;
    return;
  }
  const auto& result = **outcome;
  record.claims_in_time = result.in_time;
  record.partial = result.partial;
  record.quarantined =
      record.partial && std::ranges::any_of(result.stages, [](const stage_report& stage) {
        return stage.state == stage_report::outcome::failed &&
               stage.reason.starts_with(to_string(errc::poisoned));
      });
  record.cached = result.from_cache;
  record.fallback_used = result.fallback_used != fallback::none;
  record.last_resort = result.fallback_used == fallback::cached;
  record.age = result.age;
  record.mismatch =
      answer_check_.find_mismatch(record, request, result, nodes_.page_request_time());
}

void clients::measure(run_measurements& measurements) {
  measurements.extra_attempts = nodes_.extra_attempts();
  if (std::ranges::none_of(world_.history().events, may_lose_counts)) {
    measurements.wrong_counts = find_wrong_counts(world_.history(), nodes_.answer_counts());
  }
  if (!world_.clock().is_virtual()) return;
  measurements.lasting_damage = find_lasting_damage(world_, nodes_, options_.seed);
  measurements.rested = true;
}

}  // namespace troupe::chaos
