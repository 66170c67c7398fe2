#include "actors/modules/tracing/trace_baseline.hpp"

#include <troupe/support/mix.hpp>

#include <algorithm>
#include <cmath>

#include "actors/modules/tracing/origins.hpp"

namespace troupe::tracing {
namespace {

using service_name_set = std::set<std::string, std::less<>>;

// Further names have ids in them, and count as one operation.
constexpr std::size_t max_names_of_site = 64;

/// Weighted sampling without replacement, by Gumbel's noise. A day of age lowers the weight by the factor e. The
/// sampler has used the id itself, so it is mixed anew.
duration baseline_priority(const trace_tree& tree) {
  const trace_id& id = tree.root().trace;
  const double uniform = std::ldexp(static_cast<double>(mix(id.high, id.low) >> 12U) + 0.5, -52);
  const double days = std::log(tree.weight / -std::log(uniform));
  return tree.root().start + std::chrono::duration_cast<duration>(std::chrono::days(1) * days);
}

/// Orders traces so that each operation and link gets its first one before any gets a second.
class fair_trace_order {
 public:
  struct candidate {
    trace_id id;
    duration priority{0};
    std::vector<std::size_t> operations = {};
    std::size_t rank = SIZE_MAX;  // the best among the traces of one of them
  };

  /// Leaves out a trace that reaches one of the `excluded`.
  void add(const trace_tree& tree, const expectations& expected, duration priority,
           const service_name_set& excluded) {
    if (std::ranges::any_of(expected, [&](const usual_calls::expectation& each) {
          return excluded.contains(each.where.at.service) ||
                 excluded.contains(each.where.caller.service);
        }))
      return;
    std::set<std::size_t> operations;
    for (std::size_t index = 0; index < expected.size(); ++index) {
      auto& names = numbers_[expected[index].where.of_services()];
      const std::string& name = tree.spans[index].data.name();
      const bool has_room = names.size() < max_names_of_site || names.contains(name);
      const auto [found, is_new] = names.try_emplace(has_room ? name : "", count_);
      count_ += is_new ? 1 : 0;
      operations.insert(found->second);
    }
    candidates_.push_back({tree.root().trace, priority, {operations.begin(), operations.end()}});
  }

  [[nodiscard]] std::vector<candidate> take() {
    std::ranges::stable_sort(candidates_, std::greater{}, &candidate::priority);
    std::vector<std::size_t> counts(count_);
    for (candidate& each : candidates_) {
      for (const std::size_t number : each.operations)
        each.rank = std::min(each.rank, counts[number]++);
    }
    std::erase_if(candidates_, [](const candidate& each) {
      return each.rank >= trace_baseline::traces_per_operation;
    });
    std::ranges::stable_sort(candidates_, {}, &candidate::rank);
    return std::move(candidates_);
  }

 private:
  std::map<site, std::map<std::string, std::size_t>> numbers_;  // of the operations
  std::size_t count_ = 0;
  std::vector<candidate> candidates_;
};

void note_incident(const suspect& cause, duration accept_after, trace_baseline& baseline) {
  if (baseline.incidents.size() >= trace_baseline::max_incidents &&
      !baseline.incidents.contains(cause.service)) {
    baseline.incidents.erase(std::ranges::min_element(
        baseline.incidents, {}, [](const auto& entry) { return entry.second.last_seen; }));
  }
  const duration since = cause.since.time_since_epoch();
  const auto [entry, is_new] = baseline.incidents.try_emplace(cause.service);
  trace_baseline::incident& known = entry->second;
  // A pause without calls must not suffice to make a slowdown normal.
  const duration pause = since - known.last_seen;
  const bool begins = is_new || (pause > duration{0} &&
                                 (cause.has_start || known.is_over || pause >= accept_after));
  if (begins || !cause.is_slower) known.slow_since = {};
  if (begins) {
    known.since = since;
    known.has_start = cause.has_start;
  }
  if (cause.is_slower && known.slow_since == duration{0}) known.slow_since = since;
  known.last_seen = cause.last_seen.time_since_epoch();
  known.quiet_rounds = 0;
  known.is_over = cause.is_over;
}

// A time without calls says nothing about a service.
void age_incidents(const trace_baseline::round& input, const usual_calls& usual,
                   trace_baseline& baseline) {
  if (baseline.incidents.empty()) return;
  std::set<std::string_view> called;
  input.latest.for_each([&](const trace_tree& tree) {
    for (const usual_calls::expectation& each : usual.of(tree))
      called.insert({each.where.at.service, each.where.caller.service});
  });
  for (auto& [service, known] : baseline.incidents)
    known.quiet_rounds += called.contains(service) ? 1 : 0;
  std::erase_if(baseline.incidents, [&](const auto& entry) {
    return entry.second.quiet_rounds > trace_baseline::max_quiet_rounds ||
           entry.second.last_seen < input.learn_until - trace_baseline::max_age;
  });
}

// Services share their traces, so accepting one slowdown would take the baseline from a younger one.
service_name_set lasting_slowdowns(const root_cause& found, const trace_baseline& baseline,
                                   duration accept_after) {
  service_name_set out;
  for (const suspect& each : found.suspects) {
    const auto known = baseline.incidents.find(each.service);
    if (!each.is_slower || each.is_over || known == baseline.incidents.end()) continue;
    if (known->second.last_seen - known->second.slow_since < accept_after) return {};
    out.insert(each.service);
  }
  return out;
}

void keep_in_baseline(const std::vector<fair_trace_order::candidate>& order,
                      const trace_baseline::round& input, trace_baseline& baseline) {
  std::map<trace_id, duration> added;
  for (const auto& each : order) {
    if (!baseline.traces.contains(each.id)) added[each.id] = each.priority;
  }
  input.latest.for_each([&](const trace_tree& tree) {
    const auto found = added.find(tree.root().trace);
    if (found == added.end()) return;
    baseline.traces[found->first] = {
        tree.root().start, found->second,
        std::make_shared<const trace_baseline::encoded_trace>(input.encode(tree))};
  });
  std::map<trace_id, trace_baseline::healthy_trace> kept;
  std::size_t room = trace_baseline::max_bytes;
  for (const auto& each : order) {
    const trace_baseline::healthy_trace& trace = baseline.traces.at(each.id);
    if (trace.content->size() > std::min(room, trace_baseline::max_bytes / 32)) continue;
    room -= trace.content->size();
    kept[each.id] = trace;
  }
  baseline.traces = std::move(kept);
}

service_name_set slow_services(const trace_baseline& baseline) {
  service_name_set out;
  for (const auto& [service, known] : baseline.incidents) {
    if (known.slow_since > duration{0} &&
        (!known.is_over || known.last_seen >= baseline.learned_until))
      out.insert(service);
  }
  return out;
}

bool is_learnable(const trace_tree& tree, const trace_baseline& baseline, duration until) {
  const span& root = tree.root();
  return root.start >= baseline.learned_until && root.start < until &&
         !baseline.traces.contains(root.trace) &&
         std::ranges::none_of(tree.spans, &span::has_failed, &tree_span::data);
}

}  // namespace

std::vector<std::string> trace_baseline::learn(const round& input) {
  // A round is short. One slow call may be all that it sees of an incident, which must not become normal.
  const root_cause found = find_root_cause(input.latest, {}, input.healthy, max_incidents, 1);
  const usual_calls usual(input.latest, input.healthy);
  age_incidents(input, usual, *this);
  for (const suspect& each : found.suspects) {
    if (each.is_cause) note_incident(each, input.accept_after, *this);
  }
  const service_name_set accepted = lasting_slowdowns(found, *this, input.accept_after);
  for (const std::string& service : accepted) incidents.erase(service);
  const service_name_set slow = slow_services(*this);
  fair_trace_order order;
  input.healthy.for_each([&](const trace_tree& tree) {
    const auto known = traces.find(tree.root().trace);
    if (known != traces.end() && known->second.start >= input.learn_until - max_age)
      order.add(tree, usual.of(tree), known->second.priority, accepted);
  });
  input.latest.for_each([&](const trace_tree& tree) {
    if (is_learnable(tree, *this, input.learn_until))
      order.add(tree, usual.of(tree), baseline_priority(tree), slow);
  });
  keep_in_baseline(order.take(), input, *this);
  learned_until = input.learn_until;
  return {accepted.begin(), accepted.end()};
}

void trace_baseline::date(root_cause& found) const {
  for (suspect& each : found.suspects) {
    const auto entry = incidents.find(each.service);
    if (!each.is_cause || each.has_start || entry == incidents.end()) continue;
    const incident& known = entry->second;
    const duration since = each.since.time_since_epoch();
    if (known.since > since || (known.is_over && known.last_seen < since)) continue;
    each.since = std::chrono::system_clock::time_point(known.since);
    each.has_start = known.has_start;
  }
}

}  // namespace troupe::tracing
