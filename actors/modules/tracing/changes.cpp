#include "actors/modules/tracing/changes.hpp"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>
#include <utility>

#include "actors/modules/tracing/comparison.hpp"

namespace troupe::tracing {
namespace {

using namespace std::chrono_literals;

// With many requests, the smallest drift is significant. So a change must also be large.
constexpr double min_slow_odds_ratio = 10;
constexpr double min_failure_odds_ratio = 4;
constexpr double min_strength = 0.5;  // Half of the visits take twice as long, or a tenth 32 times.
constexpr std::size_t min_slow_visits = 3;
constexpr float small_doublings = 1.5;  // Below this, a change must slow down several requests.
constexpr float large_doublings = 2;
constexpr std::size_t min_failures = 4;
constexpr double min_steady_ratio = 0.15;
// Collections of garbage and bursts of load stall every system for some seconds.
constexpr duration max_stall = 10s;
constexpr int max_stall_parts =
    8;  // It is shorter where the traces cover less than so many of them.

constexpr float threshold_step = 0.5;

duration stall_time_of(const visit_log& log) {
  return std::min(max_stall, (log.requests().back().start - log.current_requests().front().start) /
                                 max_stall_parts);
}

/// A fault that hits only some visits has good ones in between, so a few of them are no edge.
void mark_edges(change& out, const surge& found, const comparison& compared) {
  if (compared.fixed_part > 0) return;
  const double bad_ratio =
      static_cast<double>(out.origins.size()) / static_cast<double>(found.last - found.first + 2);
  const auto is_edge = [&](std::size_t good) {
    return good >= min_slow_visits &&
           -std::log1p(-bad_ratio) * static_cast<double>(good) >= min_surprise;
  };
  out.has_start = is_edge(found.first - compared.healthy_part);
  out.has_end = is_edge(compared.visits.size() - found.last - 1);
}

/// It has made one request slow at most, and all its delays sum up to less than two requests.
bool is_negligible(const change& slowdown) {
  const auto harms = [](double added) { return added >= slow_request_ratio; };
  return std::ranges::count_if(slowdown.added, harms) < 2 &&
         std::accumulate(slowdown.added.begin(), slowdown.added.end(), 0.0) < 2;
}

/// The most surprising of several changes. One that lasts beats one that does not.
struct best_change {
  [[nodiscard]] bool is_beaten_by(double other_surprise, bool is_brief) const {
    if (other_surprise <= 0) return false;
    return !found || std::pair(!is_brief, other_surprise) > std::pair(!found->is_brief, surprise);
  }

  std::optional<change> found = {};
  double surprise = 0;
};

/// A fault may move all times or only the longest, so each threshold is tried.
class slowdown_search {
 public:
  slowdown_search(const comparison& compared, const visit_log& log, std::size_t min_visits)
      : compared_(compared),
        log_(log),
        min_visits_(min_visits),
        by_slowdown_(compared.visits.size()) {
    std::iota(by_slowdown_.begin(), by_slowdown_.end(), 0);
    std::ranges::sort(by_slowdown_, {},
                      [&](std::size_t position) { return at(position).slowdown; });
  }

  void run(best_change& best) const {
    for (int step = 0;; ++step) {
      const float threshold = min_slowdown + threshold_step * static_cast<float>(step);
      if (threshold > highest()) break;
      for (const surge& found : trials_for(threshold).surges_in(compared_)) {
        if (found.odds_ratio >= min_slow_odds_ratio && found.count >= min_slow_visits)
          weigh(threshold, found, best);
      }
    }
    if (!best.found && compared_.healthy_part > 0) weigh_rare_visits(best);
  }

 private:
  [[nodiscard]] const visit& at(std::size_t position) const { return *compared_.visits[position]; }
  [[nodiscard]] double weight_at(std::size_t position) const {
    return log_.requests()[at(position).trace].weight;
  }
  [[nodiscard]] float highest() const { return at(by_slowdown_.back()).slowdown; }

  /// Whether enough requests have waited so long. A single one is an outlier, however long it took.
  [[nodiscard]] bool has_long_waits(float threshold, duration min_wait) const {
    const auto is_long = [&](const visit* each) {
      return each->slowdown >= threshold && each->delay != nullptr &&
             each->delay->end - each->delay->start >= min_wait;
    };
    return std::cmp_greater_equal(std::ranges::count_if(compared_.visits, is_long), min_visits_);
  }

  // One stall delays all requests that meet it, so they count once. One that is not brief counts enough to be weighed.
  [[nodiscard]] trial_list trials_for(float threshold) const {
    const duration part = std::max<duration>(1s, stall_time_of(log_)) / 2;
    const duration::rep max_repeats = has_long_waits(threshold, part) ? 2 : 0;
    trial_list out;
    const noted_origin* counted = nullptr;
    for (std::size_t position = 0; position < compared_.visits.size(); ++position) {
      const trial outcome{weight_at(position), at(position).slowdown >= threshold};
      const noted_origin* delay = outcome.is_bad ? at(position).delay : nullptr;
      if (delay != nullptr && counted != nullptr && delay->start < counted->end &&
          delay->end > counted->start)
        continue;
      out.add(position, outcome);
      if (delay == nullptr) continue;
      counted = delay;
      const auto repeats = std::min<duration::rep>((delay->end - delay->start) / part, max_repeats);
      for (duration::rep step = 0; step < repeats; ++step) out.add(position, outcome);
    }
    return out;
  }

  /// The visit with this rank by slowdown, among the positions that count. There must be one.
  template <class Counts>
  [[nodiscard]] const visit& quantile(double rank, const Counts& counts) const {
    double left = 0;
    for (const std::size_t position : by_slowdown_)
      left += counts(position) ? rank * weight_at(position) : 0;
    for (const std::size_t position : by_slowdown_) {
      left -= counts(position) ? weight_at(position) : 0;
      if (left <= 0) return at(position);
    }
    return at(by_slowdown_.back());
  }

  // Few visits prove little by their order, but they do by their distance from the others. Even in a tail as heavy as
  // 1/x, each doubling halves the chance of a visit. An episode in the middle must pass the bar twice: systems have
  // many of them, and the search was free to choose both ends.
  [[nodiscard]] double surprise_with(const surge& found, double doublings) const {
    const bool is_episode =
        found.first >= min_slow_visits && found.last + min_slow_visits < compared_.visits.size();
    return found.surprise - (is_episode ? min_surprise : 0) +
           min_slow_visits * std::numbers::ln2 * std::max(0.0, doublings);
  }

  /// 1 for the time of a stall, and one more for about each doubling.
  [[nodiscard]] double weight_of_time(duration lasted) const {
    return std::log2(1 + std::max(1.0, in_milliseconds(lasted) /
                                           std::max(1.0, in_milliseconds(stall_time_of(log_)))));
  }

  // A rare operation has too few visits for the scan. It has changed if each lies far beyond the baseline,
  // apart from the outliers of that.
  void weigh_rare_visits(best_change& best) const {
    const std::span all(compared_.visits);
    const std::size_t first = compared_.healthy_part;
    const float max_healthy =
        quantile(0.98, [first](std::size_t position) { return position < first; }).slowdown;
    const float min_current = std::ranges::min(all.subspan(first), {}, &visit::slowdown)->slowdown;
    if (min_current < std::max(0.0F, max_healthy) + large_doublings) return;
    weigh(min_current,
          {.first = first, .last = all.size() - 1, .count = all.size() - first, .ratio = 1}, best);
  }

  void weigh(float threshold, const surge& found, best_change& best) const {
    if (!best.is_beaten_by(surprise_with(found, highest()), false)) return;
    const auto is_inside = [&](std::size_t position) {
      return position >= found.first && position <= found.last;
    };
    const auto is_slow = [&](std::size_t position) {
      return is_inside(position) && at(position).slowdown >= threshold;
    };
    visit_series slow;
    for (std::size_t position = found.first; position <= found.last; ++position) {
      if (is_slow(position)) slow.push_back(&at(position));
    }
    if (slow.size() < min_visits_) return;
    const duration lasted = slow.back()->delay->end - slow.front()->delay->start;
    const bool is_brief = compared_.fixed_part == 0 && lasted < stall_time_of(log_);
    if (!best.is_beaten_by(surprise_with(found, highest()), is_brief)) return;
    const visit& before = quantile(0.5, std::not_fn(is_inside));
    const visit& during = quantile(0.5, is_slow);
    const double doublings = during.slowdown - before.slowdown;
    const double surprise = surprise_with(
        found, quantile(0.25, is_inside).slowdown - quantile(0.9, std::not_fn(is_inside)).slowdown);
    if (doublings < min_slowdown || found.ratio * doublings < min_strength ||
        !best.is_beaten_by(surprise, is_brief))
      return;
    change out{.where = compared_.where,
               .is_passive = compared_.where.kind == site_kind::queue,
               .is_brief = is_brief,
               .is_over = found.last + 1 < compared_.visits.size(),
               .first_trace = slow.front()->trace,
               .last_trace = slow.back()->trace,
               .strength = found.ratio * doublings * weight_of_time(lasted),
               .before_ms = before.spent_ms,
               .during_ms = during.spent_ms};
    for (const visit* each : slow) {
      out.origins.push_back(each->delay);
      out.added.push_back(each->waited *
                          (1 - std::exp2(std::min(0.0F, before.slowdown - each->slowdown))));
    }
    if (doublings < small_doublings && is_negligible(out)) return;
    mark_edges(out, found, compared_);
    best = {std::move(out), surprise};
  }

  const comparison& compared_;
  const visit_log& log_;
  std::size_t min_visits_;
  std::vector<std::size_t> by_slowdown_;
};

/// Looks at one of the two groups of failures.
class failure_search {
 public:
  failure_search(const visit_log& log, bool wants_passive)
      : log_(log), wants_passive_(wants_passive) {
    for (const traced_request& each : log.current_requests())
      unseen_requests_ = std::max(unseen_requests_, 3 * (each.weight - 1));
  }

  [[nodiscard]] std::optional<change> run(const site& place, const site_entries& entries) const {
    best_change best;
    std::optional<change> steady;
    for (const comparison& compared :
         comparisons_of(place, entries, [this](const visit& each) { return badness(each); })) {
      find_surge(compared, best);
      const std::size_t own =
          compared.fixed_part > 0 ? compared.fixed_part : compared.visits.size();
      if (steady || !is_steadily_bad(std::span(compared.visits).first(own))) continue;
      steady = failures_in(compared, 0, own - 1);
      steady->is_steady = true;
    }
    return best.found ? best.found : steady;
  }

 private:
  [[nodiscard]] float badness(const visit& each) const {
    if (each.failure == nullptr || each.failure->kind == symptom::unseen ||
        (each.failure->kind >= symptom::queue) != wants_passive_)
      return 0;
    return each.failure->effect == consequence::failed_request ? 2 : 1;
  }

  void find_surge(const comparison& compared, best_change& best) const {
    trial_list outcomes;
    for (std::size_t position = 0; position < compared.visits.size(); ++position) {
      const visit& each = *compared.visits[position];
      outcomes.add(position, {log_.requests()[each.trace].weight, badness(each) > 0});
    }
    for (const surge& found : outcomes.surges_in(compared)) {
      if (found.odds_ratio < min_failure_odds_ratio || found.count < min_failures ||
          !best.is_beaten_by(found.surprise, false))
        continue;
      change out = failures_in(compared, found.first, found.last);
      out.is_over = found.last + 1 < compared.visits.size();
      out.is_brief = compared.fixed_part == 0 && out.is_over &&
                     out.origins.back()->end - out.origins.front()->start < stall_time_of(log_);
      mark_edges(out, found, compared);
      out.strength = found.ratio * doublings_of_failure;
      if (best.is_beaten_by(found.surprise, out.is_brief)) best = {std::move(out), found.surprise};
    }
  }

  /// There is at least one.
  [[nodiscard]] change failures_in(const comparison& compared, std::size_t first,
                                   std::size_t last) const {
    change out{.where = compared.where, .is_failure = true, .is_passive = wants_passive_};
    for (const visit* each : std::span(compared.visits).subspan(first, last + 1 - first)) {
      if (badness(*each) > 0) out.origins.push_back(each->failure);
    }
    out.first_trace = out.origins.front()->trace;
    out.last_trace = out.origins.back()->trace;
    // Failures that all lie on one link may belong to its caller.
    const std::string_view caller = out.origins.front()->place->where.caller.service;
    if (std::ranges::all_of(out.origins, [&](const noted_origin* each) {
          return each->place->where.kind == site_kind::link &&
                 each->place->where.caller.service == caller;
        })) {
      out.where.kind = site_kind::link;
      out.where.caller.service = caller;
    }
    return out;
  }

  // The lower end of Wilson's interval keeps one failure in a few calls of many services from counting.
  [[nodiscard]] bool is_steadily_bad(std::span<const visit* const> visits) const {
    double failed = 0;
    double all = 0;
    double squares = 0;
    for (const visit* each : visits) {
      const double weight = log_.requests()[each->trace].weight;
      // A call without a status that is always short has no need of its callee.
      failed += badness(*each) > 0 && !each->failure->place->error.empty() ? weight : 0;
      all += weight;
      squares += weight * weight;
    }
    const double ratio = failed / (all + unseen_requests_);
    const double count = all * all / squares;  // of independent requests that they are worth (Kish)
    const double lower =
        (ratio + 2 / count - 2 * std::sqrt((ratio * (1 - ratio) + 1 / count) / count)) /
        (1 + 4 / count);
    return ratio >= min_steady_ratio && lower >= min_steady_ratio / 3;
  }

  const visit_log& log_;
  bool wants_passive_;
  double unseen_requests_ = 0;  // that may well have gone by without a trace
};

}  // namespace

std::vector<change> find_slowdowns(const visit_log& log, std::size_t min_rare_visits) {
  std::map<site, site_entries> places;
  for (const auto& entry : log.sites()) places[entry.first.of_services()].push_back(&entry);
  std::vector<change> out;
  for (const auto& [place, entries] : places) {
    best_change best;
    for (comparison& compared : comparisons_of(place, entries, &visit::slowdown)) {
      add_healthy_visits(compared, log);
      if (compared.visits.size() < compared.healthy_part + min_rare_visits) continue;
      slowdown_search(compared, log, min_rare_visits).run(best);
    }
    if (best.found) out.push_back(*std::move(best.found));
  }
  return out;
}

std::vector<change> find_failures(const visit_log& log) {
  std::map<std::string_view, site_entries> services;
  for (const noted_origin* each : log.failures())
    services.try_emplace(each->place->where.at.service);
  for (const auto& entry : log.sites()) {
    const auto found = services.find(entry.first.at.service);
    if (found != services.end()) found->second.push_back(&entry);
  }
  std::vector<change> out;
  for (const bool wants_passive : {false, true}) {
    const failure_search search(log, wants_passive);
    for (const auto& [service, entries] : services) {
      if (std::optional<change> found = search.run({.at = {service}}, entries))
        out.push_back(*std::move(found));
    }
  }
  return out;
}

}  // namespace troupe::tracing
