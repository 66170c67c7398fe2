#include "runtime/modules/rollouts/traffic_split.hpp"

#include <troupe/log.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include "actors/modules/rollouts/buckets.hpp"
#include "messages/failure_rules.hpp"
#include "messages/versions.hpp"

namespace troupe::rollouts {
namespace {

constexpr std::size_t max_overdue_items = 10'000;
constexpr std::size_t max_first_choices = 4096;

// Rejections of bad requests count too: they hit all versions alike, unless one rejects good requests.
bool counts_as_error(errc code) {
  return code != errc::none && code != errc::cancelled && code != errc::stopping &&
         code != errc::rate_limited;
}

// About the 95th percentile. Old times are forgotten, so that a version that was slow gets another try.
duration cost_of(const version_figures::recent_times& recent, time_point now) {
  if (recent.count == 0 || now - recent.latest > std::chrono::minutes(1)) return {};
  auto times = recent.times;
  const std::size_t rank = recent.count < times.size() ? 0 : 1;
  std::ranges::nth_element(times, times.begin() + rank, std::greater());
  return times[rank];
}

void count(version_figures& counted, const call_figures& call, std::uint8_t mode, duration elapsed,
           time_point now) {
  fresh_figures& fresh = counted.fresh;
  const bool has_failed = counts_as_error(call.code);
  ++counted.requests;
  ++fresh.requests;
  counted.errors += has_failed ? 1 : 0;
  fresh.errors += has_failed ? 1 : 0;
  if (has_failed && verdict_on({call.code, {}}).counts_against != blame::nobody) ++fresh.failures;
  fresh.missed_deadlines += call.missed_deadline ? 1 : 0;
  fresh.latency.at(mode).observe(elapsed);
  if (call.confidence) {
    const double tenth = std::clamp(std::ceil(*call.confidence * 10) - 1, 0.0, 9.0);
    ++fresh.confidence.at(static_cast<std::size_t>(tenth));
    fresh.confidence_sum += *call.confidence;
  }
  if (call.is_cached || (call.code != errc::none && !call.missed_deadline)) return;
  version_figures::recent_times& recent = counted.recent.at(mode);
  if (now - recent.latest > std::chrono::minutes(1)) recent = {};
  // A call that has missed its deadline would have taken longer than it did.
  recent.times[recent.count++ % recent.times.size()] = call.missed_deadline ? 2 * elapsed : elapsed;
  recent.latest = now;
}

}  // namespace

slot_ptr traffic_split::best_for(const version_query& query, time_point now) const {
  const auto cost = [&](const slot_ptr& slot) {
    return cost_of(slot->figures->recent.at(query.mode), now);
  };
  const auto fitting = std::ranges::find_if(
      routes_.choices, [&](const slot_ptr& slot) { return cost(slot) <= query.time_left; });
  return fitting != routes_.choices.end() ? *fitting : std::ranges::min(routes_.choices, {}, cost);
}

// Within a step, the id of the request decides. The table is for a request that outlasts its step.
void traffic_split::choose_for_request(const version_query& query, bool is_nested, ticket& out) {
  const bool splits = recorder_ && !routes_.candidates.empty();
  out.slot = routes_.primary;
  if (first_choices_.empty() && !is_nested && !splits) return;
  if (splits && overdue_items_.contains(query.id.value)) return;
  first_choices_.resize(max_first_choices);
  const bool has_key = !query.routing_key.empty();
  const std::uint64_t request = query.id.value + (has_key ? unit_of(query.routing_key, 0) : 0);
  first_choice& first = first_choices_[request % max_first_choices];
  const bool is_known = is_nested && first.request == request && out.start < first.until;
  if (is_known && !(first.is_repeatable && first.generation == generation_)) {
    const auto kept = std::ranges::find(routes_.lasting, first.version, &version_slot::figures);
    if (kept != routes_.lasting.end()) {
      out.slot = *kept;
      return;
    }
  }
  if (splits) assign(query, is_nested, out);
  // It expires, since a client may send one id with all its requests.
  const auto time =
      std::clamp<duration>(query.time_left, std::chrono::seconds(10), std::chrono::minutes(10));
  first = {.request = request,
           .version = out.slot->figures,
           .until = out.start + time,
           .generation = generation_,
           .is_repeatable = splits && (is_nested || has_key)};
}

void traffic_split::assign(const version_query& query, bool is_nested, ticket& out) {
  const step_recorder::call incoming{.routing_key = query.routing_key,
                                     .id = query.id,
                                     .content = query.content,
                                     .is_nested = is_nested};
  const auto [arm, serial] = recorder_->assign(incoming, out.start);
  out.serial = serial;
  out.slot = arm == 0 || is_shadow_ ? routes_.primary : routes_.candidates[arm - 1];
  if (arm != 0 && is_shadow_) out.shadow = routes_.candidates[0];
  if (!is_shadow_) ++out.slot->figures->fresh.as_variant;
  if (reads_answers_ && recorder_->samples_answer(incoming, arm))
    out.sampled_arm = static_cast<std::uint8_t>(arm);
}

result<traffic_split::ticket> traffic_split::choose(const version_query& query, time_point now,
                                                    bool is_nested) {
  const std::lock_guard hold(lock_);
  ticket out{.slot = {}, .start = now, .generation = generation_, .mode = query.mode};
  if (query.pinned == best_version) {
    out.slot = best_for(query, now);
  } else if (!query.pinned.empty()) {
    const auto found = routes_.ready.find(query.pinned);
    if (found == routes_.ready.end()) {
      const auto name_of = [](const auto& entry) { return entry.first; };
      return error{errc::bad_input,
                   concat({name_, " has no loaded version ", clean_text(query.pinned), "; it has ",
                           join(routes_.ready, ", ", name_of)})};
    }
    if (query.pins_as_guest && !std::ranges::contains(routes_.open_to_guests, found->second)) {
      return error{errc::bad_input,
                   concat({"version ", found->first, " of ", name_,
                           " gets no traffic, so only an operator may pin it; send such a token, ",
                           "or add the version to the service's public_versions"})};
    }
    out.slot = found->second;
  } else {
    choose_for_request(query, is_nested, out);
  }
  out.is_active = out.slot == routes_.primary;
  return out;
}

void traffic_split::finish(const ticket& chosen, const call_figures& figures, time_point now) {
  const duration elapsed = now - chosen.start;
  const std::lock_guard hold(lock_);
  count(*chosen.slot->figures, figures, chosen.mode, elapsed, now);
  if (chosen.serial == 0 || chosen.generation != generation_) return;
  const bool has_failed = counts_as_error(figures.code);
  recorder_->finish(chosen.serial, {.has_failed = has_failed,
                                    .elapsed = elapsed,
                                    .confidence = figures.confidence,
                                    .is_fault = has_failed && figures.code != errc::bad_input});
  std::string& example = recorder_->tally().failed_trace;
  if (has_failed && !chosen.is_active && example.empty() && chosen.trace != trace_id{})
    example = to_string(chosen.trace);
}

std::shared_ptr<const service_version> traffic_split::active_workers() const {
  const std::lock_guard hold(lock_);
  return routes_.primary->workers;
}

void traffic_split::note_overdue_item(request_id id) {
  const std::lock_guard hold(lock_);
  if (overdue_items_.size() >= max_overdue_items) overdue_items_.clear();
  overdue_items_.insert(id.value);
}

bool traffic_split::is_current(const ticket& chosen) const {
  const std::lock_guard hold(lock_);
  return chosen.generation == generation_;
}

void traffic_split::count_copy(const ticket& chosen,
                               const std::function<void(shadow_tally&)>& count) {
  const std::lock_guard hold(lock_);
  if (chosen.generation == generation_) count(recorder_->tally().shadow);
}

// The two answers of a copy have one seed, so equal ones count alike.
void traffic_split::count_answer(const ticket& chosen, std::size_t arm, const payload& answer,
                                 std::uint64_t chunks) {
  const auto time = static_cast<std::uint64_t>(chosen.start.time_since_epoch().count());
  const answer_profile profile = profile_of(answer, mix(time, chosen.serial), chunks);
  const std::lock_guard hold(lock_);
  if (chosen.generation == generation_) recorder_->tally().answers.add(arm, profile);
}

std::optional<answer_tolerance> traffic_split::chosen_tolerance() const {
  const std::lock_guard hold(lock_);
  if (!recorder_) return std::nullopt;
  const rollout_options& chosen = recorder_->options();
  if (!chosen.tolerance && chosen.ignored_fields.empty()) return std::nullopt;
  return answer_tolerance{chosen.tolerance.value_or(answer_tolerance{}.tolerance),
                          chosen.ignored_fields};
}

bool traffic_split::add_reward(request_id id, double value) {
  const std::lock_guard hold(lock_);
  return recorder_ && recorder_->add_reward(id, value);
}

// What is replaced is destroyed after the lock was released.
void traffic_split::update(version_routes routes, const rollout& latest,
                           const counting_nodes& nodes, time_point now) {
  std::unique_ptr<step_recorder> ended;
  const std::lock_guard hold(lock_);
  std::swap(routes_, routes);
  const bool is_same_rollout = recorder_ && recorder_->tally().rollout == latest.id;
  if (recorder_ &&
      !(is_same_rollout && latest.splits() && recorder_->tally().step == latest.step)) {
    ended = std::move(recorder_);
    last_tally_ = ended->tally();
    ++generation_;
    overdue_items_.clear();
  }
  if (!latest.splits()) return;
  if (!recorder_) {
    recorder_ = std::make_unique<step_recorder>(latest, random_(),
                                                is_same_rollout ? ended->slow() : duration{0});
    is_shadow_ = latest.options.kind == rollout_kind::shadow;
  }
  recorder_->set_rank(nodes.rank, nodes.count, nodes.members);
  if (nodes.others != nullptr) recorder_->adopt_keys(*nodes.others);
  recorder_->pass_time(now);
}

std::vector<slot_ptr> traffic_split::ready_slots() const {
  std::vector<slot_ptr> out;
  const std::lock_guard hold(lock_);
  out.reserve(routes_.ready.size());
  for (const auto& [version, slot] : routes_.ready) out.push_back(slot);
  return out;
}

step_tally traffic_split::tally() const {
  const std::lock_guard hold(lock_);
  return recorder_ ? recorder_->tally() : last_tally_;
}

void traffic_split::erase_from_tallies(const std::function<void(step_tally&)>& erase) {
  const std::lock_guard hold(lock_);
  erase(last_tally_);
  if (recorder_) erase(recorder_->tally());
}

version_figures* traffic_split::figures_of(const std::string& version) {
  const std::lock_guard hold(lock_);
  return &figures_[version];
}

void traffic_split::visit_figures(
    const std::function<void(const std::string&, version_figures&)>& visit) {
  const std::lock_guard hold(lock_);
  for (auto& [version, figures] : figures_) visit(version, figures);
}

}  // namespace troupe::rollouts
