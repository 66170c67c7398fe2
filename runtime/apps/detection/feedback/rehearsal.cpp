#include "runtime/apps/detection/feedback/rehearsal.hpp"

#include <troupe/rng.hpp>

namespace troupe::detection {
namespace {

/// The values that lead to the leaves which were chosen so far.
struct value_span {
  double low = 0;
  double high = HUGE_VAL;
};

void narrow_to_leaf(const trees::tree& tree, std::vector<value_span>& spans, rng& random) {
  for (const trees::node* split = tree.nodes.data(); !split->is_leaf() && !split->edges.empty();) {
    value_span& span = spans[split->feature];
    const double edge = split->edges.front();
    const trees::node& left = tree.nodes[split->left];
    const trees::node& right = tree.nodes[split->right];
    if (span.high <= edge ||
        (span.low <= edge && random.uniform() * (left.cover + right.cover) < left.cover)) {
      span.high = std::min(span.high, edge);
      split = &left;
    } else {
      span.low = std::max(span.low, std::nextafter(edge, HUGE_VAL));
      split = &right;
    }
  }
}

// Thresholds are values of real flows, such as the 1 of a flag. Counts go on far beyond the last one.
float value_within(const value_span& span, rng& random) {
  double high = span.high;
  if (std::isinf(high)) high = span.low > 1 ? span.low * std::pow(100, random.uniform()) : 1;
  const double fraction = random.chance(0.5) ? 0 : random.uniform();
  return static_cast<float>(std::min(span.low + (high - span.low) * fraction, 1e30));
}

}  // namespace

std::vector<feature_row> rehearsal_rows(const flow_model& model, std::size_t count,
                                        std::uint64_t seed) {
  const trees::model_content& content = model.ensemble().content();
  rng random(seed);
  std::vector<feature_row> rows(count);
  for (feature_row& row : rows) {
    std::vector<value_span> spans(content.feature_names.size());
    for (const trees::tree& each : content.trees) narrow_to_leaf(each, spans, random);
    for (std::size_t index = 0; index < spans.size(); ++index)
      row[find_feature(content.feature_names[index]).value()] = value_within(spans[index], random);
  }
  return rows;
}

}  // namespace troupe::detection
