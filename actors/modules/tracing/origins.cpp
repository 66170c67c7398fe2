#include "actors/modules/tracing/origins.hpp"

#include <algorithm>

namespace troupe::tracing {
namespace {

constexpr int unusual_factor = 5;
constexpr duration min_delay = std::chrono::milliseconds(1);
constexpr std::size_t max_path = 64;  // spans
constexpr std::uint16_t too_many_requests = 429;

bool lacks_remote_spans(const tree_span& each) {
  return each.data.source->role == span_role::hop && each.size == 1;
}

symptom symptom_of_failure(const tree_span& failed, const usual_calls::expectation& expected) {
  const span& data = failed.data;
  if (lacks_remote_spans(failed)) return data.has_reply ? symptom::unseen : symptom::no_reply;
  if (data.has_event(breaker_event)) return symptom::open_breaker;
  const bool is_unsent = data.source->role == span_role::call && failed.size == 1;
  if (is_unsent || data.has_event(rejection_event) || data.status == too_many_requests)
    return symptom::rejection;
  if (expected.lacks_callee && data.status == 0) return symptom::no_reply;
  const bool has_crashed = data.code == errc::crashed && data.has_event(crash_event);
  return has_crashed ? symptom::crash : symptom::error;
}

symptom symptom_of_delay(const tree_span& slow, symptom otherwise) {
  if (slow.data.source->role == span_role::call) return symptom::queue;
  if (!lacks_remote_spans(slow)) return otherwise;
  return slow.data.has_reply ? symptom::unseen : symptom::no_reply;
}

/// For each span, the one of its subtree with the most time beyond the usual.
std::vector<std::size_t> slowest_below(const trace_tree& tree, const expectations& expected) {
  const auto excess = [&](std::size_t index) {
    return tree.spans[index].own - expected[index].usual;
  };
  std::vector<std::size_t> slowest(tree.spans.size());
  for (std::size_t index = slowest.size(); index-- > 0;) {
    slowest[index] = index;
    tree.for_children(index, [&](std::size_t child) {
      if (excess(slowest[child]) > excess(slowest[index])) slowest[index] = slowest[child];
    });
  }
  return slowest;
}

origin follow_failure(const trace_tree& tree, std::size_t top, const expectations& expected,
                      const std::vector<std::size_t>& slowest) {
  const consequence effect = top == 0 ? consequence::failed_request : consequence::none;
  for (std::size_t index = top;;) {
    if (tree.spans[index].data.code == errc::deadline_exceeded) {
      return {slowest[index], symptom_of_delay(tree.spans[slowest[index]], symptom::timeout),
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
    if (last == index)
      return {index, symptom_of_failure(tree.spans[index], expected[index]), effect};
    index = last;
  }
}

// Some programs set no status. A call that is over in half the time of a fast one has not reached its callee; with
// more time, the callee's spans may just be late or lost.
bool was_cut_short(const tree_span& call, const usual_calls::expectation& expected) {
  return expected.lacks_callee && call.data.code == errc::none && call.data.status == 0 &&
         !call.data.has_reply && call.own < expected.fast / 2;
}

std::vector<std::string_view> path_of(const trace_tree& tree, std::size_t index,
                                      const site& where) {
  std::vector<std::string_view> path{where.at.service};
  // The client's span may have another name for the callee.
  if (where.is_link() && tree.spans[index].service != where.caller.service)
    index = tree.spans[index].parent;
  for (std::size_t steps = 0; index != tree_span::none && steps < max_path; ++steps) {
    const tree_span& each = tree.spans[index];
    if (path.back() != each.service) path.push_back(each.service);
    index = each.parent;
  }
  return path;
}

}  // namespace

const noted_origin& origin_notes::add(const trace_tree& tree, std::size_t trace,
                                      const origin& found, const site& where) {
  const span& data = tree.spans[found.index].data;
  origin_place place{.where = where,
                     .error = std::string(data.has_failed() ? data.error_type() : ""),
                     .root = tree.root().name(),
                     .path = path_of(tree, found.index, where)};
  origins_.push_back({.place = &*places_.insert(std::move(place)).first,
                      .trace = trace,
                      .weight = tree.weight,
                      .start = data.start,
                      .end = data.end,
                      .delay = found.delay,
                      .kind = found.kind,
                      .effect = found.effect});
  return origins_.back();
}

std::vector<origin> failures_of(const trace_tree& tree, const expectations& expected) {
  std::vector<std::size_t> slowest;
  std::vector<origin> out;
  for (std::size_t index = 0; index < tree.spans.size(); ++index) {
    const tree_span& each = tree.spans[index];
    if (was_cut_short(each, expected[index])) out.push_back({index, symptom::no_reply});
    if (!each.data.has_failed() || (each.depth > 0 && tree.spans[each.parent].data.has_failed()))
      continue;
    if (slowest.empty()) slowest = slowest_below(tree, expected);
    out.push_back(follow_failure(tree, index, expected, slowest));
  }
  return out;
}

std::vector<origin> delays_of(const trace_tree& tree, const expectations& expected) {
  std::vector<origin> out;
  for (std::size_t index = 0; index < tree.spans.size(); ++index) {
    const tree_span& each = tree.spans[index];
    const duration delay = each.critical - expected[index].usual;
    if (delay < min_delay || delay < tree.root().elapsed() * slow_request_ratio ||
        each.own / unusual_factor < expected[index].usual)
      continue;
    out.push_back({index, symptom_of_delay(each, symptom::slow), consequence::none, delay});
  }
  const auto worst = std::ranges::max_element(out, {}, &origin::delay);
  if (worst != out.end()) worst->effect = consequence::slow_request;
  return out;
}

}  // namespace troupe::tracing
