#include "actors/discovery/pipeline/grammar/matrix_product.hpp"

#include <cstring>

namespace troupe::grammar {

#if defined(__x86_64__)
namespace {

using Eigen::Index;
constexpr Index tile_rows = 8;
using tile_column [[gnu::vector_size(tile_rows * sizeof(float))]] = float;

/// Adds the product's columns from `first` on, `Width` at a time and the rest in narrower tiles. The sums
/// of a tile stay in registers.
template <Index Width>
[[gnu::target("avx2,fma")]] void add_tiles(Eigen::Ref<Eigen::MatrixXf>& sum,
                                           const Eigen::Ref<const Eigen::MatrixXf>& left,
                                           const strided_matrix& right, Index first) {
  for (; first + Width <= sum.cols(); first += Width) {
    for (Index row = 0; row < sum.rows(); row += tile_rows) {
      // NOLINTNEXTLINE(modernize-avoid-c-arrays): a template argument would lose the vector attribute
      tile_column tile[static_cast<std::size_t>(Width)]{};
      for (Index inner = 0; inner < left.cols(); ++inner) {
        tile_column factors;
        std::memcpy(&factors, &left.coeffRef(row, inner), sizeof factors);
        for (Index i = 0; i < Width; ++i) tile[i] += factors * right.coeff(inner, first + i);
      }
      for (Index i = 0; i < Width; ++i) {
        tile_column values;
        std::memcpy(&values, &sum.coeffRef(row, first + i), sizeof values);
        values += tile[i];
        std::memcpy(&sum.coeffRef(row, first + i), &values, sizeof values);
      }
    }
  }
  if constexpr (Width > 1) add_tiles<Width - 1>(sum, left, right, first);
}

}  // namespace
#endif

void add_product(Eigen::Ref<Eigen::MatrixXf> sum, const Eigen::Ref<const Eigen::MatrixXf>& left,
                 const strided_matrix& right) {
#if defined(__x86_64__)
  if (sum.rows() % tile_rows == 0 && __builtin_cpu_supports("avx2") != 0 &&
      __builtin_cpu_supports("fma") != 0)
    return add_tiles<8>(sum, left, right, 0);
#endif
  sum.noalias() += left * right;
}

}  // namespace troupe::grammar
