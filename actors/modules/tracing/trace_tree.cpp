#include "actors/modules/tracing/trace_tree.hpp"

#include <algorithm>
#include <numeric>
#include <tuple>

namespace troupe::tracing {
namespace {

constexpr std::size_t no_span = tree_span::none;

/// For spans in the order of their ids. One span of each circle loses its parent.
std::vector<std::size_t> parents_of(std::span<const span> spans) {
  std::vector<std::size_t> parents;
  parents.reserve(spans.size());
  for (const span& child : spans) {
    const auto found = std::ranges::lower_bound(spans, child.parent, {}, &span::id);
    const bool is_there = found != spans.end() && found->id() == child.parent;
    parents.push_back(is_there ? static_cast<std::size_t>(found - spans.begin()) : no_span);
  }
  std::vector<std::size_t> reached_from(spans.size(), no_span);
  for (std::size_t first = 0; first < spans.size(); ++first) {
    std::size_t next = first;
    for (; next != no_span && reached_from[next] == no_span; next = parents[next])
      reached_from[next] = first;
    if (next != no_span && reached_from[next] == first) parents[next] = no_span;
  }
  return parents;
}

bool should_have_parent(const span& each) {
  return each.parent != 0 && each.parent_at != parent_place::foreign;
}

std::vector<tree_span> in_preorder(std::span<span> spans) {
  const std::vector<std::size_t> parents = parents_of(spans);
  std::vector<std::size_t> order(spans.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(order, {}, [&](std::size_t index) {
    const bool is_orphan = parents[index] == no_span && should_have_parent(spans[index]);
    return std::tuple(parents[index], is_orphan, spans[index].start, spans[index].end, index);
  });
  std::vector<tree_span> out;
  out.reserve(spans.size());
  std::vector<std::pair<std::size_t, std::size_t>> stack;  // a span, and its parent in `out`
  const auto push_children = [&](std::size_t parent, std::size_t parent_in_out) {
    const auto parent_of = [&](std::size_t index) { return parents[index]; };
    const auto first = std::ranges::lower_bound(order, parent, {}, parent_of);
    for (auto child = std::ranges::upper_bound(order, parent, {}, parent_of); child != first;)
      stack.emplace_back(*--child, parent_in_out);
  };
  push_children(no_span, no_span);
  while (!stack.empty()) {
    const auto [index, parent] = stack.back();
    stack.pop_back();
    push_children(index, out.size());
    const bool is_orphan = parent == no_span && should_have_parent(spans[index]);
    const std::size_t depth = parent == no_span ? 0 : out[parent].depth + 1;
    out.push_back({.data = std::move(spans[index]),
                   .parent = parent,
                   .depth = depth,
                   .is_orphan = is_orphan});
  }
  for (std::size_t index = out.size(); index-- > 0;) {
    if (out[index].parent != no_span) out[out[index].parent].size += out[index].size;
  }
  return out;
}

bool is_awaited(const span& parent, const span& child) {
  return parent.source->kind == span_kind::client && child.source->kind == span_kind::server;
}

/// Whether the parent has gone on without it. A span is often closed just after its response was sent.
bool was_left(const span& parent, const span& child) {
  if (parent.code != errc::none) return false;
  return child.code == errc::cancelled ||
         (child.end - parent.end > child.elapsed() / 10 && !is_awaited(parent, child));
}

/// How far a span of another process must move to have been possible.
duration shift_into(const span& parent, const span& child) {
  const bool is_late =
      child.start > parent.end || (child.end > parent.end && parent.code == errc::none);
  if (child.start >= parent.start && !(is_awaited(parent, child) && is_late)) return duration{0};
  return parent.start - child.start + std::max(duration{0}, parent.elapsed() - child.elapsed()) / 2;
}

void locate(tree_span& located, const tree_span* local_parent) {
  const operation& source = *located.data.source;
  const bool inherits = source.service.empty() && local_parent != nullptr;
  if (inherits) {
    located.service = local_parent->service;
    located.version = local_parent->version;
  } else {
    located.service = source.service.empty() ? source.process->program : source.service;
    located.version = source.service.empty() ? source.process->version : source.version;
  }
  // The work of a client's span with a service is done elsewhere.
  const bool is_elsewhere = source.kind == span_kind::client && !source.service.empty();
  located.node = is_elsewhere ? source.peer : source.process->node;
}

void locate_and_shift(trace_tree& tree) {
  std::vector<duration> shifts(tree.spans.size());
  for (std::size_t index = 0; index < tree.spans.size(); ++index) {
    tree_span& current = tree.spans[index];
    const tree_span* parent = current.parent == no_span ? nullptr : &tree.spans[current.parent];
    const bool is_local = parent != nullptr && share_process(parent->data, current.data);
    locate(current, is_local ? parent : nullptr);
    if (parent == nullptr) continue;
    shifts[index] = is_local ? shifts[current.parent] : shift_into(parent->data, current.data);
    for (duration* time : {&current.data.start, &current.data.end})
      *time += std::clamp(shifts[index], -*time, max_span_time - *time);
    tree.clock_shift = std::max(tree.clock_shift, std::chrono::abs(shifts[index]));
  }
}

void fail_like(const span& failed, span& target) {
  span_details details = target.details ? *target.details : span_details{};
  details.error = failed.error_type();
  target.details = std::make_shared<const span_details>(std::move(details));
  target.code = failed.code;
}

bool is_unmarked(const span& each) {
  return each.code == errc::none && each.source->kind == span_kind::internal &&
         each.source->role == span_role::other && each.source->service.empty();
}

std::vector<const span*> last_failures(const trace_tree& tree) {
  std::vector<const span*> last_failure(tree.spans.size());  // below each span
  for (std::size_t index = tree.spans.size(); index-- > 0;) {
    const tree_span& each = tree.spans[index];
    if (each.parent == no_span || last_failure[each.parent] != nullptr) continue;
    if (each.data.has_failed()) last_failure[each.parent] = &each.data;
    if (is_unmarked(each.data)) last_failure[each.parent] = last_failure[index];
  }
  return last_failure;
}

// Two kinds of spans let a failure through without saying so: a program's own, which it has not marked, and
// those of a server that has responded with a status from 400 to 499.
void complete_failures(trace_tree& tree) {
  const std::vector<const span*> last_failure = last_failures(tree);
  for (std::size_t index = 0; index < tree.spans.size(); ++index) {
    tree_span& each = tree.spans[index];
    if (last_failure[index] == nullptr || each.data.code != errc::none) continue;
    const bool is_between = each.parent != no_span && tree.spans[each.parent].data.has_failed();
    if (each.data.status >= 400 || (is_between && is_unmarked(each.data)))
      fail_like(*last_failure[index], each.data);
  }
}

struct interval {
  duration start{0};
  duration end{0};
};

duration own_time(const trace_tree& tree, const span& parent, std::vector<std::size_t>& children) {
  std::ranges::sort(children, {}, [&](std::size_t child) { return tree.spans[child].data.start; });
  duration own{0};
  duration reached = parent.start;
  for (const std::size_t index : children) {
    const span& child = tree.spans[index].data;
    own += std::max(duration{0}, std::min(child.start, parent.end) - reached);
    reached = std::max(reached, child.end);
  }
  return own + std::max(duration{0}, parent.end - reached);
}

// Walks back from the end, always into the child that ended last. Returns what is left to the parent.
duration follow_critical_path(const trace_tree& tree, std::size_t parent,
                              std::vector<std::size_t>& children, std::vector<interval>& on_path) {
  const span& outer = tree.spans[parent].data;
  std::erase_if(children,
                [&](std::size_t child) { return was_left(outer, tree.spans[child].data); });
  std::ranges::sort(children, std::greater{}, [&](std::size_t child) {
    return std::pair(tree.spans[child].data.end, child);
  });
  const duration start = on_path[parent].start;
  duration cursor = on_path[parent].end;
  duration left{0};
  for (const std::size_t index : children) {
    const span& child = tree.spans[index].data;
    const interval part{std::max(child.start, start), std::min(child.end, cursor)};
    if (part.end <= part.start) continue;
    on_path[index] = part;
    left += cursor - part.end;
    cursor = part.start;
  }
  return left + cursor - start;
}

void measure(trace_tree& tree) {
  std::vector<interval> on_path(tree.spans.size());
  on_path.front() = {tree.root().start, tree.root().end};
  std::vector<std::size_t> children;
  for (std::size_t index = 0; index < tree.spans.size(); ++index) {
    tree_span& current = tree.spans[index];
    children.clear();
    tree.for_children(index, [&](std::size_t child) { children.push_back(child); });
    current.own = own_time(tree, current.data, children);
    current.critical = follow_critical_path(tree, index, children, on_path);
  }
}

trace_tree tree_of(std::span<span> spans) {
  const auto probability = [](const span& each) { return each.trace.position.probability; };
  const double kept = std::ranges::max(spans, {}, probability).trace.position.probability;
  trace_tree tree{.spans = in_preorder(spans), .weight = kept > 0 ? 1 / kept : 1};
  locate_and_shift(tree);
  complete_failures(tree);
  measure(tree);
  return tree;
}

}  // namespace

bool share_process(const span& a, const span& b) {
  const resource& first = *a.source->process;
  const resource& second = *b.source->process;
  return &first == &second || (first.node == second.node && first.program == second.program);
}

std::size_t trace_tree::orphans() const {
  return static_cast<std::size_t>(std::ranges::count(spans, true, &tree_span::is_orphan));
}

std::vector<trace_tree> assemble(std::vector<span> spans) {
  const auto key = [](const span& each) {
    return std::tuple(each.trace.high, each.trace.low, each.id());
  };
  std::ranges::sort(spans, {}, key);
  const auto is_same = [&](const span& a, const span& b) { return key(a) == key(b); };
  spans.erase(std::unique(spans.begin(), spans.end(), is_same), spans.end());
  std::vector<trace_tree> trees;
  for (auto first = spans.begin(); first != spans.end();) {
    const auto last = std::find_if(first, spans.end(),
                                   [&](const span& each) { return each.trace != first->trace; });
    trees.push_back(tree_of({first, last}));
    first = last;
  }
  std::ranges::sort(trees, {}, [](const trace_tree& tree) {
    return std::pair(tree.root().start, tree.root().trace.low);
  });
  return trees;
}

duration quantile_of(const weighted_times& sorted, double rank) {
  double left = 0;
  for (const auto& [time, weight] : sorted) left += rank * weight;
  for (const auto& [time, weight] : sorted) {
    left -= weight;
    if (left <= 1e-9) return time;
  }
  return sorted.back().first;
}

}  // namespace troupe::tracing
