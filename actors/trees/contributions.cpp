#include "actors/trees/contributions.hpp"

#include <numbers>
#include <stdexcept>
#include <utility>

// If each feature is known with the probability t, a row reaches a leaf with the product, over the
// features on its path, of f(t) = (1 - t) * unknown + t * known. The Shapley value of a feature is the
// integral over t of the derivative by its own probability (Owen, 1972), which is that product times
// f'/f. It is a polynomial, so Gauss-Legendre quadrature with half as many points as its degree is
// exact, and one walk of a tree serves all features.

namespace troupe::trees {
namespace {

struct quadrature_point {
  double position = 0;  // 0..1
  double weight = 0;
};

// Newton's method finds the roots of the Legendre polynomial.
std::vector<quadrature_point> gauss_legendre(std::size_t count) {
  const auto degree = static_cast<double>(count);
  std::vector<quadrature_point> points;
  for (std::size_t index = 0; index < count; ++index) {
    double root = std::cos(std::numbers::pi * (static_cast<double>(index) + 0.75) / (degree + 0.5));
    double slope = 1;
    for (int step = 0; step < 6; ++step) {
      double lower = 1;
      double value = root;
      for (std::size_t order = 2; order <= count; ++order) {
        const auto n = static_cast<double>(order);
        lower = std::exchange(value, ((2 * n - 1) * root * value - (n - 1) * lower) / n);
      }
      slope = degree * (root * value - lower) / (root * root - 1);
      root -= value / slope;
    }
    points.push_back({(1 + root) / 2, 1 / ((1 - root * root) * slope * slope)});
  }
  return points;
}

/// The fraction of the row that passes the splits of one feature on a path.
struct passage {
  double unknown = 1;
  double known = 1;

  [[nodiscard]] double slope() const { return known - unknown; }
  [[nodiscard]] double value(double position) const { return unknown + position * slope(); }
};

class shapley_walk {
 public:
  shapley_walk(std::span<const double> row, std::size_t depth, std::span<double> out)
      : row_(row),
        out_(out),
        points_(gauss_legendre(std::min(depth, row.size()) / 2 + 1)),
        passages_(row.size()),
        levels_((depth + 1) * points_.size()) {
    for (std::size_t index = 0; index < points_.size(); ++index)
      levels_[index].reach = points_[index].weight;
  }

  /// Adds the contributions of the splits from `top` down, and returns its expected value.
  double visit(const tree& source, const node& top, std::size_t depth) {
    for (terms& each : level(depth)) each.sum = top.value * each.reach;
    if (top.is_leaf()) return top.value;
    const double cover = source.nodes[top.left].cover + source.nodes[top.right].cover;
    const std::uint32_t taken = top.goes_left(row_[top.feature]) ? top.left : top.right;
    const passage before = passages_[top.feature];
    double expected = 0;
    for (const std::uint32_t child : {top.left, top.right}) {
      const double fraction = cover > 0 ? source.nodes[child].cover / cover : 0.5;
      const passage after{before.unknown * fraction, child == taken ? before.known : 0};
      if (after.known + after.unknown < 1e-100) continue;  // Nothing arrives, and f divides.
      passages_[top.feature] = after;
      descend(depth, before, after);
      expected += fraction * visit(source, source.nodes[child], depth + 1);
      out_[top.feature] += ascend(depth);
    }
    passages_[top.feature] = before;
    return expected;
  }

 private:
  /// Of one node on the present path, at one point.
  struct terms {
    double reach = 0;   // the product of all f, and the weight of the point
    double change = 0;  // of f'/f by the split above
    double sum = 0;     // of reach times value, over the leaves below
  };

  std::span<terms> level(std::size_t depth) {
    return std::span(levels_).subspan(depth * points_.size(), points_.size());
  }

  void descend(std::size_t depth, passage before, passage after) {
    const std::span<terms> upper = level(depth);
    const std::span<terms> lower = level(depth + 1);
    for (std::size_t index = 0; index < points_.size(); ++index) {
      const double inverse = 1 / before.value(points_[index].position);
      const double factor = after.value(points_[index].position);
      lower[index].reach = upper[index].reach * factor * inverse;
      lower[index].change = after.slope() / factor - before.slope() * inverse;
    }
  }

  double ascend(std::size_t depth) {
    const std::span<terms> upper = level(depth);
    const std::span<terms> lower = level(depth + 1);
    double integral = 0;
    for (std::size_t index = 0; index < points_.size(); ++index) {
      upper[index].sum += lower[index].sum;
      integral += lower[index].sum * lower[index].change;
    }
    return integral;
  }

  std::span<const double> row_;
  std::span<double> out_;
  std::vector<quadrature_point> points_;
  std::vector<passage> passages_;  // by feature
  std::vector<terms> levels_;
};

}  // namespace

std::vector<double> contributions(const ensemble& model, std::span<const double> row,
                                  std::size_t output) {
  if (row.size() != model.content().features)
    throw std::invalid_argument("the row does not have the size of the model");
  std::vector<double> out(row.size());
  out.push_back(model.content().base_scores.at(output));
  shapley_walk walk(row, model.depth(), out);
  for (const tree& each : model.content().trees) {
    if (each.output == output) out.back() += walk.visit(each, each.nodes.front(), 0);
  }
  return out;
}

std::vector<double> contributions(std::span<const tree> trees, std::size_t depth,
                                  std::span<const double> row) {
  std::vector<double> out(row.size() + 1);
  shapley_walk walk(row, depth, out);
  for (const tree& each : trees) out.back() += walk.visit(each, each.nodes.front(), 0);
  return out;
}

}  // namespace troupe::trees
