#include "actors/tracing/origins.hpp"

#include <algorithm>

namespace troupe::tracing {
namespace {

constexpr double usual_rank = 0.2;
constexpr int unusual_factor = 5;
constexpr duration min_delay = std::chrono::milliseconds(1);
constexpr std::size_t max_path = 64;  // spans

bool lacks_remote_spans(const tree_span& each) {
  return each.data.source->role == span_role::hop && each.size == 1;
}

symptom symptom_of_failure(const tree_span& failed) {
  const span& data = failed.data;
  if (lacks_remote_spans(failed)) return data.has_reply ? symptom::unseen : symptom::no_reply;
  if (data.has_event(breaker_event)) return symptom::open_breaker;
  const bool is_unsent = data.source->role == span_role::call && failed.size == 1;
  if (is_unsent || data.has_event(rejection_event)) return symptom::rejection;
  const bool has_crashed = data.code == errc::crashed && data.has_event(crash_event);
  return has_crashed ? symptom::crash : symptom::error;
}

symptom symptom_of_delay(const tree_span& slow, symptom otherwise) {
  if (slow.data.source->role == span_role::call) return symptom::queue;
  if (!lacks_remote_spans(slow)) return otherwise;
  return slow.data.has_reply ? symptom::unseen : symptom::no_reply;
}

/// For each span, the one of its subtree with the most time beyond the usual.
std::vector<std::size_t> slowest_below(const trace_tree& tree, const std::vector<duration>& usual) {
  const auto excess = [&](std::size_t index) { return tree.spans[index].own - usual[index]; };
  std::vector<std::size_t> slowest(tree.spans.size());
  for (std::size_t index = slowest.size(); index-- > 0;) {
    slowest[index] = index;
    tree.for_children(index, [&](std::size_t child) {
      if (excess(slowest[child]) > excess(slowest[index])) slowest[index] = slowest[child];
    });
  }
  return slowest;
}

origin follow_failure(const trace_tree& tree, std::size_t top,
                      const std::vector<std::size_t>& slowest) {
  const consequence effect = top == 0 ? consequence::failed_request : consequence::none;
  for (std::size_t index = top;;) {
    if (tree.spans[index].data.code == errc::deadline_exceeded) {
      return {&tree, slowest[index], symptom_of_delay(tree.spans[slowest[index]], symptom::timeout),
              effect};
    }
    const auto fit = [&](const span& child) {
      return std::pair(child.error_type() == tree.spans[index].data.error_type(), child.end);
    };
    std::size_t last = index;
    tree.for_children(index, [&](std::size_t child) {
      const span& data = tree.spans[child].data;
      if (data.has_failed() && (last == index || fit(data) >= fit(tree.spans[last].data)))
        last = child;
    });
    if (last == index) return {&tree, index, symptom_of_failure(tree.spans[index]), effect};
    index = last;
  }
}

void add_delays(const trace_tree& tree, const std::vector<duration>& usual,
                std::vector<origin>& out) {
  const auto first = static_cast<std::ptrdiff_t>(out.size());
  for (std::size_t index = 0; index < tree.spans.size(); ++index) {
    const tree_span& each = tree.spans[index];
    const duration delay = each.critical - usual[index];
    if (delay < min_delay || delay < tree.root().elapsed() / 5 ||
        each.own / unusual_factor < usual[index])
      continue;
    out.push_back({&tree, index, symptom_of_delay(each, symptom::slow), consequence::none, delay});
  }
  const auto worst = std::ranges::max_element(out.begin() + first, out.end(), {}, &origin::delay);
  if (worst != out.end()) worst->effect = consequence::slow_request;
}

std::vector<std::string_view> path_of(const origin& found) {
  std::vector<std::string_view> path;
  std::size_t index = found.index;
  for (std::size_t steps = 0; index != tree_span::none && steps < max_path; ++steps) {
    const tree_span& each = found.trace->spans[index];
    if (path.empty() || path.back() != each.service) path.push_back(each.service);
    index = each.parent;
  }
  return path;
}

}  // namespace

const noted_origin& origin_notes::add(const origin& found, std::size_t trace) {
  const tree_span& where = found.where();
  origin_place place{.node = where.node,
                     .version = where.version,
                     .error = std::string(where.data.error_type()),
                     .root = found.trace->root().name(),
                     .path = path_of(found)};
  origins_.push_back({.place = &*places_.insert(std::move(place)).first,
                      .trace = trace,
                      .weight = found.trace->weight,
                      .start = where.data.start,
                      .end = where.data.end,
                      .delay = found.delay,
                      .kind = found.kind,
                      .effect = found.effect});
  return origins_.back();
}

usual_times::usual_times(const trace_sequence& traces) {
  std::map<key, weighted_times> seen;
  traces.for_each([&](const trace_tree& tree) {
    for (const tree_span& each : tree.spans) {
      if (each.data.code != errc::none) continue;
      seen[{each.service, each.data.name(), each.data.source->role}].emplace_back(each.own,
                                                                                  tree.weight);
    }
  });
  for (auto& [operation_key, times] : seen) {
    std::ranges::sort(times);
    times_[operation_key] = quantile_of(times, usual_rank);
  }
}

duration usual_times::of(const tree_span& each) const {
  const auto found = times_.find({each.service, each.data.name(), each.data.source->role});
  return found == times_.end() ? duration{0} : found->second;
}

std::vector<origin> origins_of(const trace_tree& tree, const usual_times& usual) {
  std::vector<duration> usual_own;
  usual_own.reserve(tree.spans.size());
  for (const tree_span& each : tree.spans) usual_own.push_back(usual.of(each));
  const std::vector<std::size_t> slowest = slowest_below(tree, usual_own);
  std::vector<origin> out;
  for (std::size_t index = 0; index < tree.spans.size(); ++index) {
    const tree_span& each = tree.spans[index];
    if (!each.data.has_failed() || (each.depth > 0 && tree.spans[each.parent].data.has_failed()))
      continue;
    out.push_back(follow_failure(tree, index, slowest));
  }
  if (!tree.root().has_failed()) add_delays(tree, usual_own, out);
  return out;
}

}  // namespace troupe::tracing
