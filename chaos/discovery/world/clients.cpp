#include "chaos/discovery/world/clients.hpp"

#include <algorithm>
#include <utility>

namespace troupe::chaos {

void clients::start() {
  const auto total =
      std::chrono::duration<double>(scenario_.before + scenario_.during + scenario_.after);
  world_.history().requests.reserve(
      static_cast<std::size_t>(scenario_.load.rate * total.count() * 1.1));
  next_request_ = world_.clock().now();
  schedule_next();
}

void clients::schedule_next() {
  const duration mean{static_cast<duration::rep>(1e9 / scenario_.load.rate)};
  next_request_ += rng_.exponential(mean);
  world_.clock().call_at(next_request_, [this] {
    if (stopped_) return;
    if (options_.last_request > 0 && world_.history().requests.size() >= options_.last_request)
      return;
    send_request();
    schedule_next();
  });
}

// The order of the random numbers must not change, because it defines what a seed means.
request_record clients::random_request() {
  const auto& load = scenario_.load;
  const auto nodes = world_.nodes();
  request_record out;
  out.number = world_.history().requests.size() + 1;
  out.node = static_cast<std::uint32_t>(rng_.below(nodes)) + 1;
  out.served_by = out.node;
  if (nodes > 1 && rng_.chance(load.forwarded)) {
    out.served_by = (out.node + static_cast<std::uint32_t>(rng_.below(nodes - 1))) % nodes + 1;
  }
  // The square of a uniform random number makes the first inputs the most popular.
  const auto popularity = rng_.uniform();
  out.content_index =
      static_cast<std::size_t>(popularity * popularity * static_cast<double>(contents_.size()));
  out.intended = next_request_;  // even if this function is called late
  out.deadline = out.intended + load.deadline;
  out.mode = rng_.chance(load.other_modes) ? static_cast<quality_mode>(rng_.below(3)) : load.mode;
  out.fresh = rng_.chance(load.fresh);
  out.strict = load.strict > 0 && rng_.chance(load.strict);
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

void clients::send_request() {
  auto& records = world_.history().requests;
  auto& sent = records.emplace_back(random_request());
  sent.sent = world_.clock().now();
  answer_check_.note_sent(sent, sent.sent);
  discovery_request request;
  request.id = {sent.number};
  request.trace = {options_.seed, sent.number};
  request.input = contents_[sent.content_index];
  request.mode = sent.mode;
  request.budget = std::max<duration>(sent.deadline - sent.sent, duration{1});
  request.use_cache = !sent.fresh;
  if (sent.strict) request.fallbacks = {};
  if (scenario_.load.varied > 0 && variation_rng_.chance(scenario_.load.varied)) {
    sent.varied = true;
    vary(request, sent.strict);
  }
  world_.submit(sent.node, sent.served_by, request,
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
  record.fallback_used = result.fallback_used;
  record.age = result.age;
  record.mismatch =
      answer_check_.find_mismatch(record, request, result, world_.history().page_request_time);
}

}  // namespace troupe::chaos
