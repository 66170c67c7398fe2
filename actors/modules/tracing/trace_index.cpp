#include "actors/modules/tracing/trace_index.hpp"

#include <algorithm>

namespace troupe::tracing {
namespace {

/// Null unless that is plain without a tree.
const span* only_root(std::span<const span> spans) {
  const auto may_be_root = [](const span& each) {
    return each.parent == 0 || each.parent_at == parent_place::foreign;
  };
  const auto root = std::ranges::find_if(spans, may_be_root);
  const bool is_plain = root != spans.end() && root->parent == 0 &&
                        std::ranges::count_if(spans, may_be_root) == 1 &&
                        std::ranges::count(spans, root->id(), &span::id) == 1;
  return is_plain ? &*root : nullptr;
}

}  // namespace

trace_index::trace_index(std::vector<shared_trace> kept, std::vector<span> others,
                         std::string_view service)
    : kept_(std::move(kept)), others_(std::move(others)) {
  std::ranges::sort(kept_, {}, &shared_trace::id);
  std::ranges::sort(others_, {}, &span::trace);
  const auto add = [&](const trace_id& id) {
    const trace_tree tree = tree_of(id);
    if (service.empty() || std::ranges::count(tree.spans, service, &tree_span::service) > 0)
      order_.push_back({tree.root().start, &id});
  };
  order_.reserve(kept_.size());
  for (const shared_trace& trace : kept_) add(trace.id());
  for (auto first = others_.begin(); first != others_.end();) {
    const std::span<const span> spans(
        first, std::ranges::upper_bound(others_, first->trace, {}, &span::trace));
    first += std::ssize(spans);
    if (std::ranges::binary_search(kept_, spans.front().trace, {}, &shared_trace::id)) continue;
    if (const span* root = service.empty() ? only_root(spans) : nullptr) {
      order_.push_back({root->start, &root->trace});
    } else {
      add(spans.front().trace);
    }
  }
  std::ranges::sort(order_, {},
                    [](const entry& trace) { return std::pair(trace.start, trace.id->low); });
}

trace_tree trace_index::tree_of(const trace_id& id) const {
  const auto foreign = std::ranges::equal_range(others_, id, {}, &span::trace);
  std::vector<span> spans(foreign.begin(), foreign.end());
  for (const shared_trace& own : std::ranges::equal_range(kept_, id, {}, &shared_trace::id))
    own.append_to(spans);
  return std::move(assemble(std::move(spans)).front());
}

std::optional<trace_tree> trace_index::find(const trace_id& id) const {
  if (std::ranges::none_of(order_, [&](const entry& trace) { return *trace.id == id; }))
    return std::nullopt;
  return tree_of(id);
}

trace_sequence trace_index::all() const {
  return trace_sequence([this](const trace_sequence::visitor& visit) {
    for (const entry& trace : order_) visit(tree_of(*trace.id));
  });
}

}  // namespace troupe::tracing
